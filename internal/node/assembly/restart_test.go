package assembly

import (
	"context"
	"io"
	"net"
	"testing"

	"paxos/gossip"
	"paxos/internal/base/logging"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// With one other node, and the timing of a network, gossip takes 600 ms or more to say goodbye.
func TestANodeThatStartsAnewFindsItsGossipPortFree(t *testing.T) {
	log, err := logging.New(io.Discard, "error", "json", "acceptor1")
	testutil.Must(t, err)
	start := func(id paxos.NodeID) *gossip.Gossip {
		g, err := gossip.Start(gossip.Options{Node: id, Role: paxos.AcceptorRole, Bind: "127.0.0.1:0",
			REST: "127.0.0.1:1", Log: log})
		testutil.Must(t, err)
		t.Cleanup(func() { _ = g.Stop(context.Background()) })
		return g
	}
	r := newRunning(nil, Options{Log: log})
	r.gossip = start("acceptor1")
	other := start("acceptor2")
	_, err = r.gossip.Join([]string{other.Address()})
	testutil.Must(t, err)

	r.close()
	testutil.Must(t, r.prepareRestart(&restart{why: "a test asks for it"}))
	listener, err := net.Listen("tcp", r.gossip.Address())
	testutil.Must(t, err)
	testutil.Must(t, listener.Close())
}
