package node_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/node"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// callbackResult records one call of the callback that a test passed to Ask.
type callbackResult struct {
	envelope paxos.Envelope
	err      error
}

func newCallback() (callback func(paxos.Envelope, error), calls chan callbackResult) {
	calls = make(chan callbackResult, 8)
	return func(e paxos.Envelope, err error) { calls <- callbackResult{e, err} }, calls
}

func TestAskCallsItsCallbackOnce(t *testing.T) {
	l := newLoop(&fakeRole{step: func(e paxos.Envelope) paxos.Effects {
		if _, beat := e.Message.(paxos.Heartbeat); !beat {
			return paxos.Effects{}
		}
		return echo(e)
	}}, &fakeIO{})
	stop, ended := startLoop(t, l)
	callback, calls := newCallback()
	testutil.Must(t, l.Ask(testContext(t), heartbeat(7), callback))
	if got := receive(t, calls, "the answer"); got.err != nil || got.envelope.Message.(paxos.Heard).Count != 7 {
		t.Fatalf("the callback got %+v", got)
	}
	testutil.Must(t, l.TryAsk(heartbeat(8), callback))
	if got := receive(t, calls, "the answer"); got.err != nil || got.envelope.Message.(paxos.Heard).Count != 8 {
		t.Fatalf("the callback got %+v", got)
	}
	// A message without an answer: the callback reports only that it was handled.
	testutil.Must(t, l.Ask(testContext(t), envelope(paxos.Notify{}), callback))
	if got := receive(t, calls, "the callback"); got.err != nil || got.envelope.Message != nil {
		t.Fatalf("the callback got %+v", got)
	}
	foreign := heartbeat(9)
	foreign.To = "a2"
	testutil.Must(t, l.Ask(testContext(t), foreign, callback))
	if got := receive(t, calls, "the refusal"); got.err == nil {
		t.Fatalf("the callback got %+v", got)
	}
	stop()
	testutil.Must(t, receive(t, ended, "the loop's end"))
	if len(calls) > 0 {
		t.Fatalf("the callback ran again: %+v", <-calls)
	}
}

func TestAskCallsBackOnlyAfterTheSync(t *testing.T) {
	w := &fakeIO{hold: make(chan struct{})}
	l := newLoop(&fakeRole{step: echoAndPromise}, w)
	_, _ = startLoop(t, l)
	callback, calls := newCallback()
	testutil.Must(t, l.Ask(testContext(t), heartbeat(1), callback))
	testutil.Until(t, "the write", func() bool { w.mu.Lock(); defer w.mu.Unlock(); return len(w.calls) == 1 })
	select {
	case <-calls:
		t.Fatal("the callback ran before the record was durable")
	case <-time.After(50 * time.Millisecond):
	}
	close(w.hold)
	receive(t, calls, "the answer")
}

func TestEndingLoopFailsPendingQuestions(t *testing.T) {
	w := &fakeIO{hold: make(chan struct{}), fail: errDisk}
	l := newLoop(&fakeRole{step: echoAndPromise}, w)
	_, ended := startLoop(t, l)
	callback, calls := newCallback()
	testutil.Must(t, l.Ask(testContext(t), heartbeat(1), callback))
	testutil.Until(t, "the write", func() bool { w.mu.Lock(); defer w.mu.Unlock(); return len(w.calls) == 1 })
	testutil.Must(t, l.Ask(testContext(t), heartbeat(2), callback)) // the loop ends before it handles this message
	close(w.hold)
	wantError(t, receive(t, ended, "the loop's end"), errDisk)
	for range 2 {
		wantError(t, receive(t, calls, "the end").err, node.ErrStopped)
	}
	wantError(t, l.Ask(testContext(t), heartbeat(3), callback), node.ErrStopped)
	wantError(t, l.TryAsk(heartbeat(3), callback), node.ErrStopped)
	if len(calls) > 0 {
		t.Fatalf("the callback ran for a rejected message: %+v", <-calls)
	}
}

func TestTryAskFailsAtOnceIfTheInboxIsFull(t *testing.T) {
	w := &fakeIO{hold: make(chan struct{})}
	l := node.New(node.Options{Role: &fakeRole{step: echoAndPromise}, Store: w, Network: w, Tick: time.Hour,
		Now: time.Now, Capacity: 3})
	_, _ = startLoop(t, l)
	callback, calls := newCallback()
	testutil.Must(t, l.TryAsk(heartbeat(0), callback))
	testutil.Until(t, "the write", func() bool { w.mu.Lock(); defer w.mu.Unlock(); return len(w.calls) == 1 })
	for i := range 3 {
		testutil.Must(t, l.TryAsk(heartbeat(1+i), callback))
	}
	wantError(t, l.TryAsk(heartbeat(4), callback), node.ErrFull)
	if n := l.Waiting(); n != 3 {
		t.Fatalf("Waiting() = %d, want 3", n)
	}
	// Callers that wait for room are all admitted once the turn ends.
	var waiting sync.WaitGroup
	var in atomic.Int32
	for i := range 10 {
		waiting.Go(func() {
			if _, err := l.Do(testContext(t), heartbeat(5+i)); err == nil {
				in.Add(1)
			}
		})
	}
	close(w.hold)
	waiting.Wait()
	if in.Load() != 10 {
		t.Fatalf("%d of 10 callers that waited for room got an answer", in.Load())
	}
	for range 4 {
		testutil.Must(t, receive(t, calls, "an answer").err)
	}
}

