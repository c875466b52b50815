package ctl

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"paxos/client"
)

// kvPathHandler is a fake client service that treats every path below /kv as a key. It appends the written keys to
// puts.
func kvPathHandler(puts *[]string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		refuse := func(detail string) {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusNotFound)
			_ = json.NewEncoder(w).Encode(client.Problem{Type: "urn:paxos:not-found", Detail: detail})
		}
		switch {
		case r.URL.Path == "/health":
			_ = json.NewEncoder(w).Encode(client.Health{Node: "client1", Role: "client", Status: "ok"})
		case strings.HasPrefix(r.URL.Path, "/kv/") && r.Method == http.MethodPut:
			*puts = append(*puts, strings.TrimPrefix(r.URL.Path, "/kv/"))
			_ = json.NewEncoder(w).Encode(client.Written{Revision: 1})
		case r.URL.Path == "/kv/kv/health":
			_, _ = io.WriteString(w, "fine") // an existing key
		case strings.HasPrefix(r.URL.Path, "/kv/"):
			refuse("there is no such key")
		default:
			refuse("client1 has no " + r.URL.Path)
		}
	}
}

// An endpoint that ends in /kv would change the key.
func TestEndpointMustNotContainAnAPIPath(t *testing.T) {
	t.Chdir(t.TempDir())
	var puts []string
	addr := startServer(t, kvPathHandler(&puts))
	proxy := startServer(t, http.StripPrefix("/kv", kvPathHandler(&puts)).ServeHTTP)
	for _, x := range []struct {
		endpoint, source string
		code             int
		wantText         string
	}{
		{"http://" + addr + "/kv", "--endpoints", ExitUsage, "no client service answers under the path /kv"},
		{addr + "/kv/", "--endpoints", ExitUsage, "without the path: http://" + addr},
		{addr + "/kv/kv", "--endpoints", ExitUsage, "nothing was changed"},
		{addr + "/other", "--endpoints", ExitUsage, "under the path /other"},
		{"http://" + addr + "/kv", "$PAXOS_ENDPOINTS", ExitUsage, "$PAXOS_ENDPOINTS: no client service"},
		{"http://" + addr + "?prefix", "--endpoints", ExitUsage, "is a page or a request"},
		{"http://" + addr + "/#keys", "--endpoints", ExitUsage, "without it: http://" + addr},
		{"127.0.0.1", "--endpoints", ExitUsage, "is not host:port"},
		{"127.0.0.1", "$PAXOS_ENDPOINTS", ExitUsage, "$PAXOS_ENDPOINTS: address"},
		{"https://" + addr, "--endpoints", ExitUnavailable, "there is no TLS at that port"},
		{"http://" + addr + "/", "--endpoints", ExitOK, ""},
		{addr, "$PAXOS_ENDPOINTS", ExitOK, ""},
		{"http://" + proxy + "/kv", "--endpoints", ExitOK, ""}, // a proxy's prefix, whatever it is called
	} {
		puts = nil
		args := []string{"put", "color", "red", "--timeout", "500ms"}
		t.Setenv("PAXOS_ENDPOINTS", "")
		if x.source == "--endpoints" {
			args = append(args, "--endpoints", x.endpoint)
		} else {
			t.Setenv("PAXOS_ENDPOINTS", x.endpoint)
		}
		got := run(t.Context(), nil, args...)
		if got.code != x.code || !strings.Contains(got.stderr, x.wantText) ||
			(strings.Join(puts, " ") == "color") != (x.code == ExitOK) {
			t.Errorf("%s %s: want exit code %d and %q; put %q\n%v", x.source, x.endpoint, x.code, x.wantText, puts, got)
		}
	}
}

// A refusal that does not come from a node is no reason to reject the prefix.
func TestEndpointPrefixWorksIfAProxyBlocksHealth(t *testing.T) {
	t.Chdir(t.TempDir())
	var puts []string
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, "/store/kv/") {
			http.Error(w, "not here", http.StatusForbidden)
			return
		}
		http.StripPrefix("/store", kvPathHandler(&puts)).ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	if got := run(t.Context(), nil, "put", "color", "red", "--endpoints", s.URL+"/store"); got.code != ExitOK || strings.Join(puts, " ") != "color" {
		t.Errorf("put %q: %v", puts, got)
	}
}
