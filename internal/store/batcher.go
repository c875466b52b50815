package store

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"paxos/internal/node"
	"paxos/kv"
	"paxos/paxos"
)

// Submission is a checked command on its way to the loop.
type Submission struct {
	Request
	Ticks    int // for which its sender waits
	NoWait   bool
	Receiver Receiver
}

// Receiver takes what became of a submission. Settle is called once, in the loop or by who could
// not hand the submission over, and must not wait.
type Receiver interface {
	Settle(*paxos.Settled, error)
}

func (s *Submission) size() int { return len(s.Key) + len(s.Body) + 8 }

// batcher collects submissions until the loop's next turn, and bundles puts that
// come together into one command (kv.Bundle).
type batcher struct {
	node  *Node
	take  func() []node.Question
	spare []Submission    // the list of the last turn
	asked []node.Question // the loop's own

	mu         sync.Mutex
	next       []Submission
	scheduled  bool        // the loop will take next in its next turn
	late       *time.Timer // runs while next is held back
	unanswered int         // puts that the loop has taken
}

const (
	// bundleBytes is about the most that a bundle has: a larger one saves little more,
	// and delays its first answers.
	bundleBytes = 64 << 10
	// Puts are held back only while at least holdFrom are unanswered: fewer than holdMost, for holdTimeout at most.
	holdFrom    = 8
	holdMost    = 64
	holdTimeout = 5 * time.Millisecond
)

func newBatcher(n *Node) *batcher {
	b := &batcher{node: n}
	b.take, b.late = b.taken, time.AfterFunc(time.Hour, b.stopHolding)
	b.late.Stop()
	return b
}

// shouldHold reports whether so many puts should wait for more, because more than these are unanswered. A slot costs
// about the same for one put as for a hundred. The proposer has such a rule too, but to it a bundle is one command.
func (b *batcher) shouldHold(puts int) bool {
	return b.unanswered >= holdFrom && puts < min(b.unanswered, holdMost)
}

// schedule has the loop take next, and reports whether it will. It is called with mu.
func (b *batcher) schedule() bool {
	b.scheduled = b.scheduled || b.node.Loop.AskLater(b.take) == nil
	return b.scheduled
}

// stopHolding hands the loop what has waited for holdTimeout.
func (b *batcher) stopHolding() {
	var list []Submission
	b.mu.Lock()
	if len(b.next) > 0 && !b.schedule() {
		list, b.next = b.next, nil
	}
	b.mu.Unlock()
	if list != nil {
		b.askOrRefuse(context.Background(), b.node.Settings.RequestTimeout, list)
	}
}

// countUnanswered adds to the unanswered puts, and lets those go that need not wait any more.
func (b *batcher) countUnanswered(puts int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.unanswered += puts; len(b.next) > 0 && !b.shouldHold(len(b.next)) {
		b.schedule() // or stopHolding does
	}
}

// submit hands submissions to the loop. While the loop has no room it waits, at most
// for timeout; a put that was held waits for RequestTimeout. Submissions that it does
// not take are settled as not applied.
func (b *batcher) submit(ctx context.Context, timeout time.Duration, list ...Submission) {
	if log := b.node.Audit; log != nil {
		for i := range list {
			if s := &list[i]; !s.by.Unaudited {
				s.Receiver = &auditReceiver{s.Receiver, log, CommandEntry(s.by, s.Body)}
			}
		}
	}
	b.mu.Lock()
	hold := !b.scheduled && len(list) == 1 && list[0].bundles && b.shouldHold(len(b.next)+1)
	if hold && len(b.next) == 0 {
		b.late.Reset(holdTimeout)
	}
	if hold || b.schedule() {
		b.next = append(b.next, list...)
		b.mu.Unlock()
		return
	}
	b.mu.Unlock()
	b.askOrRefuse(ctx, timeout, list)
}

// askOrRefuse waits until the loop has room for submissions, and settles those for which it has none in time.
func (b *batcher) askOrRefuse(ctx context.Context, timeout time.Duration, list []Submission) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	questions := b.questions(nil, list)
	taken, err := b.node.Loop.AskAll(ctx, questions)
	refused := overloaded
	if errors.Is(err, node.ErrStopped) {
		refused.Reason = paxos.Stopping
	}
	for _, q := range questions[taken:] {
		q.Told(paxos.Envelope{Message: refused}, nil)
	}
}

