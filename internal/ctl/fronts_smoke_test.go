//go:build release

package ctl

import (
	"encoding/json"
	"net"
	"strconv"
	"strings"
	"testing"

	"paxos/internal/cluster/local"
	localcmd "paxos/internal/ctl/local"
	"paxos/test/support/testutil"
)

// A sandbox (smoke_test.go) runs paxosctl as a real process against a local cluster of its own.

func TestLocalUpShowsFrontEndsAndSkipsATakenPort(t *testing.T) {
	t.Parallel()
	sb := newSandbox(t)
	offset, _ := strconv.Atoi(sb.portOffset)
	c, err := local.New(local.Options{Dir: sb.dir, PortOffset: offset})
	testutil.Must(t, err)
	first, _ := c.Node("client1")
	other, err := net.Listen("tcp", first.Etcd)
	testutil.Must(t, err)
	defer func() { _ = other.Close() }()

	got := sb.mustRun(ExitOK, "local", "up", "--detach", "--port-offset", sb.portOffset, "--allow-unsafe-filesystem")
	_, row, _ := strings.Cut(got.stdout, "\nclient1 ")
	row, _, _ = strings.Cut(row, "\n")
	want := " none " + first.Consul + " " + first.DNS + " ok; no etcd API: " + first.Etcd + " is taken"
	if !strings.HasSuffix(strings.Join(strings.Fields(row), " "), want) ||
		!strings.Contains(got.stderr, "not client1") {
		t.Errorf("want %q: %v", want, got)
	}

	testutil.Must(t, other.Close())
	sb.mustRun(ExitOK, "local", "stop", "client1")
	sb.mustRun(ExitOK, "local", "start", "client1")
	got = sb.mustRun(ExitOK, "local", "status", "-o", "json")
	var list []localcmd.NodeRow
	testutil.Must(t, json.Unmarshal([]byte(got.stdout), &list))
	for _, n := range list {
		if n.Node == first.ID && (n.Listener("etcd") != first.Etcd || n.Listener("consul") != first.Consul) {
			t.Errorf("after the port is free: %+v", n)
		}
	}
}
