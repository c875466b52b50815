package client

import (
	"context"
	"errors"
	"fmt"

	"paxos/paxos"
)

// WatchInitial makes a watch yield the span's current keys first, and then every later change.
// [Changes.Present] tells the two apart. To mirror the span, clear your copy at each [PresentBegin]
// and apply all events. From [PresentEnd] on, the copy equals the store at each yielded revision.
//
// If the watch falls behind a compaction, it starts again with the current keys. It returns
// [ErrCompacted] only after three starts in a row that did not reach PresentEnd.
//
// WatchInitial cannot be combined with [WatchFrom] or WatchOnly("delete").
func WatchInitial() WatchOption { return func(w *watchState) { w.initial = &initialRead{} } }

// initialRead is the progress of reading the current keys, before the watch turns to changes.
type initialRead struct {
	done     bool   // all keys were yielded
	revision uint64 // of the keys; 0 before the first page
	page     string // the token of the next page
	opts     []ReadOption
	starts   int // starts since the last complete read
}

const maxInitialStarts = 3

// position returns a text that changes whenever the watch makes progress.
func (w *watchState) position() string {
	if w.initial != nil {
		return fmt.Sprint(w.next, " ", w.initial.page)
	}
	return number(w.next)
}

// restartInitial starts the initial read again after ErrCompacted, and reports whether it did.
func (w *watchState) restartInitial(err error) bool {
	if w.initial == nil || !errors.Is(err, ErrCompacted) || w.initial.starts >= maxInitialStarts {
		return false
	}
	w.next, w.initial = 0, &initialRead{starts: w.initial.starts}
	return true
}

// yieldInitial yields the current keys page by page, and resumes at the missing page after an
// error. It reads them as Range does, not from the watch stream, so that another service can take
// over.
func (c *Client) yieldInitial(ctx context.Context, w *watchState,
	yield func(Changes, error) bool) (more bool, err error) {
	p := w.initial
	emit := func(part Present, keys []KV) bool {
		out := Changes{Revision: paxos.Number(p.revision), Present: part, Events: make([]KeyEvent, len(keys))}
		for i, k := range keys {
			out.Events[i] = KeyEvent{Type: "put", KV: k}
		}
		return yield(out, nil)
	}
	for {
		req, err := c.spanRequest(w.span, p.opts)
		if err != nil {
			return true, err
		}
		req.isStoreCall, req.attemptTimeout = true, attemptTimeout
		if p.page != "" {
			req.query.Set("page", p.page)
		}
		var keys Keys
		if err := c.call(ctx, req, &keys); err != nil {
			return true, err
		}
		c.latestToken.update(&keys)
		if p.revision == 0 {
			p.revision = uint64(keys.Revision)
			p.starts++
			if !emit(PresentBegin, nil) {
				return false, nil
			}
		}
		// Later pages read the same revision, so any learner that has it can answer.
		p.page, p.opts = keys.Page, []ReadOption{SessionAfter(keys.SessionToken)}
		if len(keys.Keys) > 0 && !emit(PresentKeys, keys.Keys) {
			return false, nil
		}
		if p.page == "" {
			w.next, p.done, p.starts = p.revision+1, true, 0
			return emit(PresentEnd, nil), nil
		}
	}
}
