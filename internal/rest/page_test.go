package rest

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"paxos/client"
	"paxos/gossip"
	"paxos/test/testutil"
)

// browser is what Firefox accepts.
const browser = "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"

// TestBrowsersGetAPage at every role, and nobody else does.
func TestBrowsersGetAPage(t *testing.T) { bothWays(t, testBrowsersGetAPage) }

func testBrowsersGetAPage(t *testing.T) {
	w := newTestCluster(t)
	for _, n := range w.all() {
		r, b := n.call(t, http.MethodGet, "/", nil, "Accept", browser)
		page := string(b)
		if r.StatusCode != http.StatusOK || r.Header.Get("Content-Type") != "text/html; charset=utf-8" {
			t.Fatalf("%s: %d %s", n.id, r.StatusCode, b)
		}
		for _, word := range []string{"<h1>" + string(n.id) + "</h1>", "acceptor1", "learner1",
			"prefers-color-scheme: dark", `href="health"`,
			"section { overflow-x: auto", "td { white-space: nowrap }"} { // small screens scroll, and break no id
			if !strings.Contains(page, word) {
				t.Errorf("%s: the page lacks %s", n.id, word)
			}
		}
		if outside := regexp.MustCompile(`(?:src|@import|url\()|<script|<link rel="[^i]`).FindString(page); outside != "" {
			t.Errorf("%s: the page needs something else: %s", n.id, outside)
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

// TestThePageEscapesWhatNodesSay.
func TestThePageEscapesWhatNodesSay(t *testing.T) { bothWays(t, testThePageEscapesWhatNodesSay) }

func testThePageEscapesWhatNodesSay(t *testing.T) {
	const planted = `<script>alert("x")</script>`
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(client.Health{Status: "waiting", Why: planted, Version: planted})
	}))
	t.Cleanup(other.Close)
	n := start(t, newBook(), "client1")
	shown := pageNode{Address: other.Listener.Addr().String()}
	n.server.askHealth(t.Context(), &shown)
	if shown.Why != planted || shown.Version != planted || shown.Class != "warn" {
		t.Fatalf("it is shown as %+v", shown)
	}
	var page strings.Builder
	testutil.Must(t, pageTemplate.Execute(&page, pageData{Node: planted, Version: planted, Summary: planted,
		Nodes: []pageNode{shown, {ID: planted, Address: planted, Link: "javascript:alert(1)",
			Status: string(gossip.Dead)}}}))
	if strings.Contains(page.String(), "<script") || strings.Contains(page.String(), `"javascript:`) {
		t.Errorf("it is not escaped: %s", page.String())
	}
}
