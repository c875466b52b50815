package kv

import (
	"math"

	"paxos/internal/base/trees"
	"paxos/internal/rsm"
	"paxos/paxos"
)

// History says how much history to keep. A field of 0 sets no bound. Revisions is a number of revisions, and may be
// exceeded by an eighth. Bytes is about what compaction could free, in memory and on disk.
type History struct {
	Revisions uint64
	Bytes     int
	// Recent, unless it is 0, is a revision that is kept despite these bounds, as long as the history has at most Room
	// bytes.
	Recent Revision
	Room   int
}

// These bound the history. They are shares of a limit on the state, in percent.
const (
	maxHistoryPercent = 50
	minHistoryPercent = 2
	fillPercent       = 90 // history may fill the state up to this share
)

// HistoryWithin returns how many bytes of limit the history may take, if other data takes others bytes.
func HistoryWithin(limit, others int) int {
	percent := limit / 100
	if percent == 0 {
		return math.MaxInt / 2 // no bound; MaxInt would overflow as a float64
	}
	return min(maxHistoryPercent*percent, max(fillPercent*percent-others, minHistoryPercent*percent))
}

// Chores returns the bodies of the maintenance commands that are due, which learners propose without a session. They
// expire leases and old passwords, close sessions that were unused for 24 h, and compact the history. now is an
// estimate of the log's time, not below Time(). The commands are idempotent, so several learners may propose them. The
// call is cheap when nothing is due.
func (m *Machine) Chores(now paxos.LogTime, keep History) [][]byte {
	var bodies [][]byte
	if revision := m.compactable(keep); revision > m.compacted {
		bodies = append(bodies, Encode(Compact{Revision: revision, Automatic: true}))
	} else if m.Version() >= paxos.LimitVersion && m.needsSweep() {
		bodies = append(bodies, Encode(Compact{Automatic: true})) // an idle cluster needs this slot to free its history
	}
	trees.Of(m.leaseTable.due).Scan(func(l *lease) bool {
		if l.due > now || len(bodies) == rsm.MaxChores {
			return false
		}
		bodies = append(bodies, Encode(Expire{l.id, l.renewal, l.due}))
		return true
	})
	return m.log.AppendChores(m.users.appendChores(bodies, now), now)
}

// compactable returns the revision to compact to, or 0 if there is no need. It ignores keep.Bytes while the changes of
// an earlier compaction are still being removed (needsSweep).
func (m *Machine) compactable(keep History) (revision Revision) {
	kept := m.keptRevisions()
	// The extra eighth keeps each write from causing a compaction.
	if keep.Revisions > 0 && kept > keep.Revisions+keep.Revisions/8 {
		revision = m.revisionBefore(keep.Revisions)
	}
	if size := m.HistoryBytes(); keep.Bytes > 0 && size > keep.Bytes && !m.needsSweep() {
		// The sizes of single revisions are unknown. If all are equal, the revisions that are kept take at most
		// keep.Bytes; if not, the next compaction continues. While writes are refused, speed matters more than a long
		// history.
		divisor := uint64(2 * (size / keep.Bytes))
		if m.full {
			divisor *= 8
		}
		revision = max(revision, m.revisionBefore(kept/divisor))
	}
	// Without room, the history before keep.Recent goes first. That may be enough.
	if keep.Recent != 0 && (m.HistoryBytes() <= keep.Room || m.compacted < keep.Recent || m.needsSweep()) {
		return min(revision, keep.Recent)
	}
	return revision
}
