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

func TestLocalUpShowsFrontEndsAndGoesOnWithoutATakenPort(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	offset, _ := strconv.Atoi(m.offset)
	c, err := local.New(local.Options{Dir: m.dir, PortOffset: offset})
	testutil.Must(t, err)
	first, _ := c.Node("client1")
	other, err := net.Listen("tcp", first.Etcd)
	testutil.Must(t, err)
	defer func() { _ = other.Close() }()

	got := m.must(ExitOK, "local", "up", "--detach", "--port-offset", m.offset, "--allow-unsafe-filesystem")
	_, row, _ := strings.Cut(got.out, "\nclient1 ")
	row, _, _ = strings.Cut(row, "\n")
	want := " none " + first.Consul + " " + first.DNS + " ok; no etcd API: " + first.Etcd + " is taken"
	if !strings.HasSuffix(strings.Join(strings.Fields(row), " "), want) || !strings.Contains(got.err, "not client1") {
		t.Errorf("want %q: %v", want, got)
	}

	testutil.Must(t, other.Close())
	m.must(ExitOK, "local", "stop", "client1")
	m.must(ExitOK, "local", "start", "client1")
	got = m.must(ExitOK, "local", "status", "-o", "json")
	var list []localcmd.NodeRow
	testutil.Must(t, json.Unmarshal([]byte(got.out), &list))
	for _, n := range list {
		if n.Node == first.ID && (n.Listener("etcd") != first.Etcd || n.Listener("consul") != first.Consul) {
			t.Errorf("after the port is free: %+v", n)
		}
	}
}
