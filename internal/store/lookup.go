package store

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"paxos/internal/kv"
	"paxos/internal/node"
	"paxos/paxos"
)

// Lookup is an asynchronous read. It waits until the learner's state is fresh enough. In the loop, it then finds some
// keys, or takes an immutable view of the state if Keys is nil. It loads no value, because the loop must not wait for a
// disk. A lookup may be reused after Done was called.
type Lookup struct {
	Read   Read // Read.Seen is not used, because each KeyRead has its own
	Keys   []KeyRead
	Done   func() // called once, in the loop or by Start; it must not wait
	Source Source // valid after Finish
	Begun  time.Time

	reader   *Reader
	onAnswer func(paxos.Envelope, error) // the method answer, bound once to save allocations
	request  paxos.AskRead
	reply    paxos.ReadIs
	err      error
	// behind says why the learner's state must not serve reads, or is "".
	behind string
	took   time.Duration
	view   *kv.View // set if Keys is nil
	denied error    // why the caller may read nothing
}

// KeyRead is a read of one key.
type KeyRead struct {
	Key     string
	Seen    paxos.Slot // the slot that a Session read must see
	Skipped bool       // not read: set by the caller, or because the state lacks the slot Seen
	Denied  error      // why the key may not be read; set by the caller or the lookup
	Found   bool       // the key exists, and Stored is set
	Stored  kv.Stored
	KV      kv.KeyValue // the result of Stored.Read; a Lookup does not set it, its caller does
}

// Start begins a lookup. If the loop's queue is full, Start blocks for at most the read's timeout.
func (r *Reader) Start(ctx context.Context, l *Lookup) {
	if l.onAnswer == nil {
		l.onAnswer = l.answer
	}
	l.reader, l.Begun = r, time.Now()
	l.request = paxos.AskRead{At: r.Clock(), MaxAge: int64(l.Read.MaxAge), Ticks: r.Settings.TicksUntil(l.Read.Timeout),
		Reads: len(l.Keys)}
	if l.Read.Consistency == Session || l.Read.Consistency == Stale {
		l.request.MaxAge = math.MaxInt64 // any age will do, but the answer reports it
	}
	if l.request.MaxAge == 0 {
		r.linearizable.Add(ctx, l.Read.Timeout, l.readCount(), l)
		return
	}
	e := r.Envelope(l.request)
	err := r.Loop.TryAsk(e, l.onAnswer)
	if errors.Is(err, node.ErrFull) {
		limited, cancel := context.WithTimeout(ctx, l.Read.Timeout)
		defer cancel()
		err = r.Loop.Ask(limited, e, l.onAnswer)
	}
	if err != nil {
		l.err, l.took = err, time.Since(l.Begun)
		l.Done()
	}
}

// readCount returns how many reads the lookup stands for.
func (l *Lookup) readCount() int { return max(1, len(l.Keys)) }

// appendQuestions appends one node.Question, a request to the loop, for each sequence of linearizable lookups that have
// the same timeout.
func (r *Reader) appendQuestions(to []node.Question, list []*Lookup) []node.Question {
	for len(list) > 0 {
		ask, n := paxos.AskRead{Ticks: list[0].request.Ticks}, 0
		for ; n < len(list) && list[n].request.Ticks == ask.Ticks; n++ {
			ask.At, ask.Reads = max(ask.At, list[n].request.At), ask.Reads+list[n].readCount()
		}
		run, reads := slices.Clone(list[:n]), ask.Reads
		r.linearizable.CountUnanswered(reads)
		to = append(to, node.Question{Envelope: r.Envelope(ask), Callback: func(e paxos.Envelope, err error) {
			r.linearizable.CountUnanswered(-reads)
			for _, l := range run {
				l.answer(e, err)
			}
		}})
		list = list[n:]
	}
	return to
}

// refuseLookups fails the lookups of a request that the loop did not accept.
func refuseLookups(q node.Question, err error) { q.Callback(paxos.Envelope{}, err) }

// answer handles the learner's answer. It runs in the loop.
func (l *Lookup) answer(e paxos.Envelope, err error) {
	r := l.reader
	l.reply, _ = e.Message.(paxos.ReadIs)
	l.err, l.took = err, time.Since(l.Begun)
	if err == nil {
		l.Source.Revision, l.Source.Applied, l.behind = r.Machine.Revision(), r.Machine.Applied(), r.Behind()
		view := kv.UserView{}
		if r.observeUsers(); l.Keys == nil {
			l.view, l.Source.LogTime = r.Machine.View(), r.LogTime()
		} else {
			view, l.denied = r.viewAs(r.Machine, l.Read.Caller)
		}
		for i := range l.Keys {
			k := &l.Keys[i]
			k.Skipped = k.Skipped || l.Read.Consistency == Session && k.Seen != 0 && k.Seen >= l.Source.Applied
			if l.reply.Ready && l.behind == "" && !k.Skipped && k.Denied == nil && l.denied == nil {
				var fail *kv.Failure
				if k.Stored, fail = view.Find(k.Key); fail != nil {
					k.Denied = FailureError(fail)
				}
				k.Found = k.Stored.Exists()
			}
		}
	}
	l.Done()
}

// Reset clears the lookup for reuse, and keeps Done.
func (l *Lookup) Reset() { *l = Lookup{onAnswer: l.onAnswer, Done: l.Done} }

// Finish completes Source, and returns the lookup's error. Call it once, after Done.
func (l *Lookup) Finish() error {
	r := l.reader
	l.reportWait(l.took, l.reply.Ready)
	l.Source.Consistency, l.Source.Learner, l.Source.Age = l.Read.Consistency, r.Settings.ID, -1
	if l.reply.Since != 0 {
		l.Source.Age = max(0, r.Clock()-l.reply.Since) / int64(time.Millisecond)
	}
	if err := r.ReadError(l.reply, l.err, l.behind); err != nil {
		return err
	}
	return l.denied
}

// reportWait passes the time that a linearizable lookup waited for the acceptors to Reader.OnQuorumRead.
func (l *Lookup) reportWait(took time.Duration, answered bool) {
	if l.request.MaxAge != 0 || l.reader.OnQuorumRead == nil {
		return
	}
	for range l.readCount() {
		l.reader.OnQuorumRead(took, answered)
	}
}

// lookupWaiter waits for a lookup. Its value is false after a timeout.
type lookupWaiter struct {
	waiter[bool]
	Lookup
}

func newLookupWaiter() any {
	w := &lookupWaiter{waiter: newWaiter(false)}
	w.Done = func() { w.values <- true }
	return w
}
