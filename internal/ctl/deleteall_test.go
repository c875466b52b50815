package ctl

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"paxos/test/support/ports"
)

// A script passes an empty KEY if one of its variables is not set.
func TestRangeDeleteOfEmptyKeyRequiresAll(t *testing.T) {
	closed := ports.Closed(t)
	for _, args := range [][]string{{"del", "--prefix", ""}, {"del", "", "--end", "m"}} {
		if got := run(t.Context(), nil, append(args, "--endpoints", closed)...); got.code != ExitUsage ||
			!strings.Contains(got.stderr, "--all") {
			t.Errorf("%q: %v", args, got)
		}
	}
	if got := run(t.Context(), strings.NewReader("\ndel --prefix \"\""), "txn", "--endpoints",
		closed); got.code != ExitUsage || !strings.Contains(got.stderr, "--all") {
		t.Errorf("txn: %v", got)
	}
	var request string
	addr := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		request = r.Method + " " + r.URL.Path + "?" + r.URL.RawQuery + " " + string(body)
		_, _ = io.WriteString(w, `{"succeeded":true}`)
	})
	for want, args := range map[string][]string{
		"DELETE /kv/?prefix=": {"del", "--prefix", "", "--all"}, "DELETE /kv/?end=m": {"del", "", "--end", "m", "--all"},
		`{"delete":{"key":"","prefix":true}}`: {"txn"},
	} {
		got := run(t.Context(), strings.NewReader("\ndel --prefix \"\" --all"), append(args, "--endpoints", addr)...)
		if got.code != ExitOK || !strings.Contains(request, want) {
			t.Errorf("%q: request = %s, want %s; %v", args, request, want, got)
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
