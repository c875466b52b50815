package store

import (
	"context"
	"errors"

	"paxos/internal/node/serve"
	"paxos/kv"
)

// PresentPart tells apart what a watch tells of the present keys.
type PresentPart string

// The parts, in their order.
const (
	PresentBegin PresentPart = "begin" // whatever was told before is out of date
	PresentKeys  PresentPart = "keys"  // some of the keys; there may be any number of these parts
	PresentEnd   PresentPart = "end"   // these were all; what changes after the revision follows
)

// Present is a part of the keys of a span, all as they are at one revision.
type Present struct {
	Part     PresentPart
	Revision kv.Revision
	Keys     []kv.KeyValue // of PresentKeys
}

// presentHint is for a history that is always compacted before all present keys are told.
const presentHint = "watch fewer keys, read faster, or keep more history (--history-revisions, --history-bytes)"

const (
	// presentAtOnce is how many keys are read at a time, eventBytes about how much.
	presentAtOnce = 256
	// presentTries is how often in a row the present keys are begun and not told to their end.
	presentTries = 3
)

// TellPresent tells the present keys of a span, and gives their revision. If that is compacted before all are
// told, it begins anew. Read reads a page of them: if it gives fewer keys than there are, More is set.
func TellPresent(ctx context.Context, span kv.Span, read func(context.Context, kv.Range) (kv.RangeResult, error),
	tell func(Present) error) (revision kv.Revision, err error) {
	for try := 1; ; try++ {
		revision, err = tellPresent(ctx, span, read, tell)
		if try == presentTries || !IsCompacted(err) {
			return revision, err
		}
	}
}

func tellPresent(ctx context.Context, span kv.Span, read func(context.Context, kv.Range) (kv.RangeResult, error),
	tell func(Present) error) (kv.Revision, error) {
	ask := kv.Range{Span: span, Limit: presentAtOnce, NoCount: true}
	for {
		page, err := read(ctx, ask)
		if err != nil {
			return 0, err
		}
		if ask.Revision == 0 {
			ask.Revision = page.Revision
			err = tell(Present{Part: PresentBegin, Revision: ask.Revision})
		}
		if n := len(page.KVs); err == nil && n > 0 {
			ask.Key = page.KVs[n-1].Key + "\x00"
			err = tell(Present{Part: PresentKeys, Revision: ask.Revision, Keys: page.KVs})
		}
		if err == nil && !page.More {
			return ask.Revision, tell(Present{Part: PresentEnd, Revision: ask.Revision})
		}
		if err != nil {
			return 0, err
		}
	}
}

// IsCompacted reports whether an error says that the history does not reach back so far.
func IsCompacted(err error) bool {
	var e *serve.Error
	return errors.As(err, &e) && e.Code == kv.FailCompacted
}

// readPresent reads a page from the newest state. It keeps no state for the next page: a slow reader would hold
// what is forgotten meanwhile.
func (w *Watcher) readPresent(ctx context.Context, ask kv.Range) (kv.RangeResult, error) {
	if err := ctx.Err(); err != nil {
		return kv.RangeResult{}, err
	}
	now := w.view
	w.view = nil
	if now == nil {
		now = w.group.view.Load()
	}
	var view kv.UserView
	var err error
	if now == nil || now.Revision() < max(ask.Revision, w.From-1) {
		view, err = w.reader.Applied(ctx, w.caller)
	} else {
		view, err = viewAs(now, w.caller)
	}
	if err != nil {
		return kv.RangeResult{}, err
	}
	page, fail := view.Range(ask)
	if fail != nil {
		return page, StateError(view, fail)
	}
	size := 0
	for i := range page.KVs {
		if size += len(page.KVs[i].Key) + len(page.KVs[i].Value); size > eventBytes && i > 0 {
			page.KVs, page.More = append([]kv.KeyValue(nil), page.KVs[:i]...), true
			break
		}
	}
	return page, nil
}
