package ctl

import (
	"encoding/json"
	"net"
	"strconv"
	"strings"
	"testing"

	"paxos/client"
	"paxos/internal/local"
	"paxos/test/testutil"
)

func TestLocalUpShowsFrontEndsAndGoesOnWithoutATakenPort(t *testing.T) {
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
	want := " none " + first.Consul + " ok; no etcd API: " + first.Etcd + " is taken"
	if !strings.HasSuffix(strings.Join(strings.Fields(row), " "), want) || !strings.Contains(got.err, "not client1") {
		t.Errorf("want %q: %v", want, got)
	}

	testutil.Must(t, other.Close())
	m.must(ExitOK, "local", "stop", "client1")
	m.must(ExitOK, "local", "start", "client1")
	got = m.must(ExitOK, "local", "status", "-o", "json")
	var list []localNode
	testutil.Must(t, json.Unmarshal([]byte(got.out), &list))
	for _, n := range list {
		if n.Node == first.ID && (n.listener("etcd") != first.Etcd || n.listener("consul") != first.Consul) {
			t.Errorf("after the port is free: %+v", n)
		}
	}
}

func TestStatusShowsFrontEnds(t *testing.T) {
	got := ofHamlet(t, func(h *hamlet) {
		h.health["client1"].Listeners = []client.Listener{
			{API: "etcd", Address: "[::]:2379"},
			{API: "consul", Address: ":85", Error: "listen tcp :85: bind: permission denied"},
		}
	})
	want := "; etcd at [::]:2379; no consul API: listen tcp :85: bind: permission denied\n"
	if got.code != ExitOK || !strings.Contains(got.out, want) {
		t.Errorf("want %q: %v", want, got)
	}
}

func TestAFrontEndIsShownWithTheSchemeOfItsNode(t *testing.T) {
	n := localNode{Address: "https://127.0.0.1:6001"}
	n.Listeners = []client.Listener{{API: "etcd", Address: "127.0.0.1:2379"}}
	if etcd, consul := n.listener("etcd"), n.listener("consul"); etcd != "https://127.0.0.1:2379" || consul != "-" {
		t.Errorf("%s and %s", etcd, consul)
	}
}
