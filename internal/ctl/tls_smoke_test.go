//go:build full

package ctl

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/internal/security/certs"
)

func TestALocalClusterSpeaksTLS(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	up := []string{"local", "up", "--detach", "--port-offset", m.offset, "--allow-unsafe-filesystem"}
	if got := m.must(ExitOK, append(up, "--tls")...); !strings.Contains(got.out, "https://127.0.0.1:") ||
		!strings.Contains(got.err, "curl -s --cacert ") {
		t.Errorf("it is not told that the nodes speak TLS: %v", got)
	}
	m.must(ExitConflict, append(up, "--tls=false")...)
	m.must(ExitOK, "put", "color", "green")
	if got := m.must(ExitOK, "status"); strings.Contains(got.out, "silent") {
		t.Errorf("nodes that gossip names are not asked over TLS: %v", got)
	}
	m.must(ExitOK, "backup", filepath.Join(m.dir, "a.backup")) // for operators only

	c, err := m.cluster()
	if err != nil {
		t.Fatal(err)
	}
	at := c.Of("client")[0].Address
	if got := run(t.Context(), nil, "get", "color", "--endpoints", at); got.code != ExitUsage ||
		!strings.Contains(got.err, "--tls-ca FILE") {
		t.Errorf("without TLS: %v", got)
	}
	directory := certs.Directory(filepath.Join(m.dir, "data", "certs"))
	if got := run(t.Context(), nil, "get", "color", "--endpoints", at, "--tls-ca",
		directory.AuthorityFile()); got.code != ExitDenied {
		t.Errorf("without a credential: %v", got)
	}
	renewed, err := directory.Renew(directory.Certificate("client1"), 0, false)
	if err != nil || time.Until(renewed.NotAfter) < 9*365*24*time.Hour {
		t.Errorf("a renewed certificate ends at %v: %v", renewed.NotAfter, err)
	}
	m.must(ExitOK, "local", "kill", "acceptor1")
	m.must(ExitOK, "local", "start", "acceptor1")
	m.must(ExitOK, "local", "down")
	m.must(ExitOK, up...)      // with TLS, as last time
	const addresses = 10 + 2*2 // the nodes, and the front ends of two client services
	if got := m.must(ExitOK, "local", "status"); strings.Count(got.out, "https://") != addresses {
		t.Errorf("it does not speak TLS any more: %v", got)
	}
	m.must(ExitOK, "local", "down")
}
