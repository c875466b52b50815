package node_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"paxos/internal/node"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

func TestDoReturnsEachCallerItsOwnAnswer(t *testing.T) {
	w := &fakeIO{}
	l := newLoop(&fakeRole{step: echo}, w)
	_, _ = startLoop(t, l)
	var group errgroup.Group
	for i := range 50 {
		group.Go(func() error {
			got, err := l.Do(testContext(t), heartbeat(i))
			if err != nil {
				return err
			}
			if m := got.Message.(paxos.Heard); m.Count != paxos.Number(i) {
				return fmt.Errorf("caller %d got the answer for caller %d", i, m.Count)
			}
			return nil
		})
	}
	testutil.Must(t, group.Wait())
	if ioCalls := w.takeCalls(); len(ioCalls) != 0 {
		t.Fatalf("answers went to the network: %+v", ioCalls)
	}
}

func TestAnswerWaitsForTheDisk(t *testing.T) {
	w := &fakeIO{hold: make(chan struct{})}
	l := newLoop(&fakeRole{step: echoAndPromise}, w)
	_, _ = startLoop(t, l)
	answered, inspected := make(chan error, 1), make(chan error, 1)
	go func() { _, err := l.Do(testContext(t), heartbeat(1)); answered <- err }()
	testutil.Until(t, "the write", func() bool { w.mu.Lock(); defer w.mu.Unlock(); return len(w.calls) == 1 })
	go func() { inspected <- l.Inspect(testContext(t), func() {}) }()
	select {
	case <-answered:
		t.Fatal("the answer came before the record was durable")
	case <-inspected:
		t.Fatal("Inspect ran before the record was durable")
	case <-time.After(50 * time.Millisecond):
	}
	close(w.hold)
	testutil.Must(t, receive(t, answered, "the answer"))
	testutil.Must(t, receive(t, inspected, "the inspection"))
}

func TestDoReturnsForAMessageWithoutAnAnswer(t *testing.T) {
	l := newLoop(&fakeRole{}, &fakeIO{})
	_, _ = startLoop(t, l)
	got, err := l.Do(testContext(t), envelope(paxos.Learn{}))
	testutil.Must(t, err)
	if got.Message != nil {
		t.Fatalf("answer = %+v, want no message", got)
	}
}

func TestMisaddressedMessagesAreRefusedAndCounted(t *testing.T) {
	stepped := 0
	role := &fakeRole{step: func(paxos.Envelope) paxos.Effects { stepped++; return paxos.Effects{} }}
	l := node.New(node.Options{Role: role,
		Network: &fakeIO{}, Tick: time.Hour, Now: time.Now, Admit: func(e paxos.Envelope) error {
			if _, bad := e.Message.(paxos.Propose); bad {
				return errors.New("not admitted")
			}
			return nil
		}})
	_, _ = startLoop(t, l)
	for name, c := range map[string]struct {
		change func(*paxos.Envelope)
		want   string
	}{
		"another node":          {func(e *paxos.Envelope) { e.To = "a2" }, "this is a1, not a2"},
		"another cluster":       {func(e *paxos.Envelope) { e.Cluster[0] = 2 }, "belongs to cluster 01"},
		"no cluster":            {func(e *paxos.Envelope) { e.Cluster = paxos.ClusterID{} }, "not (none yet)"},
		"another configuration": {func(e *paxos.Envelope) { e.Config.Acceptors++ }, "acceptor configuration"},
		"not admitted":          {func(e *paxos.Envelope) { e.Message = paxos.Propose{} }, "not admitted"},
	} {
		e := heartbeat(1)
		c.change(&e)
		_, err := l.Do(testContext(t), e)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: error = %v, want %q", name, err, c.want)
		}
	}
	if n := l.Counts().Rejected.Load(); n != 5 || stepped != 0 {
		t.Fatalf("%d messages rejected and %d stepped, want 5 and 0", n, stepped)
	}
	testutil.Until(t, "five events", func() bool { // Do may return before the event is published
		events, _, _ := l.Events(0, 10, false, func(e *paxos.Event) bool { return e.Kind == paxos.EventRejected })
		return len(events) == 5
	})
}

// delayedRole is a role that answers only when a test triggers it.
type delayedRole struct {
	fakeRole
	asker paxos.NodeID
}

