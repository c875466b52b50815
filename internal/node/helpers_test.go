package node_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"paxos/internal/node"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

func TestMain(m *testing.M) {
	testutil.CollectRarely()
	goleak.VerifyTestMain(m)
}

var header = paxos.Header{Node: "a1", Cluster: paxos.ClusterID{1}, Config: paxos.Stamp{Acceptors: 7}}

// puppet is a role whose behaviour a test supplies. A nil function does nothing.
type puppet struct {
	step        func(paxos.Envelope) paxos.Effects
	flush, tick func() paxos.Effects
}

func (p *puppet) Step(e paxos.Envelope) paxos.Effects {
	if p.step == nil {
		return paxos.Effects{}
	}
	return p.step(e)
}

func (p *puppet) Flush() paxos.Effects {
	if p.flush == nil {
		return paxos.Effects{}
	}
	return p.flush()
}

func (p *puppet) Tick() paxos.Effects {
	if p.tick == nil {
		return paxos.Effects{}
	}
	return p.tick()
}

func (p *puppet) Header() paxos.Header { return header }

// echo answers every message to its sender, with a Heard of the same count.
func echo(e paxos.Envelope) paxos.Effects {
	count := e.Message.(paxos.Heartbeat).Count
	return paxos.Effects{Send: []paxos.Envelope{header.Envelope(e.From, paxos.Heard{Count: count})}}
}

// act is one call of Keep or Send by the loop.
type act struct {
	kept []paxos.Record
	sent []paxos.Envelope
}

// world is a fake disk and network. It records the loop's calls in order.
type world struct {
	mu   sync.Mutex
	acts []act
	fail error         // the error that Keep returns
	hold chan struct{} // Keep waits for it, if it is not nil
}

var errDisk = errors.New("the disk is broken")

func (w *world) Keep(records []paxos.Record) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.acts = append(w.acts, act{kept: slices.Clone(records)})
	if w.hold != nil {
		hold := w.hold
		w.mu.Unlock()
		<-hold
		w.mu.Lock()
	}
	return w.fail
}

func (w *world) Send(envelopes []paxos.Envelope) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.acts = append(w.acts, act{sent: slices.Clone(envelopes)})
}

// did returns the acts since its last call.
func (w *world) did() []act {
	w.mu.Lock()
	defer w.mu.Unlock()
	acts := w.acts
	w.acts = nil
	return acts
}

func newLoop(r paxos.Role, w *world) *node.Loop {
	return node.New(node.Options{Role: r, Store: w, Network: w, Tick: time.Millisecond, Now: time.Now})
}

// run runs a loop until the test ends. ended receives the result of Run.
func run(t *testing.T, l *node.Loop) (stop func(), ended chan error) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	ended = make(chan error, 1)
	go func() { ended <- l.Run(ctx) }()
	t.Cleanup(cancel)
	return cancel, ended
}

func within(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testutil.Patience)
	t.Cleanup(cancel)
	return ctx
}

func to(m paxos.Message) paxos.Envelope {
	h := header
	h.Node = "p1"
	return h.Envelope("a1", m)
}

func beat(n int) paxos.Envelope { return to(paxos.Heartbeat{Count: paxos.Number(n)}) }

// wait returns the next value from c, or fails the test after a timeout.
func wait[T any](t *testing.T, c <-chan T, what string) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(testutil.Patience):
		t.Fatalf("%s: nothing after %v", what, testutil.Patience)
	}
	return v
}

func wantError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("the error is %v, not %v", got, want)
	}
}

func named(i int) paxos.NodeID { return paxos.NodeID(fmt.Sprintf("p%d", i)) }
