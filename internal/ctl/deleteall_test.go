package ctl

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

// A script passes an empty KEY if one of its variables is not set. paxosctl refuses it without asking a node, and
// sends the word all only where it is needed.
func TestRangeDeleteOfEmptyKeyRequiresAll(t *testing.T) {
	var request string
	addr := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		request = r.Method + " " + r.URL.Path + "?" + r.URL.RawQuery + " " + string(body)
		_, _ = io.WriteString(w, `{"succeeded":true}`)
	})
	for _, x := range []struct{ line, input, wantRequest string }{
		{line: "del --prefix ''"},
		{line: "del '' --end m"},
		{line: "txn", input: "\ndel --prefix ''"},
		{line: "txn", input: `{"then":[{"append":{"key":"a","item":1e999}}],"else":[{"delete":{"prefix":true}}]}`},
		{"del --prefix '' --all", "", "DELETE /kv/?all=&prefix="},
		{"del '' --end m --all", "", "DELETE /kv/?all=&end=m"},
		{"del a --end m --all", "", "DELETE /kv/a?end=m"},
		{"txn", "\ndel --prefix '' --all", `{"delete":{"key":"","prefix":true,"all":true}}`},
	} {
		request = ""
		args := strings.Split(strings.ReplaceAll(x.line, "''", "")+" --endpoints "+addr, " ")
		got := run(t.Context(), strings.NewReader(x.input), args...)
		isRefused := got.code == ExitUsage && strings.Contains(got.stderr, "--all") && request == ""
		isSent := got.code == ExitOK && strings.Contains(request, x.wantRequest)
		if x.wantRequest == "" && !isRefused || x.wantRequest != "" && !isSent {
			t.Errorf("%s with %q: request = %s, want %q; %v", x.line, x.input, request, x.wantRequest, got)
		}
	}
}

func TestEmptyArgumentsDoNotSelectAllKeys(t *testing.T) {
	addr := serveJSON(t, http.StatusOK, struct{}{})
	for _, x := range []struct {
		args     []string
		code     int
		wantText string
	}{
		{[]string{"restore", "missing", "--prefix", ""}, ExitUsage, "Add --all"},
		{[]string{"restore", "missing", "--all"}, ExitUsage, "--all requires --prefix"},
		{[]string{"restore", "missing", "--prefix", "", "--all"}, ExitNotFound, "there is no file"},
		{[]string{"role", "grant", "t", "read", "", "--prefix"}, ExitUsage, "Add --all"},
		{[]string{"role", "grant", "t", "read", "", "--from-key"}, ExitUsage, "Add --all"},
		{[]string{"role", "grant", "t", "read", "", "--prefix", "--all"}, ExitOK, "role t may read all keys\n"},
		{[]string{"role", "grant", "t", "read", "", "--end", "m", "--all"}, ExitOK, "may read all keys before m"},
		{[]string{"put", "k", "v", "--user", ""}, ExitUsage, "--user is empty"},
	} {
		got := run(t.Context(), nil, append(x.args, "--endpoints", addr)...)
		if got.code != x.code || !strings.Contains(got.stderr, x.wantText) {
			t.Errorf("%q: %v", x.args, got)
		}
	}
}
