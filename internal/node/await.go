package node

import "context"

// condition is one pending call of Await.
type condition struct {
	ctx  context.Context
	ok   func() bool
	done chan struct{}
}

// Await blocks until ok returns true. The loop calls ok in its own goroutine after every turn.
func (l *Loop) Await(ctx context.Context, ok func() bool) error {
	w := &condition{ctx: ctx, ok: ok, done: make(chan struct{})}
	if err := l.inbox.put(ctx, Item{inspect: func() { l.conditions = append(l.conditions, w) }}); err != nil {
		return err
	}
	return l.wait(ctx, w.done)
}

// checkConditions wakes the callers of Await whose condition now holds, and drops the cancelled conditions.
func (l *Loop) checkConditions() {
	kept := l.conditions[:0]
	for _, w := range l.conditions {
		switch {
		case w.ctx.Err() != nil:
		case w.ok():
			close(w.done)
		default:
			kept = append(kept, w)
		}
	}
	clear(l.conditions[len(kept):])
	l.conditions = kept
}
