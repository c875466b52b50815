package store

import (
	"context"
	"sync"
	"time"

	"paxos/internal/base/budget"
	"paxos/internal/base/sleep"
	"paxos/internal/base/timing"
	"paxos/internal/kv"
	"paxos/paxos"
)

// pacer queues the writes that a quota has refused because its prefix adds history too fast (kv.FailSlowed). They are
// submitted again one at a time, so that they wait here, and do not fill the log with refusals.
type pacer struct {
	mu     sync.Mutex
	queues map[string]*pacedQueue // by prefix, while a write is in the queue
}

type pacedQueue struct {
	turn   *budget.Account // has room for one write
	writes int             // guarded by pacer.mu
	// notBefore is when the prefix accepts the next write. Only the write whose turn it is may use it.
	notBefore time.Time
}

// join returns the queue of a prefix. A new queue begins with a pause. The caller must call leave.
func (p *pacer) join(prefix string, pause time.Duration) *pacedQueue {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.queues[prefix] == nil {
		p.queues[prefix] = &pacedQueue{turn: budget.NewAccount(budget.Sizes{Size: 1}), notBefore: time.Now().Add(pause)}
	}
	p.queues[prefix].writes++
	return p.queues[prefix]
}

func (p *pacer) leave(prefix string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.queues[prefix].writes--; p.queues[prefix].writes == 0 {
		delete(p.queues, prefix)
	}
}

// pauseOf reports whether a quota has slowed a command, and returns its prefix and the time until it accepts writes.
func pauseOf(settled *paxos.Settled) (prefix string, pause time.Duration, isSlowed bool) {
	if settled.Outcome.Verdict != paxos.Applied || !kv.HasFailure(settled.Outcome.Result) {
		return "", 0, false
	}
	result, _ := kv.DecodeResult(settled.Outcome.Result) // the caller reports a malformed result
	prefix, ms, isSlowed := result.Pause()
	return prefix, time.Duration(ms) * time.Millisecond, isSlowed
}

// submit submits a command and waits for its fate. It repeats the command while a quota slows it. With noWait it waits
// only until the session has named the command with a sequence number.
func (s *Store) submit(ctx context.Context, r Request, timeout time.Duration, noWait bool) (paxos.Settled, error) {
	begun := time.Now()
	settled, err := s.submitOnce(ctx, r, timeout, noWait)
	prefix, pause, isSlowed := pauseOf(&settled)
	if !isSlowed {
		return settled, err
	}
	defer budget.TimingOf(ctx).Begin().End(timing.Turn)
	waiting, cancel := context.WithDeadline(ctx, begun.Add(longestWait(ctx, begun, timeout)))
	defer cancel()
	defer context.AfterFunc(s.Life, cancel)()
	queue := s.pacer.join(prefix, pause)
	defer s.pacer.leave(prefix)
	turn := budget.Hold{Account: queue.turn, Caller: r.by.Name()}
	defer turn.Release()
	if turn.Reserve(waiting, 1, budget.Forever) != nil {
		return settled, nil
	}
	for isSlowed && waiting.Err() == nil && sleep.For(waiting, time.Until(queue.notBefore)) {
		settled, err = s.submitOnce(ctx, r, timeout-time.Since(begun), noWait)
		_, pause, isSlowed = pauseOf(&settled)
		queue.notBefore = time.Now().Add(pause)
	}
	return settled, err
}