// A batch is handled in one turn if the inbox has room, and otherwise in several. Each question is answered.
func TestAskAllHandlesABatchInOneTurn(t *testing.T) {
	l := node.New(node.Options{Role: &fakeRole{step: echoAndPromise}, Store: &fakeIO{}, Network: &fakeIO{},
		Tick: time.Hour, Now: time.Now, Capacity: 8})
	callback, calls := newCallback()
	ask := func(n int) (questions []node.Question) {
		for i := range n {
			questions = append(questions, node.Question{Envelope: heartbeat(i), Callback: callback})
		}
		return questions
	}
	taken, err := l.AskAll(testContext(t), ask(5))
	if testutil.Must(t, err); taken != 5 || l.Waiting() != 5 {
		t.Fatalf("AskAll queued %d and Waiting() = %d, want 5 and 5", taken, l.Waiting())
	}
	_, _ = startLoop(t, l)
	for range 5 {
		testutil.Must(t, receive(t, calls, "an answer").err)
	}
	if n := l.Counts().Turns.Load(); n != 1 {
		t.Errorf("turns = %d, want 1", n)
	}
	taken, err = l.AskAll(testContext(t), ask(16))
	if testutil.Must(t, err); taken != 16 {
		t.Errorf("AskAll queued %d questions, want 16", taken)
	}
	for range 16 {
		testutil.Must(t, receive(t, calls, "an answer").err)
	}
}

// AskLater gathers its questions when its turn comes. It takes one place in the inbox, however many questions it has.
func TestAskLaterGathersItsQuestionsInItsTurn(t *testing.T) {
	l := node.New(node.Options{Role: &fakeRole{step: echoAndPromise}, Store: &fakeIO{}, Network: &fakeIO{},
		Tick: time.Hour, Now: time.Now, Capacity: 1})
	callback, calls := newCallback()
	var questions []node.Question
	gather := func() []node.Question { return questions }
	testutil.Must(t, l.AskLater(gather))
	wantError(t, l.AskLater(gather), node.ErrFull)
	for i := range 5 {
		questions = append(questions, node.Question{Envelope: heartbeat(i), Callback: callback})
	}
	stop, ended := startLoop(t, l)
	for range 5 {
		testutil.Must(t, receive(t, calls, "an answer").err)
	}
	if n := l.Counts().Turns.Load(); n != 1 {
		t.Errorf("turns = %d, want 1", n)
	}
	testutil.Must(t, l.AskLater(func() []node.Question { stop(); return nil }))
	testutil.Must(t, receive(t, ended, "the loop's end"))
	wantError(t, l.AskLater(gather), node.ErrStopped)
}

func TestAskLaterFailsItsQuestionsIfTheLoopStops(t *testing.T) {
	w := &fakeIO{hold: make(chan struct{}), fail: errDisk}
	l := newLoop(&fakeRole{step: echoAndPromise}, w)
	_, ended := startLoop(t, l)
	testutil.Must(t, l.Submit(testContext(t), heartbeat(1)))
	testutil.Until(t, "the write", func() bool { w.mu.Lock(); defer w.mu.Unlock(); return len(w.calls) == 1 })
	callback, calls := newCallback()
	testutil.Must(t, l.AskLater(func() []node.Question {
		return []node.Question{{Envelope: heartbeat(2),
			Callback: callback}}
	}))
	close(w.hold)
	wantError(t, receive(t, ended, "the loop's end"), errDisk)
	wantError(t, receive(t, calls, "the callback").err, node.ErrStopped)
}

// Do reuses its structs from a pool, but never their ids. So a duplicate or late answer cannot reach a later caller.
func TestAskerNeverGetsTheAnswerToAnEarlierQuestion(t *testing.T) {
	twice := func(e paxos.Envelope) paxos.Effects {
		out := echo(e)
		out.Send = append(out.Send, out.Send...)
		return out
	}
	l := newLoop(&fakeRole{step: twice}, &fakeIO{})
	_, _ = startLoop(t, l)
	var asking sync.WaitGroup
	for range 8 {
		asking.Go(func() {
			for i := range 200 {
				ctx, cancel := context.WithTimeout(context.Background(), testutil.Patience)
				if i%3 == 0 {
					cancel() // cancel every third question
				}
				got, err := l.Do(ctx, heartbeat(i))
				cancel()
				switch {
				case errors.Is(err, context.Canceled):
				case err != nil:
					t.Errorf("question %d: %v", i, err)
				case got.Message.(paxos.Heard).Count != paxos.Number(i):
					t.Errorf("question %d got the answer to %d", i, got.Message.(paxos.Heard).Count)
				}
			}
		})
	}
	asking.Wait()
}
