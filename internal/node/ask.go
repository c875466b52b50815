package node

import (
	"context"
	"strconv"

	"sync/atomic"

	"paxos/paxos"
)

// Submit queues an envelope for the loop. It blocks while the inbox is full.
func (l *Loop) Submit(ctx context.Context, e paxos.Envelope) error {
	return l.inbox.put(ctx, Item{Envelope: e})
}

// TrySubmit is Submit for callers that must not wait. It returns ErrFull if the inbox is full.
func (l *Loop) TrySubmit(e paxos.Envelope) error {
	_, err := l.inbox.tryPut(Item{Envelope: e}, false)
	return err
}

// Do submits a message under a new local sender id, and waits for the role's answer to that id. For a Propose, it waits
// until all commands are chosen or any is refused. If the message is of a kind that has no answer, Do returns an
// envelope without a Message once the role has stepped it.
func (l *Loop) Do(ctx context.Context, e paxos.Envelope) (paxos.Envelope, error) {
	a := l.questionPool.Get().(*pendingQuestion)
	if err := l.inbox.put(ctx, l.newQuestionItem(a, e)); err != nil {
		a.commands, a.placed = nil, nil
		l.questionPool.Put(a)
		return paxos.Envelope{}, err
	}
	select {
	case got := <-a.answer:
		a.commands, a.placed = nil, nil
		l.questionPool.Put(a)
		return got.envelope, got.err
	case <-ctx.Done():
		// The loop may still answer a, so a must not return to the pool.
		l.forget(a.id)
		return paxos.Envelope{}, ctx.Err()
	}
}

// Ask is like Do, but does not wait for the answer. The loop calls callback once, in its own goroutine, in the turn
// that answers or refuses the message, or when it stops. callback must not block. If Ask returns an error, the message
// was not queued and callback is never called. The question cannot be cancelled, so use Ask only for messages that the
// role eventually answers, as a session answers a Submit.
func (l *Loop) Ask(ctx context.Context, e paxos.Envelope, callback func(paxos.Envelope, error)) error {
	return l.inbox.put(ctx, l.newQuestionItem(&pendingQuestion{callback: callback}, e))
}

// Question holds the arguments of one Ask, for AskAll and AskLater.
type Question struct {
	Envelope paxos.Envelope
	Callback func(paxos.Envelope, error)
}

// AskAll is like Ask for several questions, which it queues at once if they fit. If it returns an error, only
// questions[:taken] were queued.
func (l *Loop) AskAll(ctx context.Context, questions []Question) (taken int, err error) {
	var buf [64]Item // avoids an allocation; longer lists are rare
	items := buf[:0]
	for i := range questions {
		pending := &pendingQuestion{callback: questions[i].Callback}
		items = append(items, l.newQuestionItem(pending, questions[i].Envelope))
	}
	return l.inbox.putAll(ctx, items)
}

// AskLater is like AskAll for questions that are not known until their turn. The loop calls gather in its own
// goroutine, in that turn or when it stops, and calls each Callback once. gather must not block, and must return only
// messages that the role answers. If AskLater returns an error, such as ErrFull, gather is never called.
func (l *Loop) AskLater(gather func() []Question) error {
	_, err := l.inbox.tryPut(Item{gather: gather}, false)
	return err
}

// TryAsk is like Ask, but returns ErrFull instead of blocking if the inbox is full.
func (l *Loop) TryAsk(e paxos.Envelope, callback func(paxos.Envelope, error)) error {
	_, err := l.inbox.tryPut(l.newQuestionItem(&pendingQuestion{callback: callback}, e), false)
	return err
}

// newQuestionItem returns the item for e, whose answer goes to a. It assigns a new sender id, so that a late answer to
// another question cannot be mistaken for this one.
func (l *Loop) newQuestionItem(a *pendingQuestion, e paxos.Envelope) Item {
	var id [len(paxos.LocalPrefix) + 20]byte
	a.id = paxos.NodeID(strconv.AppendUint(append(id[:0], paxos.LocalPrefix...), l.lastLocalID.Add(1), 10))
	e.From = a.id
	a.expect(e.Message)
	return Item{Envelope: e, pending: a}
}

// forget cancels a question whose caller has stopped waiting. It does not block, because the loop may not be running.
func (l *Loop) forget(id paxos.NodeID) {
	l.inbox.force(Item{inspect: func() { delete(l.pendingQuestions, id) }})
}

// Inspect calls fn in the loop's goroutine at the end of a turn, and waits for it. fn sees only durable state. If
// Inspect returns an error, fn has not run and never will, so fn may safely write the caller's variables.
func (l *Loop) Inspect(ctx context.Context, fn func()) error {
	finished := make(chan struct{})
	var claimed atomic.Bool // set by the loop to run fn, or by the caller to cancel it
	if err := l.inbox.put(ctx, Item{inspect: func() {
		if !claimed.Swap(true) {
			defer close(finished)
			fn()
		}
	}}); err != nil {
		return err
	}
	if err := l.wait(ctx, finished); err != nil && !claimed.Swap(true) {
		return err
	}
	<-finished
	return nil
}

func (l *Loop) wait(ctx context.Context, finished chan struct{}) error {
	select {
	case <-finished:
		return nil
	case <-l.done:
		return ErrStopped
	case <-ctx.Done():
		return ctx.Err()
	}
}
