package store

import (
	"errors"
	"fmt"
	"time"

	"paxos/internal/node/serve"
	"paxos/kv"
	"paxos/paxos"
)

// ProgressEvery is how often a watch says how far it is while nothing changes.
const ProgressEvery = 5 * time.Second

// Watch is a request for the changes of a span. internal/store/flat serves it.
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

// CheckFrom returns why a watch cannot begin in a store with this history, or nil.
func (w *Watch) CheckFrom(compacted, revision kv.Revision) error {
	switch {
	case w.Told && w.From > revision+1: // another cluster told of that revision
		return serve.NewError(kv.FailFuture,
			fmt.Sprintf("the store is at revision %d and has not reached %d", revision, w.From-1), resyncHint)
	case w.From != 0 && w.From < compacted:
		return &serve.Error{Code: kv.FailCompacted, Hint: hints[kv.FailCompacted], Extra: compacted,
			Detail: fmt.Sprintf("what was before revision %d is compacted; %d is asked for", compacted, w.From)}
	}
	return nil
}

// WatchSink takes what a watch tells. An error ends the watch.
type WatchSink interface {
	// Present brings the present keys of a watch with Initial, part by part.
	Present(Present) error
	// Changes brings all changes of one or more revisions.
	Changes([]kv.Event) error
	// Progress says that everything up to a revision was told, and which learner serves the watch.
	Progress(kv.Revision, paxos.NodeID) error
}

// PartSink is a WatchSink that can also take a revision that is too large for memory.
type PartSink interface {
	// Part brings some changes of one revision, perhaps none. No other method is called until the last part. If the
	// watch ends before that, its reader must not take the parts for the whole revision.
	Part(events []kv.Event, last bool) error
}

// CutOffAfter returns how long watches and waits go on while no learner is known to keep up with a quorum: 3.75 s with
// the default settings. That is enough for an election, or to move to another learner.
func (n *Node) CutOffAfter() time.Duration {
	return max(1500*time.Millisecond, n.Settings.RequestTimeout, 2*n.Settings.Election) * 5 / 2
}

// BehindAfter replaces CutOffAfter for a learner that reaches a quorum, lacks a slot and gets no new revision: 2.5 s
// with the default settings. Only an election has to fit in. It is shorter because that state may begin 2 s after a
// cut, when a link that still delivers in one direction times out.
func (n *Node) BehindAfter() time.Duration { return max(n.CutOffAfter()*2/3, 5*n.Settings.Election) }

// ProbeKey is the key that a probe reads. It need not exist, and the probe need not be allowed to read it: on a stream,
// a learner asks the acceptors before it checks rights.
const ProbeKey = "~"

// cutOff marks a CutOffError.
type cutOff struct{}

// CutOffError returns the error that ends watches and waits after CutOffAfter.
func (n *Node) CutOffError() *serve.Error {
	return &serve.Error{
		Code:   serve.NoLearner,
		Detail: fmt.Sprintf("%s may be cut off: it finds no learner that keeps up with a quorum", n.Settings.ID),
		Hint:   "continue at another node; paxosctl explain shows what is wrong",
		Extra:  cutOff{},
	}
}

// IsCutOff reports whether err is a CutOffError of this node.
func IsCutOff(err error) bool {
	e, ok := errors.AsType[*serve.Error](err)
	return ok && e.Extra == cutOff{}
}
