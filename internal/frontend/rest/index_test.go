package rest

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
)

// browserAccept is the header Accept that Firefox sends.
const browserAccept = "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"

// Every role serves the page to browsers, and to no other client.
func TestBrowsersGetAPage(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	for _, n := range w.all() {
		r, b := n.call(t, http.MethodGet, "/", nil, "Accept", browserAccept)
		page := string(b)
		if r.StatusCode != http.StatusOK || r.Header.Get("Content-Type") != "text/html; charset=utf-8" {
			t.Fatalf("%s: %d %s", n.id, r.StatusCode, b)
		}
		want := "<h1>" + string(n.id) + "</h1>"
		if n == w.client {
			want = `src="static/main.js"` // after the redirect
		}
		if policy := r.Header.Get("Content-Security-Policy"); !strings.Contains(page, want) ||
			!strings.HasPrefix(policy, "default-src 'none'") || strings.Contains(policy, "unsafe") {
			t.Errorf("%s: want %s under a strict policy, got %s under %q", n.id, want, page, policy)
		}
		for _, link := range regexp.MustCompile(`<li><a href="([^"]+)"`).FindAllStringSubmatch(page, -1) {
			path := "/" + strings.ReplaceAll(link[1], "&amp;", "&")
			if status, b := n.get(t, path); status != http.StatusOK {
				t.Errorf("%s: the page's link %s says %d %s", n.id, path, status, b)
			}
		}
		for _, accepted := range []string{"*/*", "", "application/json", "application/json, text/html;q=0.5",
			"text/html;q=0"} {
			r, b := n.call(t, http.MethodGet, "/", nil, "Accept", accepted)
			wantProblem(t, "a program that accepts "+accepted, r, b, http.StatusNotFound, string(n.id)+" has no /")
		}
	}
}
