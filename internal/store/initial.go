package store

import (
	"context"
	"errors"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
)

// A watch can begin with its initial state: all keys of its span, as they are at one revision. The state is sent in
// parts, and the changes after that revision follow. The HTTP API and package client call these parts "present".

// InitialPartKind says where an InitialPart stands in the initial state.
type InitialPartKind string

// The kinds of parts, in the order in which they are sent.
const (
	InitialBegin InitialPartKind = "begin" // the receiver must discard all that the watch has sent before
	InitialKeys  InitialPartKind = "keys"  // some of the keys; may occur any number of times
	InitialEnd   InitialPartKind = "end"   // all keys were sent; later changes follow
)

// InitialPart is one message of a watch's initial state.
type InitialPart struct {
	Kind     InitialPartKind
	Revision kv.Revision   // the revision at which all keys of the state are read
	Keys     []kv.KeyValue // set only if Kind is InitialKeys
}

// initialHint is the hint for a watch whose revision is always compacted before all initial keys are sent.
const initialHint = "watch fewer keys, read faster, or keep more history (--history-revisions, --history-bytes)"

const (
	// initialPageKeys is how many keys are read at a time.
	initialPageKeys = 256
	// initialAttempts is how many times sendInitialState starts before it gives up.
	initialAttempts = 3
)

// sendInitialState reads the current keys of a span, passes them to send in parts, and returns their revision. It
// starts over if that revision is compacted meanwhile. The function read returns one page of keys. The request for the
// first page has no Revision, and later requests have the revision of the first page.
func sendInitialState(ctx context.Context, span kv.Span, read func(context.Context, kv.Range) (kv.RangeResult, error),
	send func(InitialPart) error) (revision kv.Revision, err error) {
	for attempt := 1; ; attempt++ {
		revision, err = sendInitialStateOnce(ctx, span, read, send)
		if attempt == initialAttempts || !IsCompacted(err) {
			return revision, err
		}
	}
}

func sendInitialStateOnce(ctx context.Context, span kv.Span,
	read func(context.Context, kv.Range) (kv.RangeResult, error),
	send func(InitialPart) error) (kv.Revision, error) {
	request := kv.Range{Span: span, Limit: initialPageKeys, NoCount: true}
	for {
		page, err := read(ctx, request)
		if err != nil {
			return 0, err
		}
		if request.Revision == 0 {
			request.Revision = page.Revision
			err = send(InitialPart{Kind: InitialBegin, Revision: request.Revision})
		}
		if n := len(page.KVs); err == nil && n > 0 {
			request.Key = KeyAfter(page.KVs[n-1].Key)
			err = send(InitialPart{Kind: InitialKeys, Revision: request.Revision, Keys: page.KVs})
		}
		if err == nil && !page.More {
			return request.Revision, send(InitialPart{Kind: InitialEnd, Revision: request.Revision})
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

// keyOverhead estimates the memory overhead of one kv.KeyValue in bytes, not counting the bytes of its key and value.
const keyOverhead = 96

// KeysBytes estimates the bytes of memory that list holds. A value counts even if it shares its memory with the store,
// because a slow reader keeps the value alive after the store has deleted it.
func KeysBytes(list []kv.KeyValue) (n int64) {
	for i := range list {
		n += int64(keyOverhead + len(list[i].Key) + len(list[i].Value))
	}
	return n
}
