package store

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/kv"
	"paxos/internal/node"
	"paxos/internal/node/serve"
	"paxos/paxos"
)

// Submission is a checked command on its way to the loop.
type Submission struct {
	Request
	Ticks int // the sender's timeout, in ticks of the loop
	// NoWait asks for the command's name at once, instead of its outcome.
	NoWait   bool
	Receiver Receiver
	// Turn, unless it is nil, gets the nanoseconds that the command waits in Store.Submit.
	Turn *atomic.Int64
	// bypassed is 0 unless the command was small enough to skip the queue of writes. It is then the bytes that the
	// command counts against the limit of that bypass (see bypass.go), until it is settled.
	bypassed int64
}

// Receiver gets the outcome of a submission, which is then "settled". Settle is called once, by the loop or by the
// goroutine that failed to submit, and must not block.
type Receiver interface {
	Settle(*paxos.Settled, error)
}

func (s *Submission) size() int { return len(s.Key) + len(s.Body) + 8 }

// batcher hands submissions to the loop, and bundles puts that come together into one command (kv.Bundle).
type batcher struct {
	*serve.Gatherer[Submission]
	node   *Shared
	bypass bypass
}

// bundleBytes is the approximate size limit of a bundle. A larger bundle saves little more, and delays its first
// answers.
const bundleBytes = 64 << 10

func newBatcher(n *Shared) *batcher {
	b := &batcher{node: n}
	b.Gatherer = serve.NewGatherer(n.Node, b.appendQuestions, serve.RefuseSubmit)
	return b
}

// submit hands submissions to the loop (see serve.Gatherer.Add). Any that the loop refuses are settled as not applied.
func (b *batcher) submit(ctx context.Context, timeout time.Duration, list ...Submission) {
	if log := b.node.Audit; log != nil {
		for i := range list {
			if s := &list[i]; !s.by.Unaudited {
				s.Receiver = &auditReceiver{s.Receiver, log, commandEntry(s.by, s.Body)}
			}
		}
	}
	b.Add(ctx, timeout, len(list), list...)
}

// appendQuestions bundles the submissions, and appends a node.Question for each resulting command. A Question is a
// message for the loop with a callback for the reply.
func (b *batcher) appendQuestions(to []node.Question, list []Submission) []node.Question {
	sortByUser(list)
	maxBytes := min(bundleBytes, b.node.Settings.MaxValueBytes)
	for len(list) > 0 {
		n := bundleLength(list, maxBytes)
		b.CountUnanswered(n)
		ask, onAnswer := b.newLoopRequest(list[:n])
		to = append(to, node.Question{Envelope: b.node.Envelope(ask), Callback: onAnswer})
		list = list[n:]
	}
	return to
}

// sortByUser groups submissions by user, because a bundle has only one user.
func sortByUser(list []Submission) {
	if slices.ContainsFunc(list, func(s Submission) bool { return s.by.Identity != list[0].by.Identity }) {
		slices.SortStableFunc(list, func(a, b Submission) int { return a.by.Compare(&b.by.Identity) })
	}
}

// bundleLength returns how many of the first submissions can form one command. They must have the same timeout, so that
// none is answered too early or too late.
func bundleLength(list []Submission, maxBytes int) int {
	size := 0
	for i := range list {
		s := &list[i]
		size += s.size()
		if i == kv.MaxParts || size > maxBytes || !s.mayBundle || s.NoWait || s.Ticks != list[0].Ticks ||
			s.by.Identity != list[0].by.Identity {
			return max(i, 1)
		}
	}
	return len(list)
}

// loopRequest is a pending request to the loop for one command: a single submission, or a bundle of several.
type loopRequest struct {
	batcher   *batcher // counts its submissions until they are answered
	receivers []Receiver
	bypassed  int64
	bundle    kv.Bundle
	onAnswer  func(paxos.Envelope, error) // the method answer, bound once to save allocations
}

var loopRequestPool = sync.Pool{New: func() any { return new(loopRequest) }}

// newLoopRequest returns the message that submits list as one command, and the callback for the loop's answer. Several
// submissions become a bundle.
func (b *batcher) newLoopRequest(list []Submission) (paxos.Submit, func(paxos.Envelope, error)) {
	q := loopRequestPool.Get().(*loopRequest)
	if q.onAnswer == nil {
		q.onAnswer = q.answer
	}
	q.batcher, q.bypassed = b, 0
	for i := range list {
		q.bypassed += list[i].bypassed
	}
	if len(list) == 1 {
		s := &list[0]
		q.receivers = append(q.receivers, s.Receiver)
		return paxos.Submit{Key: s.Key, Body: b.withUser(s.by.Identity, s.Body), Ticks: s.Ticks,
			NoWait: s.NoWait}, q.onAnswer
	}
	size := 8
	for i := range list {
		size += list[i].size()
		q.bundle = append(q.bundle, kv.Part{Key: list[i].Key, Body: list[i].Body})
		q.receivers = append(q.receivers, list[i].Receiver)
	}
	body := kv.AppendBundle(make([]byte, 0, size), q.bundle)
	clear(q.bundle)
	q.bundle = q.bundle[:0]
	return paxos.Submit{Body: b.withUser(list[0].by.Identity, body), Ticks: list[0].Ticks}, q.onAnswer
}

func (b *batcher) withUser(who kv.Identity, body []byte) []byte {
	if who.User == "" {
		return body
	}
	return kv.AppendAs(make([]byte, 0, len(who.User)+len(body)+48), b.node.readableIdentity(who), body)
}

// answer passes the loop's answer to the receivers, and returns q to the pool. If a bundle was applied, each receiver
// gets the outcome of its own part. Otherwise all receivers get the same answer. The name of the command's user, with
// which the state machine may prefix a result, is removed (kv.SplitOwner).
func (q *loopRequest) answer(e paxos.Envelope, err error) {
	q.batcher.CountUnanswered(-len(q.receivers))
	settled, _ := e.Message.(paxos.Settled)
	q.batcher.bypass.leave(q.bypassed, err == nil && settled.Fate == paxos.FateKnown)
	q.batcher = nil
	next := 0
	if len(q.receivers) > 1 && err == nil && settled.Fate == paxos.FateKnown &&
		settled.Outcome.Verdict == paxos.Applied {
		part := settled
		decodeErr := kv.Unbundle(settled.Outcome, func(o paxos.Outcome) {
			if next < len(q.receivers) {
				_, o.Result = kv.SplitOwner(o.Result)
				part.Outcome = o
				q.receivers[next].Settle(&part, nil)
				next++
			}
		})
		if decodeErr != nil || next < len(q.receivers) {
			settled = paxos.Settled{Fate: paxos.FateUnknown,
				Name: settled.Name} // the bundle was applied, but its results cannot be decoded
		}
	}
	_, settled.Outcome.Result = kv.SplitOwner(settled.Outcome.Result)
	for ; next < len(q.receivers); next++ {
		q.receivers[next].Settle(&settled, err)
	}
	clear(q.receivers)
	q.receivers = q.receivers[:0]
	loopRequestPool.Put(q)
}