func TestLateAnswerReachesNoCaller(t *testing.T) {
	w := &fakeIO{}
	r := &delayedRole{}
	r.step = func(e paxos.Envelope) paxos.Effects {
		if _, now := e.Message.(paxos.Learn); now {
			return paxos.Effects{Send: []paxos.Envelope{header.Envelope(r.asker, paxos.Heard{})}}
		}
		r.asker = e.From
		return paxos.Effects{}
	}
	l := newLoop(r, w)
	_, _ = startLoop(t, l)
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
	defer cancel()
	_, err := l.Do(ctx, heartbeat(1))
	wantError(t, err, context.DeadlineExceeded)
	testutil.Must(t, l.Inspect(testContext(t), func() {})) // by now the question is forgotten
	testutil.Must(t, l.Submit(testContext(t), envelope(paxos.Learn{})))
	testutil.Must(t, l.Inspect(testContext(t), func() {}))
	ioCalls := w.takeCalls()
	if len(ioCalls) != 1 || len(ioCalls[0].sent) != 1 || !strings.HasPrefix(string(ioCalls[0].sent[0].To), "local-") {
		t.Fatalf("the loop still keeps a question that nobody waits for: %+v", ioCalls)
	}
}

func TestCancelledQuestionDoesNotWaitForAFullInbox(t *testing.T) {
	w := &fakeIO{hold: make(chan struct{})}
	l := newLoop(&fakeRole{step: echoAndPromise}, w)
	stop, ended := startLoop(t, l)
	ctx, cancel := context.WithCancel(context.Background())
	asked := make(chan error, 1)
	go func() { _, err := l.Do(ctx, heartbeat(1)); asked <- err }()
	testutil.Until(t, "the write", func() bool { w.mu.Lock(); defer w.mu.Unlock(); return len(w.calls) == 1 })
	// Fill the inbox. The loop is blocked, so a Submit that times out has found the inbox full.
	for full := false; !full; {
		waiting, cancelSubmit := context.WithTimeout(context.Background(), 200*time.Millisecond)
		full = errors.Is(l.Submit(waiting, heartbeat(2)), context.DeadlineExceeded)
		cancelSubmit()
	}
	cancel()
	wantError(t, receive(t, asked, "the result of Do"), context.Canceled)
	stop()
	close(w.hold)
	testutil.Must(t, receive(t, ended, "the loop's end"))
}

func TestAwaitEndsWhenItsConditionHolds(t *testing.T) {
	count := 0
	l := newLoop(&fakeRole{step: func(paxos.Envelope) paxos.Effects { count++; return paxos.Effects{} }}, &fakeIO{})
	_, _ = startLoop(t, l)
	reached := make(chan error, 2)
	go func() { reached <- l.Await(testContext(t), func() bool { return count >= 3 }) }()
	shortCtx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
	defer cancel()
	wantError(t, l.Await(shortCtx, func() bool { return false }), context.DeadlineExceeded)
	for range 2 {
		testutil.Must(t, l.Submit(testContext(t), heartbeat(1)))
	}
	testutil.Must(t, l.Inspect(testContext(t), func() {}))
	select {
	case <-reached:
		t.Fatal("Await returned before its condition held")
	default:
	}
	testutil.Must(t, l.Submit(testContext(t), heartbeat(1)))
	testutil.Must(t, receive(t, reached, "the condition"))
	testutil.Must(t, l.Await(testContext(t), func() bool { return true }))
}

func TestStoppedLoopFailsAllCalls(t *testing.T) {
	w := &fakeIO{hold: make(chan struct{})}
	l := newLoop(&fakeRole{step: echoAndPromise}, w)
	stop, ended := startLoop(t, l)
	testutil.Must(t, l.Submit(testContext(t), heartbeat(1)))
	testutil.Until(t, "the write", func() bool { w.mu.Lock(); defer w.mu.Unlock(); return len(w.calls) == 1 })
	calls := map[string]func() error{
		"Do":      func() error { _, err := l.Do(testContext(t), envelope(paxos.Survey{})); return err },
		"Inspect": func() error { return l.Inspect(testContext(t), func() {}) },
		"Await":   func() error { return l.Await(testContext(t), func() bool { return false }) },
	}
	waiting := make(chan error, len(calls))
	for _, call := range calls {
		go func() { waiting <- call() }()
	}
	w.fail = errDisk
	stop()
	close(w.hold)
	wantError(t, receive(t, ended, "the loop's end"), errDisk)
	for range calls {
		wantError(t, receive(t, waiting, "a waiting call"), node.ErrStopped)
	}
	calls["Submit"] = func() error { return l.Submit(testContext(t), heartbeat(1)) }
	for name, call := range calls {
		if err := call(); !errors.Is(err, node.ErrStopped) {
			t.Errorf("%s on a loop that has ended: %v", name, err)
		}
	}
}

func TestInspectDoesNotRunAfterItHasFailed(t *testing.T) {
	l := newLoop(&fakeRole{step: echoAndPromise}, &fakeIO{})
	soon, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	// the loop does not run yet
	wantError(t, l.Inspect(soon, func() { t.Error("the inspection ran") }), context.DeadlineExceeded)
	_, _ = startLoop(t, l)
	testutil.Must(t, l.Inspect(testContext(t), func() {}))
}
