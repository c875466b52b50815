package client

import (
	"context"
	"errors"
	"fmt"

	"paxos/paxos"
)

// WatchInitial gives the present keys of the span first, and then every change after them: Changes.Present tells
// them apart. Whoever keeps the keys, and forgets them at each PresentBegin, has what the store had at every revision
// that is given, from PresentEnd on.
//
// When the changes that follow are no longer kept, because the watch was too slow or had no service for too long, it
// begins anew with the present keys. ErrCompacted then says that this happened three times before all were given.
//
// It goes with neither WatchFrom nor WatchOnly("delete"). Services of release 1 will do.
func WatchInitial() WatchOption { return func(w *watching) { w.present = &present{} } }

// present is how far a watch is with the present keys.
type present struct {
	told     bool   // all of them
	revision uint64 // that they are of, 0 before the first page
	page     string // the next one
	opts     []ReadOption
	begun    int // how often since all were told
}

// presentTries is how often in a row they are begun and not given to their end.
const presentTries = 3

// place is where the watch is: another one after each success.
func (w *watching) place() string {
	if w.present != nil {
		return fmt.Sprint(w.next, " ", w.present.page)
	}
	return number(w.next)
}

// beginsAnew reports whether the present keys take the place of changes that are no longer kept.
func (w *watching) beginsAnew(err error) bool {
	if w.present == nil || !errors.Is(err, ErrCompacted) || w.present.begun >= presentTries {
		return false
	}
	w.next, w.present = 0, &present{begun: w.present.begun}
	return true
}

// tellPresent gives the present keys page by page, and goes on after an error with the page that was missing. They
// are read as by Range, and not from the stream: so another service can go on where one died.
func (c *Client) tellPresent(ctx context.Context, w *watching, yield func(Changes, error) bool) (more bool, err error) {
	p := w.present
	give := func(part Present, keys []KV) bool {
		out := Changes{Revision: paxos.Number(p.revision), Present: part, Events: make([]KeyEvent, len(keys))}
		for i, k := range keys {
			out.Events[i] = KeyEvent{Type: "put", KV: k}
		}
		return yield(out, nil)
	}
	for {
		a, err := c.spanAsk(w.span, p.opts)
		if err != nil {
			return true, err
		}
		a.store, a.attempt = true, attemptLimit
		if p.page != "" {
			a.query.Set("page", p.page)
		}
		var keys Keys
		if err := c.call(ctx, a, &keys); err != nil {
			return true, err
		}
		c.seen.note(&keys)
		if p.revision == 0 {
			p.revision = uint64(keys.Revision)
			p.begun++
			if !give(PresentBegin, nil) {
				return false, nil
			}
		}
		// What follows is of a revision that is there already: any learner that has it can answer.
		p.page, p.opts = keys.Page, []ReadOption{SessionAfter(keys.SessionToken)}
		if len(keys.Keys) > 0 && !give(PresentKeys, keys.Keys) {
			return false, nil
		}
		if p.page == "" {
			w.next, p.told, p.begun = p.revision+1, true, 0
			return give(PresentEnd, nil), nil
		}
	}
}
