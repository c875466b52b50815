//go:build full

package crash

import (
	"testing"

	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
)

// nearlyCompleteTransfer returns a sequence of steps in which a learner stores 240 bytes of another learner's snapshot,
// restarts, and is then offered the whole snapshot from offset 0. It stores none of that offer: the keeper, which
// stores snapshots, asks to continue from the bytes that it already has.
//
// The step "part" sends n bytes of the snapshot, and "rest" all remaining parts.
func nearlyCompleteTransfer() lifecycle {
	return lifecycle{
		driver: &learnerDriver{cluster: clusterOf(1), lastStore: 1 << 10,
			sizes: snapshot.Sizes{Chunk: 600, Sync: 1500}},
		steps:         []step{{"part", []int{500}, 240}, {"restart", nil, 0}, {"part", nil, 1 << 20}},
		afterRecovery: []step{{"save", []int{200}, 0}, {"rest", nil, 700}},
	}
}

func TestSnapshotSavedDuringATransferIsCheckedSeparately(t *testing.T) {
	l := nearlyCompleteTransfer()
	l.steps = append(l.steps, step{"save", []int{300}, 1}, step{"restart", nil, 0}, step{"rest", nil, 700})
	e := &explorer{kind: "learner", seed: 1, bounds: smallBounds}
	e.bounds.recrashEvery, e.bounds.killEvery = 1, 1
	if sums, failed := exploreLifecycle(e, l); failed != nil || sums[statesKey+": snapshot"] == 0 ||
		sums[statesKey+": transfer"] == 0 {
		t.Errorf("failure = %v, counts = %v; want no failure, and crashes in both a save and a transfer", failed, sums)
	}
}

// The test completes the transfer without the driver's knowledge. The driver's check at the restart must then reject
// the unexpected snapshot.
func TestUnfinishedTransferIsNotASnapshot(t *testing.T) {
	l := nearlyCompleteTransfer()
	disk := memfs.NewWith(dataDir)
	o := l.driver.(*learnerDriver)
	if err := o.open(disk, disk); err != nil {
		t.Fatal(err)
	}
	for _, s := range l.steps {
		if err := o.do(s); err != nil {
			t.Fatal(err)
		}
	}
	if o.incoming.next <= 0 {
		t.Fatalf("the keeper asks for byte %d", o.incoming.next)
	}
	part := o.incoming.full
	part.Offset, part.Bytes = paxos.Number(o.incoming.next), part.Bytes[o.incoming.next:]
	if answers, err := o.disk.Keeper.Do(paxos.WritePart{From: "l2", Part: part}); err != nil || len(answers) != 2 {
		t.Fatal(answers, err)
	}
	if err := o.do(step{kind: "restart"}); err == nil {
		t.Error("the check accepts a snapshot whose transfer the driver never completed")
	}
}
