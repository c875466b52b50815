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
	testutil.ReduceGCFrequency()
	goleak.VerifyTestMain(m)
}

var header = paxos.Header{Node: "a1", Cluster: paxos.ClusterID{1}, Config: paxos.Stamp{Acceptors: 7}}

// fakeRole is a role whose behaviour a test supplies. A nil function does nothing.
type fakeRole struct {
	step        func(paxos.Envelope) paxos.Effects
	flush, tick func() paxos.Effects
}

func (p *fakeRole) Step(e paxos.Envelope) paxos.Effects {
	if p.step == nil {
		return paxos.Effects{}
	}
	return p.step(e)
}

func (p *fakeRole) Flush() paxos.Effects {
	if p.flush == nil {
		return paxos.Effects{}
	}
	return p.flush()
}

func (p *fakeRole) Tick() paxos.Effects {
	if p.tick == nil {
		return paxos.Effects{}
	}
	return p.tick()
}

func (p *fakeRole) Header() paxos.Header { return header }

// echo answers every message to its sender, with a Heard of the same count.
func echo(e paxos.Envelope) paxos.Effects {
	count := e.Message.(paxos.Heartbeat).Count
	return paxos.Effects{Send: []paxos.Envelope{header.Envelope(e.From, paxos.Heard{Count: count})}}
}

// ioCall is one call of Keep or Send by the loop.
type ioCall struct {
	kept []paxos.Record
	sent []paxos.Envelope
}

// fakeIO is a fake disk and network. It records the loop's calls in order.
type fakeIO struct {
	mu    sync.Mutex
	calls []ioCall
	fail  error         // the error that Keep returns
	hold  chan struct{} // Keep waits for it, if it is not nil
}

var errDisk = errors.New("the disk is broken")

func (w *fakeIO) Keep(records []paxos.Record) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.calls = append(w.calls, ioCall{kept: slices.Clone(records)})
	if w.hold != nil {
		hold := w.hold
		w.mu.Unlock()
		<-hold
		w.mu.Lock()
	}
	return w.fail
}

func (w *fakeIO) Send(envelopes []paxos.Envelope) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.calls = append(w.calls, ioCall{sent: slices.Clone(envelopes)})
}

// takeCalls returns the recorded calls, and clears the record.
func (w *fakeIO) takeCalls() []ioCall {
	w.mu.Lock()
	defer w.mu.Unlock()
	ioCalls := w.calls
	w.calls = nil
	return ioCalls
}

func newLoop(r paxos.Role, w *fakeIO) *node.Loop {
	return node.New(node.Options{Role: r, Store: w, Network: w, Tick: time.Millisecond, Now: time.Now})
}

// startLoop runs a loop until the test ends. ended receives the result of Run.
func startLoop(t *testing.T, l *node.Loop) (stop func(), ended chan error) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	ended = make(chan error, 1)
	go func() { ended <- l.Run(ctx) }()
	t.Cleanup(cancel)
	return cancel, ended
}

// testContext returns a context that ends after testutil.Patience, or with the test.
func testContext(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testutil.Patience)
	t.Cleanup(cancel)
	return ctx
}

// envelope addresses m from p1 to a1.
func envelope(m paxos.Message) paxos.Envelope {
	h := header
	h.Node = "p1"
	return h.Envelope("a1", m)
}

func heartbeat(n int) paxos.Envelope { return envelope(paxos.Heartbeat{Count: paxos.Number(n)}) }

// receive returns the next value from c, or fails the test after a timeout.
func receive[T any](t *testing.T, c <-chan T, what string) (v T) {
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
		t.Fatalf("error = %v, want %v", got, want)
	}
}

func proposerID(i int) paxos.NodeID { return paxos.NodeID(fmt.Sprintf("p%d", i)) }
