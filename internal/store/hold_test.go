package store

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/kv"
	"paxos/internal/node"
	"paxos/internal/node/config"
	"paxos/internal/node/serve"
	"paxos/internal/store/storeconfig"
	"paxos/internal/wire/calls"
	"paxos/paxos"
)

// The batcher holds puts back while at least serve.HoldThreshold are unanswered, to bundle them. It releases them when
// as many are held as are unanswered (at most serve.MaxHeld), or after the time calls.BatchDelay.

// slowRole answers its oldest pending command each time that it receives an AskRead.
type slowRole struct {
	mu      sync.Mutex
	sizes   []int // the number of puts in each command
	senders []paxos.NodeID
}

func (r *slowRole) Step(e paxos.Envelope) (out paxos.Effects) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if m, is := e.Message.(paxos.Submit); is {
		r.sizes, r.senders = append(r.sizes, kv.CountCommands(m.Body)), append(r.senders, e.From)
		return out
	}
	out.Send = []paxos.Envelope{{To: r.senders[0], Message: paxos.Settled{Fate: paxos.FateUnknown}}}
	r.senders = r.senders[1:]
	return out
}

func (*slowRole) Flush() paxos.Effects { return paxos.Effects{} }
func (*slowRole) Tick() paxos.Effects  { return paxos.Effects{} }
func (*slowRole) Header() paxos.Header { return paxos.Header{Node: "client1"} }

// slowBatcher is a batcher that submits to a slowRole. It must run in a synctest bubble.
type slowBatcher struct {
	*batcher
	t    *testing.T
	role slowRole
	stop context.CancelFunc
}

// newSlowBatcher returns a batcher that has already submitted one bundle with the given number of unanswered puts.
func newSlowBatcher(t *testing.T, unanswered int) *slowBatcher {
	s := &slowBatcher{t: t}
	loop := node.New(node.Options{Role: &s.role, Tick: time.Hour, Now: time.Now})
	ctx, stop := context.WithCancel(t.Context())
	go func() { _ = loop.Run(ctx) }()
	settings := &config.Settings{ID: "client1", MaxValueBytes: 1 << 20, RequestTimeout: time.Second}
	s.batcher, s.stop = newBatcher(&Shared{Settings: &storeconfig.Settings{Settings: settings},
		Node: &serve.Node{Settings: settings, Loop: loop}}), stop
	first := make([]Submission, unanswered)
	for i := range first {
		first[i] = newSubmission(true, &recordingReceiver{})
	}
	s.submit(ctx, time.Second, first...)
	s.wantCommands(unanswered)
	return s
}

// advanceClock advances the fake clock of the synctest bubble.
func advanceClock(d time.Duration) { <-time.After(d) }

func newSubmission(mayBundle bool, to Receiver) Submission {
	body := kv.Encode(kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "k"}}}})
	return Submission{Request: Request{Body: body, mayBundle: mayBundle}, Receiver: to}
}

// put submits puts one by one, and lets the loop turn after each.
func (s *slowBatcher) put(n int) {
	for range n {
		s.submit(s.t.Context(), time.Second, newSubmission(true, &recordingReceiver{}))
		synctest.Wait()
	}
}

// wantCommands checks that the loop has received commands of these sizes since the last call.
func (s *slowBatcher) wantCommands(sizes ...int) {
	s.t.Helper()
	synctest.Wait()
	s.role.mu.Lock()
	defer s.role.mu.Unlock()
	if !slices.Equal(s.role.sizes, sizes) {
		s.t.Errorf("puts per command = %v, want %v", s.role.sizes, sizes)
	}
	s.role.sizes = nil
}

func TestBatcherHoldsPutsWhileMoreAreUnanswered(t *testing.T) {
	for name, play := range map[string]func(*slowBatcher){
		"until they are as many": func(s *slowBatcher) {
			s.put(serve.HoldThreshold - 3)
			s.wantCommands(serve.HoldThreshold)
		},
		"until the time is over": func(s *slowBatcher) {
			advanceClock(calls.BatchDelay(serve.HoldThreshold) - 1)
			s.put(1)
			s.wantCommands()
			advanceClock(1)
			s.wantCommands(4)
		},
		"until the others are answered": func(s *slowBatcher) {
			ask := paxos.Envelope{To: "client1", Message: paxos.AskRead{}}
			if err := s.node.Loop.TryAsk(ask, func(paxos.Envelope, error) {}); err != nil {
				s.t.Fatal(err)
			}
			s.wantCommands(3)
		},
		"with commands that are not bundled": func(s *slowBatcher) {
			s.submit(s.t.Context(), time.Second, newSubmission(false, &recordingReceiver{}))
			s.wantCommands()
			advanceClock(calls.BatchDelay(serve.HoldThreshold))
			s.wantCommands(3, 1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSlowBatcher(t, serve.HoldThreshold)
				s.put(3)
				s.wantCommands()
				play(s)
			})
		})
	}
}

func TestBatcherDoesNotHoldAPutWhileFewAreUnanswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSlowBatcher(t, serve.HoldThreshold-1)
		s.put(1)
		s.wantCommands(1)
	})
}

func TestBatcherSendsAFullBatchWhileMoreAreUnanswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSlowBatcher(t, 4*serve.MaxHeld)
		s.put(serve.MaxHeld)
		s.wantCommands(serve.MaxHeld)
	})
}

func TestBatcherRefusesAHeldPutWhenTheLoopStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, got := newSlowBatcher(t, serve.HoldThreshold), &recordingReceiver{}
		s.submit(t.Context(), time.Second, newSubmission(true, got))
		s.stop()
		advanceClock(calls.BatchDelay(serve.HoldThreshold))
		synctest.Wait()
		if got.times != 1 || got.settled.Fate != paxos.FateNotApplied || got.settled.Reason != paxos.Stopping {
			t.Errorf("receiver = %+v, want one refusal with the reason Stopping", got)
		}
	})
}

func TestBatcherDoesNotHoldACommandThatTheLoopRefuses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, got := newSlowBatcher(t, serve.HoldThreshold), &recordingReceiver{}
		s.put(1)
		s.stop()
		synctest.Wait()
		s.submit(t.Context(), time.Second, newSubmission(false, got), newSubmission(false, &recordingReceiver{}))
		if got.times != 1 {
			t.Errorf("receiver = %+v, want one call of Settle", got)
		}
	})
}

func TestFullBatchesOfReadsWaitForEachOtherButNotForARoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSlowBatcher(t, serve.MaxHeld)
		defer s.stop()
		s.HoldsAll = true
		s.put(2 * serve.MaxHeld)
		s.wantCommands()
		advanceClock(calls.BatchDelay(serve.MaxHeld))
		s.wantCommands(2 * serve.MaxHeld)
	})
}
