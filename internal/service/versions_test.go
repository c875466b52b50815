package service_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"paxos/internal/node/transport"
	"paxos/paxos"
	"paxos/test/support/ports"
)

// A proposer has no disk, so it learns the cluster's version from the acceptor that it contacts.
func TestNodeExitsIfItsClusterHasANewerVersion(t *testing.T) {
	t.Parallel()
	newer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(transport.HeaderReads, "99")
		w.Header().Set(transport.HeaderVersion, "99")
		w.WriteHeader(http.StatusConflict)
	}))
	defer newer.Close()
	p := launch(t, paxos.ProposerRole, ports.Free(t), nil,
		"--id", "proposer1", "--peers", "acceptor1="+newer.Listener.Addr().String())
	if code := p.exitCode(t); code == 0 || !strings.Contains(p.output.String(), "use release 99 or a later one") {
		t.Errorf("it exits with %d, and says:\n%s", code, p.output.String())
	}
}
