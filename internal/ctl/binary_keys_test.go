package ctl

import (
	"net/http"
	"strings"
	"testing"
)

func TestReadAtThePortOfAnotherAPIIsExplained(t *testing.T) {
	t.Parallel()
	got := run(t.Context(), nil, "get", "k", "--endpoints", startServer(t, http.NotFound), "--timeout", "2s")
	if got.code == ExitOK || !strings.Contains(got.stderr, "etcd or Consul") {
		t.Errorf("unexpected result: %v", got)
	}
}
