//go:build full

package ctl

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/internal/security/certs"
)

// A sandbox (smoke_test.go) runs paxosctl as a real process against a local cluster of its own.

func TestALocalClusterSpeaksTLS(t *testing.T) {
	t.Parallel()
	sb := newSandbox(t)
	up := []string{"local", "up", "--detach", "--port-offset", sb.portOffset, "--allow-unsafe-filesystem"}
	if got := sb.mustRun(ExitOK, append(up, "--tls")...); !strings.Contains(got.stdout, "https://127.0.0.1:") ||
		!strings.Contains(got.stderr, "curl -s --cacert ") {
		t.Errorf("the output does not say that the nodes use TLS: %v", got)
	}
	sb.mustRun(ExitConflict, append(up, "--tls=false")...)
	sb.mustRun(ExitOK, "put", "color", "green")
	if got := sb.mustRun(ExitOK, "status"); strings.Contains(got.stdout, "silent") {
		t.Errorf("nodes that gossip names are not asked over TLS: %v", got)
	}
	sb.mustRun(ExitOK, "backup", filepath.Join(sb.dir, "a.backup")) // for operators only

	c, err := sb.cluster()
	if err != nil {
		t.Fatal(err)
	}
	addr := c.NodesWithRole("client")[0].Address
	if got := run(t.Context(), nil, "get", "color", "--endpoints", addr); got.code != ExitUsage ||
		!strings.Contains(got.stderr, "--tls-ca FILE") {
		t.Errorf("without TLS: %v", got)
	}
	directory := certs.Directory(filepath.Join(sb.dir, "data", "certs"))
	if got := run(t.Context(), nil, "get", "color", "--endpoints", addr, "--tls-ca",
		directory.AuthorityFile()); got.code != ExitDenied {
		t.Errorf("without a credential: %v", got)
	}
	renewed, err := directory.Renew(directory.Certificate("client1"), 0, false)
	if err != nil || time.Until(renewed.NotAfter) < 9*365*24*time.Hour {
		t.Errorf("a renewed certificate ends at %v: %v", renewed.NotAfter, err)
	}
	sb.mustRun(ExitOK, "local", "kill", "acceptor1")
	sb.mustRun(ExitOK, "local", "start", "acceptor1")
	sb.mustRun(ExitOK, "local", "down")
	sb.mustRun(ExitOK, up...)  // with TLS, as last time
	const addresses = 10 + 2*2 // the nodes, and the front ends of two client services
	if got := sb.mustRun(ExitOK, "local", "status"); strings.Count(got.stdout, "https://") != addresses {
		t.Errorf("the cluster does not use TLS after a restart: %v", got)
	}
	sb.mustRun(ExitOK, "local", "down")
}
