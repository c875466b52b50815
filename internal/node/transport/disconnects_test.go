package transport

import (
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

// downNodes collects the proposers that a hub has reported as down.
type downNodes struct {
	mu  sync.Mutex
	ids []paxos.NodeID
}

func (m *downNodes) add(id paxos.NodeID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ids = append(m.ids, id)
}

func (m *downNodes) all() []paxos.NodeID {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.ids)
}

// newProbingHub returns a hub with a stream to the peer, and records the nodes that it reports as down.
func newProbingHub(t *testing.T, resolver *fakeResolver, p *fakePeer) (*Hub, *downNodes, *testStream) {
	t.Helper()
	h, m := newHub(t, resolver), &downNodes{}
	h.OnProposerDown(m.add)
	h.Send([]paxos.Envelope{heardEnvelope(p.id, 1)})
	s := p.stream(t)
	testutil.Until(t, "the stream", func() bool { return h.connected(p.id) })
	return h, m, s
}

// awaitProbes waits until the stream to a peer and the probes that follow it have ended.
func awaitProbes(t *testing.T, h *Hub, id paxos.NodeID) {
	t.Helper()
	testutil.Until(t, "the end of the stream", func() bool { return !h.connected(id) })
	testutil.Until(t, "the end of the probes", func() bool {
		h.disconnects.mu.Lock()
		defer h.disconnects.mu.Unlock()
		return h.disconnects.ended[id] == 0
	})
}

func TestProposerWithAClosedPortIsDown(t *testing.T) {
	t.Parallel()
	resolver := newFakeResolver()
	p := newFakePeer(t, "proposer1", "1", "127.0.0.1:0")
	resolver.set("proposer1", p.address())
	_, m, s := newProbingHub(t, resolver, p)
	testutil.Must(t, p.listener.Close())
	testutil.Must(t, s.Close())
	testutil.Until(t, "the proposer is reported as down",
		func() bool { return slices.Equal(m.all(), []paxos.NodeID{"proposer1"}) })
}

func TestEndOfAnIncomingStreamAlsoStartsAProbe(t *testing.T) {
	n, m := newTestNode(t), &downNodes{}
	n.hub.OnProposerDown(m.add)
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.Must(t, err)
	testutil.Must(t, closed.Close())
	n.resolver.set("proposer9", closed.Addr().String())
	testutil.Must(t, dial(t, n, "proposer9", "").Close())
	testutil.Until(t, "the proposer is reported as down",
		func() bool { return slices.Equal(m.all(), []paxos.NodeID{"proposer9"}) })
}

// An overloaded proposer closes streams, but is still alive.
func TestProposerThatAcceptsAndHangsUpIsNotDown(t *testing.T) {
	t.Parallel()
	resolver := newFakeResolver()
	p := newFakePeer(t, "proposer1", "1", "127.0.0.1:0")
	resolver.set("proposer1", p.address())
	h, m, s := newProbingHub(t, resolver, p)
	p.refuses.Store(true)
	before := p.dials.Load()
	testutil.Must(t, s.Close())
	testutil.Until(t, "probes and redials", func() bool { return p.dials.Load() >= before+maxProbes })
	awaitProbes(t, h, "proposer1")
	if got := m.all(); len(got) > 0 {
		t.Errorf("%v listens and hangs up, but is reported as down", got)
	}
}

// A host that is silent, or whose backlog is full, does not refuse a connection. The dial times out instead.
func TestSilentProposerIsNotDown(t *testing.T) {
	t.Parallel()
	if (&Hub{ctx: t.Context()}).refusesConnection(fullListener(t)) {
		t.Error("a listener with a full backlog is reported as down")
	}
}

func TestProposerWithOneOpenAddressIsNotDown(t *testing.T) {
	t.Parallel()
	resolver := newFakeResolver()
	p, other := newFakePeer(t, "proposer1", "1", "127.0.0.1:0"), newFakePeer(t, "proposer1", "2", "127.0.0.1:0")
	other.refuses.Store(true)
	resolver.set("proposer1", p.address(), other.address())
	h, m, s := newProbingHub(t, resolver, p)
	testutil.Must(t, p.listener.Close())
	testutil.Must(t, s.Close())
	testutil.Until(t, "probes of the other address", func() bool { return other.dials.Load() >= maxProbes })
	awaitProbes(t, h, "proposer1")
	if got := m.all(); len(got) > 0 {
		t.Errorf("%v listens at its second address, but is reported as down", got)
	}
}

func TestProposerIsNotDownUntilItsLastStreamEnds(t *testing.T) {
	t.Parallel()
	n, m := newTestNode(t), &downNodes{}
	n.hub.OnProposerDown(m.add)
	p := newFakePeer(t, "proposer9", "1", "127.0.0.1:0")
	n.resolver.set("proposer9", p.address())
	first, second := dial(t, n, "proposer9", "1"), dial(t, n, "proposer9", "1")
	testutil.Until(t, "both streams", func() bool { return n.incoming("proposer9") == 2 })
	testutil.Must(t, p.listener.Close())
	testutil.Must(t, first.Close())
	testutil.Until(t, "one stream", func() bool { return n.incoming("proposer9") == 1 })
	end := time.Now().Add(300 * time.Millisecond)
	testutil.Until(t, "a while", func() bool { return time.Now().After(end) })
	if got := m.all(); len(got) > 0 {
		t.Errorf("%v has a stream, but is reported as down", got)
	}
	testutil.Must(t, second.Close())
	testutil.Until(t, "the proposer is reported as down", func() bool { return len(m.all()) == 1 })
}

func TestOnlyProposersAreProbed(t *testing.T) {
	t.Parallel()
	resolver := newFakeResolver()
	p := newFakePeer(t, "learner1", "1", "127.0.0.1:0")
	resolver.set("learner1", p.address())
	h, m, s := newProbingHub(t, resolver, p)
	p.refuses.Store(true)
	testutil.Must(t, s.Close())
	testutil.Must(t, p.listener.Close())
	testutil.Until(t, "the end of the stream", func() bool { return !h.connected("learner1") })
	end := time.Now().Add(300 * time.Millisecond)
	testutil.Until(t, "a while", func() bool { return time.Now().After(end) })
	if got := m.all(); len(got) > 0 {
		t.Errorf("%v are reported as down, but only proposers may be", got)
	}
}
