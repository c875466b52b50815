package snapshot

import (
	"slices"

	"paxos/internal/base/failpoint"
	"paxos/paxos"
)

// These methods manage Keeper.kept, the complete snapshots on a learner's disk, newest first. A regular snapshot lets
// the acceptors truncate their log. An interim snapshot is saved only because time has passed, does not allow that, and
// has a marker file beside it.

// regular returns the regular snapshots, newest first.
func (k *Keeper) regular() []keptFile {
	return slices.DeleteFunc(slices.Clone(k.kept), func(w keptFile) bool { return w.interim })
}

// newest returns the slot of the newest complete snapshot, or 0.
func (k *Keeper) newest() paxos.Slot {
	if len(k.kept) == 0 {
		return 0
	}
	return k.kept[0].slot
}

// describeKept describes the complete snapshots. It leaves out a previous one that was not verified.
func (k *Keeper) describeKept() (s paxos.SnapshotSaved) {
	regular := k.regular()
	if len(regular) < len(k.kept) {
		s.Interim = k.newest()
	}
	if len(regular) > 0 {
		last := regular[0]
		if s.Slot, s.Digest, s.Incomparable = last.slot, last.digest, last.incomparable; last.root != nil {
			s.Digest = last.root.digest
		}
	}
	if len(regular) > 1 && !regular[1].unverified {
		s.Previous = regular[1].slot
	}
	return s
}

// prune removes all snapshots but the newest one and the newest two regular ones. It also removes a transfer that would
// not yield a newer snapshot.
func (k *Keeper) prune() error {
	if k.incoming != nil && k.incoming.slot <= k.newest() {
		if err := k.discardIncoming(); err != nil {
			return err
		}
	}
	var kept []keptFile
	var names, markers []string
	regular := 0
	for i, w := range k.kept {
		switch {
		case w.interim && i == 0:
			kept = append(kept, w)
		case w.interim:
			names, markers = append(names, w.name()), append(markers, interimMarkerName(w.slot))
		case regular < 2:
			kept, regular = append(kept, w), regular+1
		default:
			names = append(names, w.name())
		}
	}
	if k.kept = kept; len(names) > 0 {
		failpoint.Hit("snapshot-before-delete")
	}
	if err := k.remove(names); err != nil {
		return err
	}
	if err := k.remove(markers); err != nil {
		return err
	}
	return k.removeUnusedFiles()
}
