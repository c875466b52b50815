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
	a := l.waiters.Get().(*pendingQuestion)
	if err := l.inbox.put(ctx, l.question(a, e)); err != nil {
		a.commands, a.placed = nil, nil
		l.waiters.Put(a)
		return paxos.Envelope{}, err
	}
	select {
	case got := <-a.answer:
		a.commands, a.placed = nil, nil
		l.waiters.Put(a)
		return got.envelope, got.err
	case <-ctx.Done():
		// The loop may still answer a, so a must not return to the pool.
		l.forget(a.id)
		return paxos.Envelope{}, ctx.Err()
	}
}

// Ask is like Do, but does not wait for the answer. The loop calls told once, in its own goroutine, in the turn that
// answers or refuses the message, or when it stops. told must not block. If Ask returns an error, the message was not
// queued and told is never called. The question cannot be cancelled, so use Ask only for messages that the role
// eventually answers, as a session answers a Submit.
func (l *Loop) Ask(ctx context.Context, e paxos.Envelope, told func(paxos.Envelope, error)) error {
	return l.inbox.put(ctx, l.question(&pendingQuestion{callback: told}, e))
}

// Question holds the arguments of one Ask, for AskAll and AskLater.
type Question struct {
	Envelope paxos.Envelope
	Told     func(paxos.Envelope, error)
}

// AskAll is like Ask for several questions, which it queues at once if they fit. If it returns an error, only
// questions[:taken] were queued.
func (l *Loop) AskAll(ctx context.Context, questions []Question) (taken int, err error) {
	var few [64]Item // avoids an allocation; longer lists are rare
	items := few[:0]
	for i := range questions {
		items = append(items, l.question(&pendingQuestion{callback: questions[i].Told}, questions[i].Envelope))
	}
	return l.inbox.putAll(ctx, items)
}

// AskLater is like AskAll for questions that are not known until their turn. The loop calls gather in its own
// goroutine, in that turn or when it stops, and calls each Told once. gather must not block, and must return only
// messages that the role answers. If AskLater returns an error, such as ErrFull, gather is never called.
func (l *Loop) AskLater(gather func() []Question) error {
	_, err := l.inbox.tryPut(Item{gather: gather}, false)
	return err
}

// TryAsk is like Ask, but returns ErrFull instead of blocking if the inbox is full.
func (l *Loop) TryAsk(e paxos.Envelope, told func(paxos.Envelope, error)) error {
	_, err := l.inbox.tryPut(l.question(&pendingQuestion{callback: told}, e), false)
	return err
}

// question returns the item for e. It assigns a new sender id, so a late answer to another question cannot reach a.
func (l *Loop) question(a *pendingQuestion, e paxos.Envelope) Item {
	var id [len(paxos.LocalPrefix) + 20]byte
	a.id = paxos.NodeID(strconv.AppendUint(append(id[:0], paxos.LocalPrefix...), l.local.Add(1), 10))
	e.From = a.id
	a.expect(e.Message)
	return Item{Envelope: e, asked: a}
}

// forget cancels a question whose caller has stopped waiting. It does not block, because the loop may not be running.
func (l *Loop) forget(id paxos.NodeID) {
	l.inbox.force(Item{inspect: func() { delete(l.asking, id) }})
}

// Inspect calls look in the loop's goroutine at the end of a turn, and waits for it. look sees only durable state.
// After an error it has not run and never will, so it may write the caller's variables.
func (l *Loop) Inspect(ctx context.Context, look func()) error {
	seen := make(chan struct{})
	var taken atomic.Bool // by the loop, or by the caller who gives up
	if err := l.inbox.put(ctx, Item{inspect: func() {
		if !taken.Swap(true) {
			defer close(seen)
			look()
		}
	}}); err != nil {
		return err
	}
	if err := l.wait(ctx, seen); err != nil && !taken.Swap(true) {
		return err
	}
	<-seen
	return nil
}

func (l *Loop) wait(ctx context.Context, seen chan struct{}) error {
	select {
	case <-seen:
		return nil
	case <-l.done:
		return ErrStopped
	case <-ctx.Done():
		return ctx.Err()
	}
}
