package store

import (
	"context"
	"errors"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
)

// PresentPart is the kind of a Present.
type PresentPart string

// The parts, in their order.
const (
	PresentBegin PresentPart = "begin" // replaces all that the watch has sent before
	PresentKeys  PresentPart = "keys"  // some of the keys; may occur any number of times
	PresentEnd   PresentPart = "end"   // all keys were sent; later changes follow
)

// Present is a part of the keys of a span, all as they are at one revision.
type Present struct {
	Part     PresentPart
	Revision kv.Revision
	Keys     []kv.KeyValue // of PresentKeys
}

// presentHint is the hint for a watch whose revision is always compacted before all present keys are sent.
const presentHint = "watch fewer keys, read faster, or keep more history (--history-revisions, --history-bytes)"

const (
	// presentAtOnce is how many keys are read at a time.
	presentAtOnce = 256
	// presentTries is how often TellPresent starts before it gives up.
	presentTries = 3
)

// TellPresent passes the present keys of a span to tell, and returns their revision. It starts over if that revision is
// compacted meanwhile. read returns one page; the range of the first page has no Revision.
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

// IsCompacted reports whether err says that the requested revision is compacted.
func IsCompacted(err error) bool {
	var e *serve.Error
	return errors.As(err, &e) && e.Code == kv.FailCompacted
}

// KeyRoom is about what a key of an answer takes in memory besides its name and value.
const KeyRoom = 96

// KeysBytes returns the memory that keys take. Values count even while the state shares them, because a slow reader
// keeps them after they are deleted.
func KeysBytes(list []kv.KeyValue) (n int64) {
	for i := range list {
		n += int64(KeyRoom + len(list[i].Key) + len(list[i].Value))
	}
	return n
}