// taken gives the loop what was collected. Only the loop calls it.
func (b *batcher) taken() []node.Question {
	b.mu.Lock()
	list := b.next
	b.next, b.scheduled = b.spare[:0], false
	b.late.Stop()
	b.mu.Unlock()
	b.asked = b.questions(b.asked[:0], list)
	clear(list)
	b.spare = list
	return b.asked
}

// questions appends the questions that submissions are to the loop.
func (b *batcher) questions(to []node.Question, list []Submission) []node.Question {
	sortByUser(list)
	most := min(bundleBytes, b.node.Settings.MaxValueBytes)
	for len(list) > 0 {
		n := bundleLength(list, most)
		ask, told := b.newQuestion(list[:n])
		to = append(to, node.Question{Envelope: b.node.envelope(ask), Told: told})
		list = list[n:]
	}
	return to
}

// sortByUser brings submissions of one user together, because a bundle has one.
func sortByUser(list []Submission) {
	if slices.ContainsFunc(list, func(s Submission) bool { return s.by.Identity != list[0].by.Identity }) {
		slices.SortStableFunc(list, func(a, b Submission) int {
			return cmp.Or(strings.Compare(a.by.User, b.by.User), cmp.Compare(a.by.Generation, b.by.Generation))
		})
	}
}

// bundleLength is how many of the first submissions can be one command. All of
// them wait equally long, so that none is answered too early or too late.
func bundleLength(list []Submission, most int) int {
	size := 0
	for i := range list {
		s := &list[i]
		size += s.size()
		if i == kv.MaxParts || size > most || !s.bundles || s.NoWait || s.Ticks != list[0].Ticks ||
			s.by.Identity != list[0].by.Identity {
			return max(i, 1)
		}
	}
	return len(list)
}

// question is about one command: a submission, or several that are bundled.
type question struct {
	batcher   *batcher // which counts its puts; nil if it has none
	receivers []Receiver
	bundle    kv.Bundle
	told      func(paxos.Envelope, error) // made once
}

var questions = sync.Pool{New: func() any { return new(question) }}

func (b *batcher) newQuestion(list []Submission) (paxos.Submit, func(paxos.Envelope, error)) {
	q := questions.Get().(*question)
	if q.told == nil {
		q.told = q.answer
	}
	if list[0].bundles {
		q.batcher = b
		b.countUnanswered(len(list))
	}
	if len(list) == 1 {
		s := &list[0]
		q.receivers = append(q.receivers, s.Receiver)
		return paxos.Submit{Key: s.Key, Body: withUser(s.by.Identity, s.Body), Ticks: s.Ticks, NoWait: s.NoWait}, q.told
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
	return paxos.Submit{Body: withUser(list[0].by.Identity, body), Ticks: list[0].Ticks}, q.told
}

func withUser(who kv.Identity, body []byte) []byte {
	if who.User == "" {
		return body
	}
	return kv.AppendAs(make([]byte, 0, len(who.User)+len(body)+16), who, body)
}

// answer takes the loop's answer, once.
func (q *question) answer(e paxos.Envelope, err error) {
	if q.batcher != nil {
		q.batcher.countUnanswered(-len(q.receivers))
		q.batcher = nil
	}
	settled, _ := e.Message.(paxos.Settled)
	next := 0
	if len(q.receivers) > 1 && err == nil && settled.Fate == paxos.FateKnown &&
		settled.Outcome.Verdict == paxos.Applied {
		part := settled
		unread := kv.Unbundle(settled.Outcome, func(o paxos.Outcome) {
			if next < len(q.receivers) {
				_, o.Result = kv.SplitOwner(o.Result)
				part.Outcome = o
				q.receivers[next].Settle(&part, nil)
				next++
			}
		})
		if unread != nil || next < len(q.receivers) {
			settled = paxos.Settled{Fate: paxos.FateUnknown,
				Name: settled.Name} // it is applied, and its results cannot be read
		}
	}
	_, settled.Outcome.Result = kv.SplitOwner(settled.Outcome.Result)
	for ; next < len(q.receivers); next++ {
		q.receivers[next].Settle(&settled, err)
	}
	clear(q.receivers)
	q.receivers = q.receivers[:0]
	questions.Put(q)
}
