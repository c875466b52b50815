package kv

import (
	"slices"

	"paxos/internal/base/codec"
	"paxos/paxos"
)

// Skip is a command that makes the store's revision jump above Above, the revision of another store from which the keys
// of Spans are about to be imported. Programs that move over from that store resume their watches with its revisions.
// So a watch that overlaps Spans, and begins before the new revision, fails with FailCompacted. No history is
// discarded, and other watches go on.
//
// Only Root may skip. It needs the cluster version paxos.UndoVersion.
type Skip struct {
	Above Revision
	Spans []Span
}

// The bounds of a Skip.
const (
	MaxSkipSpans = 64
	// MaxSkipAbove leaves room for etcd's clients, whose revisions are signed.
	MaxSkipAbove Revision = 1 << 62
	// maxSkipBytes bounds the gaps of a state, which are part of a snapshot's header.
	maxSkipBytes = 16 << 10
)

// gap records a Skip: the revisions above from, up to and including to, have no changes. The revisions strictly between
// from and to are skipped: the store never had them. All other revisions are called used.
type gap struct {
	from, to Revision
	spans    []Span
}

// gaps are in the order of their revisions. Views share the list, so it is never altered.
type gaps []gap

func (m *Machine) skip(c Skip) *Failure {
	if m.Version() < paxos.UndoVersion {
		return failure(FailVersion, "raising the revision needs cluster version %d", paxos.UndoVersion)
	}
	// A watch that is up to date, in either store, resumes at the next revision, which must be in the gap too.
	next := append(slices.Clip(m.gaps), gap{m.revision, max(m.revision, c.Above) + 2, c.Spans})
	if len(next.append(nil)) > maxSkipBytes {
		return failure(FailTooLarge, "the history has too many imports, or their prefixes are too long; compact it")
	}
	m.gaps, m.revision = next, next[len(next)-1].to
	return nil
}

// WatchableFrom returns the first revision from which a span can be watched.
func (s *store) WatchableFrom(span Span) Revision {
	for _, g := range slices.Backward(s.gaps) {
		if slices.ContainsFunc(g.spans, span.overlaps) {
			return max(s.compacted, g.to)
		}
	}
	return s.compacted
}

func (s Span) overlaps(other Span) bool { return s.has(other.Key) || other.has(s.Key) }

// isSkippedRevision reports whether a read asks for a skipped revision, which only the source of an import can have
// issued.
func (list gaps) isSkippedRevision(r *Range) bool {
	return slices.ContainsFunc(list, func(g gap) bool {
		return g.from < r.Revision && r.Revision < g.to && slices.ContainsFunc(g.spans, r.Span.overlaps)
	})
}

// end returns the revision at which the last gap ends, or 0.
func (list gaps) end() Revision {
	if len(list) == 0 {
		return 0
	}
	return list[len(list)-1].to
}

// countUsed counts the used revisions above first and up to last. So a gap counts as one revision.
func (list gaps) countUsed(first, last Revision) uint64 {
	n := last - first
	for _, g := range list {
		if g.to > first {
			n -= g.to - max(g.from, first) - 1
		}
	}
	return uint64(n)
}

// goBack returns the revision that lies n used revisions before last. At least n revisions must have been used.
func (list gaps) goBack(last Revision, n uint64) Revision {
	for _, g := range slices.Backward(list) {
		after := uint64(last - g.to)
		if n <= after {
			break
		}
		last, n = g.from, n-after-1
	}
	return last - Revision(n)
}

// revisionBefore returns the revision that lies n used revisions before the present one, or the oldest revision that
// can be read if the history is shorter. Every compaction that keeps a number of revisions counts them here.
func (s *store) revisionBefore(n uint64) Revision {
	revision := s.gaps.goBack(s.revision, min(n, s.keptRevisions()))
	return max(revision, s.compacted) // a compaction may have named a skipped revision
}

// next returns the first used revision above r.
func (list gaps) next(r Revision) Revision {
	for _, g := range list {
		if g.from <= r && r < g.to {
			return g.to
		}
	}
	return r + 1
}

// dropCompactedGaps forgets the gaps that compaction has passed.
func (s *store) dropCompactedGaps() {
	for len(s.gaps) > 0 && s.gaps[0].to <= s.compacted {
		s.gaps = s.gaps[1:]
	}
}

func (list gaps) append(b []byte) []byte {
	return codec.PutList(b, list, func(b []byte, g gap) []byte {
		return codec.PutList(codec.PutUint(codec.PutUint(b, g.from), g.to), g.spans, putSpan)
	})
}

// readGaps is the inverse of gaps.append. A snapshot's header leaves an empty list out, unless more follows.
func (v *View) readGaps(r *codec.Reader) {
	if r.Len() == 0 || v.Version() < paxos.UndoVersion {
		return
	}
	last := Revision(0)
	v.gaps = codec.ReadList(r, 3, "gaps", func(r *codec.Reader) gap {
		g := gap{Revision(r.Uint("revision")), Revision(r.Uint("revision")), codec.ReadList(r, 2, "spans", readSpan)}
		if g.from < last || g.to <= g.from || g.to > v.revision {
			r.Fail("gaps are not in order")
		}
		last = g.to
		return g
	})
	if len(v.gaps) == 0 && r.Len() == 0 {
		r.Fail("an empty list of gaps")
	}
}

func (l Limits) checkSkip(c Skip) error {
	if c.Above > MaxSkipAbove || len(c.Spans) == 0 || len(c.Spans) > MaxSkipSpans {
		return Oversize("the revision must be at most %d, with 1 to %d prefixes", MaxSkipAbove, MaxSkipSpans)
	}
	for _, span := range c.Spans {
		if err := l.checkSpan(span); err != nil {
			return err
		}
	}
	return nil
}
