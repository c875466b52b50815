package store

import (
	"context"
	"fmt"
	"time"

	"paxos/internal/node/serve"
	"paxos/kv"
)

// How much of the history a watch reads at a time, and how often it says how far it is
// when nothing changes.
const (
	eventsAtOnce  = 256
	eventBytes    = 1 << 20
	ProgressEvery = 5 * time.Second
)

// Watch is a request for the changes of a span.
type Watch struct {
	Span kv.Span
	From kv.Revision // the first one; 0 for what changes from now on
	Told bool        // an earlier watch told of what was before From
	Prev bool        // with each change, tell what was there before
	Only string      // "put" or "delete"; "" for both
	// Initial tells the present keys first, unless From is set. When the history does not reach back to From,
	// it tells them anew, and the watch goes on.
	Initial bool
}

const resyncHint = "read the keys, then watch from that read's revision + 1"

// ResyncHint says what to do when the history does not reach back to where a watch goes on.
func (w *Watch) ResyncHint() string {
	if w.Initial {
		return presentHint
	}
	return resyncHint
}

// WatchSink takes what a watch tells. An error ends the watch.
type WatchSink interface {
	// Present brings the present keys of a watch with Initial, part by part.
	Present(Present) error
	// Changes brings all changes of one or more revisions.
	Changes([]kv.Event) error
	// Progress says that everything up to a revision was told.
	Progress(kv.Revision) error
}

// Watcher is a watch that has begun. It takes frozen states of the store one after the
// other, and nobody waits for it. One that is too slow finds that the history is gone.
type Watcher struct {
	Watch
	Source Source
	reader *Reader
	group  *watchGroup
	caller Caller
	users  *kv.Users // with which the caller was found to have the right
	view   *kv.View
	begins bool // with the present keys
}

// OpenWatch begins a watch; it must be closed.
func (r *Reader) OpenWatch(ctx context.Context, read Read, w Watch) (*Watcher, error) {
	if err := r.Watches.Open(); err != nil {
		return nil, err
	}
	out := &Watcher{Watch: w, reader: r, group: r.groups.enter(), caller: read.Caller}
	if err := out.begin(ctx, read); err != nil {
		out.Close()
		return out, err
	}
	return out, nil
}

func (w *Watcher) begin(ctx context.Context, read Read) (err error) {
	if w.From != 0 {
		read.Consistency = Stale // where it begins does not depend on what is new
	}
	if w.view, w.Source, err = w.reader.state(ctx, read); err != nil {
		return err
	}
	if w.From != 0 && w.authorize(w.view) != nil {
		read.Consistency = Linearizable // the right may be newer than this state
		if w.view, w.Source, err = w.reader.state(ctx, read); err != nil {
			return err
		}
	}
	if err := w.authorize(w.view); err != nil {
		return err
	}
	if w.Told && w.From > w.view.Revision()+1 {
		// This learner may be behind the one that told of that revision. If no learner has
		// it, it was another cluster's, and the watch would wait for it in vain.
		read.Consistency = Linearizable
		if w.view, w.Source, err = w.reader.state(ctx, read); err != nil {
			return err
		}
		if now := w.view.Revision(); w.From > now+1 {
			return serve.NewError(kv.FailFuture, fmt.Sprintf("the store is at revision %d and has not reached %d", now,
				w.From-1), resyncHint)
		}
	}
	if w.From == 0 {
		w.From, w.begins = w.view.Revision()+1, w.Initial
	}
	if _, _, fail := w.view.Events(w.From, w.Span, 1, 1, false); fail != nil {
		if w.begins = w.Initial; !w.Initial {
			return historyError(w.view, fail)
		}
	}
	return nil
}

// authorize says why the caller may not see the span in a state.
func (w *Watcher) authorize(view *kv.View) error {
	if view.Users() == w.users {
		return nil
	}
	user, err := viewAs(view, w.caller)
	if err != nil {
		return err
	}
	if fail := user.May(kv.MayRead, w.Span); fail != nil {
		return FailureError(fail)
	}
	w.users = view.Users()
	return nil
}

// Close ends the watch.
func (w *Watcher) Close() {
	w.reader.groups.leave()
	w.reader.Watches.Close()
}

// Follow tells changes until ctx ends, the node stops or the sink fails. When the history does not reach
// back to From any more, the error has the code kv.FailCompacted; with Initial, only if it never does.
func (w *Watcher) Follow(ctx context.Context, to WatchSink) error {
	ctx, cancel := w.reader.WhileRunning(ctx)
	defer cancel()
	defer w.group.enter(w.Span)()
	for {
		if w.begins {
			revision, err := TellPresent(ctx, w.Span, w.readPresent, to.Present)
			if ctx.Err() != nil {
				return nil
			}
			if err != nil {
				return err
			}
			w.From, w.begins = revision+1, false
		}
		if err := w.tellChanges(ctx, to); !w.Initial || !IsCompacted(err) {
			return err
		}
		w.begins = true
	}
}

func (w *Watcher) tellChanges(ctx context.Context, to WatchSink) error {
	said := time.Now()
	if err := to.Progress(w.From - 1); err != nil {
		return err
	}
	for ctx.Err() == nil {
		change := w.group.change(w.Span)
		if later := w.group.view.Load(); w.view == nil || later != nil && later.Applied() > w.view.Applied() {
			w.view = later
		}
		if w.view != nil {
			if err := w.authorize(w.view); err != nil {
				return err
			}
		}
		behind := w.view != nil && w.view.Revision() >= w.From
		if behind {
			view := w.view
			w.view = nil // the sink may be slow, and the view holds what is forgotten meanwhile
			events, next, fail := view.Events(w.From, w.Span, eventsAtOnce, eventBytes, w.Prev)
			if fail != nil {
				return historyError(view, fail)
			}
			w.From, behind = next, next <= view.Revision()
			view = nil
			if events = only(events, w.Only); len(events) > 0 {
				said = time.Now()
				if err := to.Changes(events); err != nil {
					return err
				}
			}
		}
		if time.Since(said) >= ProgressEvery {
			said = time.Now()
			if err := to.Progress(w.From - 1); err != nil {
				return err
			}
		}
		if w.view = nil; !behind {
			w.From = w.group.await(ctx, change, w.From, time.Until(said.Add(ProgressEvery)))
		}
	}
	return nil
}

// only leaves out events of another type than "put" or "delete".
func only(events []kv.Event, kind string) (kept []kv.Event) {
	if kind == "" {
		return events
	}
	for _, e := range events {
		if (e.Type == kv.DeleteEvent) == (kind == "delete") {
			kept = append(kept, e)
		}
	}
	return kept
}
