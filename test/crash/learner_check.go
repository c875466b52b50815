package crash

import (
	"crypto/sha256"
	"fmt"
	"path"
	"slices"
	"strings"

	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal/memfs"
	"paxos/internal/node"
	"paxos/paxos"
)

// This file checks what a learner has recovered from its disk after a crash, against the saves that learnerDriver has
// made. A store is the id of a disk.

// checkRecovery compares the recovered state with the expected one, and expects the recovered state from then on.
func (l *learnerDriver) checkRecovery(disk *node.LearnerDisk, found snapshot.Found) error {
	if err := l.starts.check(disk.Starts()); err != nil {
		return err
	}
	if !slices.Contains(l.stores, disk.Store()) {
		return violationf("the store is %v, and was %v", disk.Store(), l.stores)
	}
	l.stores = []paxos.StoreID{disk.Store()}
	switch disk.Cluster() {
	case l.cluster:
		if !l.maybeInCluster {
			return violationf("the disk belongs to cluster %v, which nobody adopted", disk.Cluster())
		}
		l.inCluster = true
	case paxos.ClusterID{}:
		if l.inCluster {
			return violationf("the disk has forgotten its cluster")
		}
		l.maybeInCluster = false
	default:
		return violationf("the disk belongs to cluster %v, want %v", disk.Cluster(), l.cluster)
	}
	if len(found.Damaged) > 1 || len(found.Damaged) == 1 &&
		(len(l.corrupted) == 0 || !strings.Contains(found.Damaged[0], l.corrupted[len(l.corrupted)-1])) {
		return violationf("the learner reports the damaged snapshots %q, want at most the last one that the test "+
			"corrupted (of %q): a crash must damage none", found.Damaged, l.corrupted)
	}
	if l.saving != nil && found.Kept.Slot == l.saving.slot() {
		l.addSaved(*l.saving)
	}
	l.saving = nil
	if err := l.checkSnapshots(found); err != nil {
		return err
	}
	return l.checkNoStrayFiles()
}

// checkSnapshots checks that the newest snapshots are the expected ones, and are complete. If the expected digest is
// not known, it is computed from the file: the SHA-256 of all bytes before the trailer, which has 48 bytes.
func (l *learnerDriver) checkSnapshots(found snapshot.Found) error {
	var want paxos.SnapshotSaved
	if len(l.saved) > 0 {
		want.Slot, want.Digest = l.saved[0].slot(), l.saved[0].digest
	}
	if len(l.saved) > 1 {
		want.Previous = l.saved[1].slot()
	}
	if want.Slot != 0 && want.Digest == (paxos.Digest{}) {
		content, err := l.mem.Content(path.Join(dataDir, snapshotName(want.Slot)))
		if err != nil || len(content) < 48 {
			return violationf("the snapshot of slot %d: %v", want.Slot, err)
		}
		want.Digest = sha256.Sum256(content[:len(content)-48])
		l.saved[0].digest = want.Digest
	}
	if found.Kept != want {
		return violationf("the snapshots found are %+v, and should be %+v", found.Kept, want)
	}
	if want.Slot == 0 {
		if found.State != nil {
			return violationf("there is a state, and nobody saved one")
		}
		return nil
	}
	if !sameToyState(found.State, l.saved[0].state) {
		return violationf("the state of slot %d is not what was saved", want.Slot)
	}
	return nil
}

func snapshotName(slot paxos.Slot) string { return fmt.Sprintf("%016x.snapshot", uint64(slot)) }

// checkNoStrayFiles checks that the disk has only the two newest snapshots and the one in progress.
func (l *learnerDriver) checkNoStrayFiles() error {
	var want []string
	for _, i := range l.saved {
		want = append(want, snapshotName(i.slot()))
	}
	slices.Sort(want)
	if have := filesWithSuffix(l.mem, ".snapshot"); !slices.Equal(have, want) {
		return violationf("the snapshots there are %v, and should be %v", have, want)
	}
	if temps := filesWithSuffix(l.mem, ".tmp"); len(temps) > 0 {
		return violationf("the temporary files %v remain after the recovery from a crash", temps)
	}
	if incoming := filesWithSuffix(l.mem, ".incoming"); len(incoming) > 1 || len(incoming) == 1 && l.incoming == nil {
		return violationf("the disk has the partly received snapshots %v, want at most one, and only during a "+
			"transfer (the transfer is %v)", incoming, l.incoming)
	}
	return nil
}

// checkDamaged checks a damaged disk. The learner must recover the same state, refuse the disk and name a file, or
// report a damaged snapshot and use the previous one. A removed snapshot may go unnoticed, because the log reaches back
// to the previous one. A damaged transfer must still end with the whole state.
func (l *learnerDriver) checkDamaged(mem *memfs.Disk, dmg damage) (verdict, error) {
	disk, found, err := node.OpenLearnerDisk(mem, dataDir, l.options(1))
	if err != nil {
		if !slices.ContainsFunc(dmg.files, func(f string) bool { return strings.Contains(err.Error(), path.Base(f)) }) {
			return "", violationf("the files %v were damaged, but the error names none of them: %v", dmg.files, err)
		}
		return refusedDisk, nil
	}
	if disk.Starts() != l.starts.reported+1 || disk.Store() != l.stores[0] ||
		l.inCluster != (disk.Cluster() == l.cluster) {
		return "", violationf("the damage has changed the disk's identity or count of starts: it reports start %d "+
			"of store %v in cluster %v", disk.Starts(), disk.Store(), disk.Cluster())
	}
	l.starts.reported++
	l.mem, l.disk = mem, disk
	verdict := sameState
	for _, file := range dmg.files {
		reported := slices.ContainsFunc(found.Damaged,
			func(s string) bool { return strings.Contains(s, path.Base(file)) })
		if reported || dmg.missing && strings.HasSuffix(file, ".snapshot") {
			verdict = refusedFile
			l.saved = slices.DeleteFunc(slices.Clone(l.saved),
				func(i savedSnapshot) bool { return snapshotName(i.slot()) == path.Base(file) })
		}
	}
	if err := l.checkSnapshots(found); err != nil {
		return "", err
	}
	if l.incoming == nil {
		return verdict, nil
	}
	l.incoming.next = -1
	return verdict, l.finishTransfer()
}

// finishTransfer completes the transfer of a snapshot from another learner, whose stored part may be damaged. The
// keeper, which stores snapshots, must report and discard a damaged transfer, which is then requested again.
func (l *learnerDriver) finishTransfer() error {
	whole := l.incoming.full
	next, size := 0, len(whole.Bytes)
	for tries := 0; tries < 10; tries++ {
		part := whole
		part.Offset, part.Bytes = paxos.Number(next), whole.Bytes[next:]
		answers, err := l.disk.Keeper.Do(paxos.WritePart{From: "l2", Part: part})
		if err != nil || len(answers) == 0 {
			return violationf("writing a part of the snapshot returned the answers %v and the error %v", answers, err)
		}
		written := answers[len(answers)-1].(paxos.PartWritten)
		switch {
		case written.State != nil:
			if !sameToyState(written.State, l.incoming.snapshot.state) {
				return violationf("the transfer ended with another state")
			}
			return nil
		case int(written.Next) >= size:
			return violationf("the keeper asks for byte %d of %d", written.Next, size)
		}
		next = int(written.Next)
	}
	return violationf("the transfer does not end")
}
