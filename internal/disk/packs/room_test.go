package packs_test

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// A test learner is a state machine with packs on a simulated disk. Its shelf manages the packs, and checkState
// compares its state with a replay of its log. kv.MoveValues makes the state keep its values in packs. Packs have twins
// only in a cluster of fewer than three learners.

// newFilledMember returns a learner with 400 keys in packs, in a cluster with the given learners.
func newFilledMember(t *testing.T, learners ...paxos.NodeID) *testLearner {
	l := newLearner(t, 1)
	l.apply(paxos.Configure{Set: learnerSet(learners...)})
	l.apply(kv.MoveValues{})
	for key := range 400 {
		l.put(key)
	}
	l.save()
	return l
}

// Old values in packs may fill at most half of the disk, so that another learner's packs still fit.
func TestGarbageLeavesRoomForATransfer(t *testing.T) {
	l, rng := newFilledMember(t, "l1", "l2", "l3"), rand.New(rand.NewPCG(1, 1))
	l.diskSize = 3 * l.shelf.DiskBytes()
	for range 200 {
		for range 7 {
			l.put(rng.IntN(400))
		}
		l.apply(kv.Compact{Revision: l.Revision()})
		if l.save(); l.shelf.DiskBytes() > l.diskSize/2 {
			t.Fatalf("packs take %d of %d bytes, want at most half", l.shelf.DiskBytes(), l.diskSize)
		}
	}
	l.checkState()
}

func TestTwinsAreNotWrittenWithoutRoom(t *testing.T) {
	l := newFilledMember(t, "l1", "l2", "l3")
	l.diskSize = l.disk.Used() * 3 / 2
	l.apply(paxos.Configure{Base: l.Members().Configuration.At, Set: learnerSet("l1", "l2")})
	if saved := l.save(); !saved.NoRoom || len(l.files(".twin")) > 0 {
		t.Errorf("save = %+v with %d twins, want NoRoom and no twin", saved, len(l.files(".twin")))
	}
}

func TestScanRemovesNeedlessTwins(t *testing.T) {
	l := newFilledLearner(t, 100)
	l.apply(paxos.Configure{Set: learnerSet("l1", "l2", "l3")})
	l.save()
	l.flipBit(l.files(".pack")[0], 0)
	for range l.files(".pack") {
		testutil.Must(t, l.shelf.Scan(func(int64) error { return nil }))
	}
	if twins := l.files(".twin"); len(twins) != 1 {
		t.Errorf("only the damaged pack needs its twin, but there are %v", twins)
	}
	l.checkState()
}

func TestStateDoesNotDependOnWhenSavesAreDue(t *testing.T) {
	l, eager := newFilledLearner(t, 50), kv.New(kv.Options{SnapshotBytes: 1000, SnapshotSlots: 7})
	for _, entry := range l.log {
		_, err := eager.Apply(entry)
		testutil.Must(t, err)
	}
	if !bytes.Equal(encode(eager.View()), encode(l.View())) {
		t.Error("the state depends on the snapshot settings, so learners' digests would differ")
	}
}

// The state may at most double between two snapshots, and all snapshots together may take at most 7 times its size.
func TestSnapshotsKeepPaceWithAGrowingState(t *testing.T) {
	l, small := newLearner(t, 1), kv.New(kv.Options{SnapshotBytes: 1000})
	for key := range 4000 {
		l.put(key)
	}
	saved, written := 0, 0
	for _, entry := range l.log {
		_, err := small.Apply(entry)
		testutil.Must(t, err)
		if size := small.Sizes().StoredBytes; small.SnapshotDue() {
			saved, written = size, written+size
		} else if size > 10_000 && (size > 2*saved || written > 7*size) {
			t.Fatalf("the state has %d bytes, its last snapshot %d, and all snapshots %d", size, saved, written)
		}
	}
}
