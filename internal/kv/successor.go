package kv

import (
	"math"

	"paxos/internal/rsm"
)

// SuccessorJump is how far a new cluster's slots, revisions and lease ids jump if the clock cannot be used. It is four
// months at 100,000 writes a second.
const SuccessorJump = rsm.SkipMargin

// A new cluster takes its first revision from a clock, so that it exceeds every revision that a lost cluster has
// issued, even if that cluster was restored from the same state. There are two clocks. "Short" revisions count 100,000
// a second from 2025 on, and have at most 14 digits until 2056. "Long" revisions are the Unix time in microseconds.
const (
	// FirstLongRevision is the first revision with 15 digits. Lua, for example, prints only 14 digits of a number.
	FirstLongRevision Revision = 1e14

	clockOrigin = 1_735_689_600_000_000 // 2025, as a Unix time in microseconds
	clockUnit   = 10                    // microseconds
)

// Successor returns the first state of a new cluster that continues from this one (docs/design/protocol.md,
// Initialisation). now is the Unix time in microseconds. All keys stay as they are, with their revisions. The members
// do not: the new cluster has its own.
//
// Slots, revisions and the lease ids that the store assigns jump ahead, and the history is compacted. So watches from
// the lost cluster fail with FailCompacted, fencing tokens of locks keep growing, and no lease id is reused. Short
// revisions stay short, and long ones stay long.
func (v *View) Successor(now uint64) *View {
	if v.revision >= FirstLongRevision {
		return v.LongSuccessor(now)
	}
	if clock := Revision((max(now, clockOrigin) - clockOrigin) / clockUnit); clock > v.revision {
		return v.successorAt(clock, now)
	}
	// The state is ahead of the clock. The milliseconds put a later successor of this state above an earlier one.
	return v.successorAt(v.revision+SuccessorJump+Revision(now/1000), now)
}

// LongSuccessor is like Successor, but always has long revisions. Use it if a lost cluster had them.
func (v *View) LongSuccessor(now uint64) *View {
	return v.successorAt(rsm.SkipTo(v.revision, now), now)
}

// successorAt returns a copy of v for a new cluster, at the given revision and without history.
func (v *View) successorAt(revision Revision, now uint64) *View {
	next := v.thaw()
	next.log.BeginNewCluster(now)
	next.revision, next.compacted = revision, revision
	next.lastLease = rsm.SkipTo(next.lastLease, now)
	next.learnerLimits = learnerLimits{}
	next.sweep(math.MaxInt)
	return next.freeze()
}

// IsOfLostCluster reports whether r is a long revision, although the store was restored with short revisions. compacted
// is the store's compacted revision. Such an r belongs to the store's past, not to its future.
func (r Revision) IsOfLostCluster(compacted Revision) bool {
	return r >= clockOrigin && r < 2*clockOrigin && compacted >= SuccessorJump && compacted < FirstLongRevision
}
