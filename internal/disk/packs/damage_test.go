package packs_test

import (
	"bytes"
	"errors"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"

	"paxos/internal/disk/wal/memfs"
	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// A testLearner is a state machine with packs on a simulated disk. newFilledLearner returns one with saved keys, and
// start restarts it, after which opened says what it found. checkState compares its state with a replay of its log. Its
// shelf manages the packs. A root is the snapshot file that lists them. A pack ends with heads: the keys and the hashes
// of the values.

// corruptions lists ways to damage a pack's file.
var corruptions = map[string]func(l *testLearner, name string){
	"a flipped value": func(l *testLearner, name string) { l.flipBit(name, 5) },
	"a flipped head":  func(l *testLearner, name string) { l.flipBit(name, -1) },
	"a lost file": func(l *testLearner, name string) {
		testutil.Must(l.t, l.disk.Remove(name), l.disk.SyncDir(dataDir))
	},
	"an empty file": func(l *testLearner, name string) { testutil.Must(l.t, l.disk.Put(name, nil)) },
}

func TestScanFindsDamageAndATwinRepairsIt(t *testing.T) {
	for name, corrupt := range corruptions {
		for i, suffix := range []string{".pack", ".twin", ".pack", ".twin"} {
			l := newFilledLearner(t, 40)
			if corrupt(l, l.files(suffix)[1]); i >= 2 { // the last two cases restart before the scan
				l.start()
			}
			for range l.shelf.Stats().Packs {
				testutil.Must(t, l.shelf.Scan(func(int64) error { return nil }))
			}
			if l.checkState(); !l.shelf.Stats().NeedsSave {
				t.Fatalf("%s in a %s is not noticed", name, suffix)
			}
			saved := l.save()
			for _, other := range l.files(map[string]string{".pack": ".twin", ".twin": ".pack"}[suffix]) {
				testutil.Must(t, l.disk.Remove(other))
			}
			if l.start(); l.opened.Kept.Slot != saved.Slot {
				t.Fatalf("%s in a %s is not repaired: %v", name, suffix, l.opened.Damaged)
			}
			l.checkState()
		}
	}
}

func TestUnreadableRootsKeepTheirFilesUntilANewerRoot(t *testing.T) {
	for name, corrupt := range corruptions {
		if name == "a flipped value" {
			continue
		}
		l := newFilledLearner(t, 40)
		early := newFilledLearner(t, 3).View()
		corrupt(l, l.files(".pack")[1])
		corrupt(l, l.files(".twin")[1])
		before := l.disk.Files()
		if l.start(); l.opened.State != nil || l.opened.Kept.Slot != 0 || len(l.opened.Damaged) != 2 {
			t.Fatalf("%s: the start found %+v, want no state and two damaged roots", name, l.opened)
		}
		_, err := l.trySave(early)
		testutil.Must(t, err)
		if slices.ContainsFunc(before, func(f string) bool { return !slices.Contains(l.disk.Files(), f) }) {
			t.Fatalf("%s: saving an older state removed files: had %v, now %v", name, before, l.disk.Files())
		}
		if l.save(); slices.ContainsFunc(before, func(f string) bool { return slices.Contains(l.disk.Files(), f) }) {
			t.Fatalf("%s: files after a newer root = %v, want none of the old ones", name, l.disk.Files())
		}
		l.checkState()
	}
}

func TestPreviousRootReplacesADamagedOne(t *testing.T) {
	l := newFilledLearner(t, 40)
	l.put(1)
	saved := l.save()
	l.flipBit(l.files(".root")[1], 100)
	if l.start(); l.opened.Kept.Slot != saved.Previous || l.opened.Kept.Previous != 0 {
		t.Fatalf("the start found %+v, want only the previous root", l.opened)
	}
	l.checkState()
}

// damagePack flips the first value in both copies of a pack, and restarts the learner with these peers.
func (l *testLearner) damagePack(index int, peers ...*testLearner) {
	l.flipBit(l.files(".pack")[index], 5)
	l.flipBit(l.files(".twin")[index], 5)
	l.peers = append([]*testLearner{}, peers...)
	l.start()
}

func TestDamagedValueIsRepairedFromAPeer(t *testing.T) {
	l := newFilledLearner(t, 40)
	l.damagePack(1, newPeerOf(l, 2))
	if l.checkState(); l.shelf.Stats().Repairs != 1 {
		t.Fatalf("Stats = %+v, want one repair", l.shelf.Stats())
	}
	l.save()
	l.peers = nil
	l.start()
	l.checkState()
}

func TestLostValueFailsOnlyItsOwnReads(t *testing.T) {
	l := newFilledLearner(t, 40)
	peer := newPeerOf(l, 2)
	l.damagePack(1)
	for range 2 { // the other values survive saves and restarts
		if !l.lacksValue() || len(l.shelf.Lost()) != 1 {
			t.Fatalf("Lost = %v, want one value", l.shelf.Lost())
		}
		l.save()
		if l.start(); l.shelf.Stats().DamagedPacks == 0 {
			t.Fatal("the damage is not known after a restart")
		}
	}
	l.peers = append(l.peers, peer)
	l.checkState()
}

func TestSlotThatMissesAValueChangesNothing(t *testing.T) {
	l := newFilledLearner(t, 40)
	peer := newPeerOf(l, 2)
	l.damagePack(1)
	slot, before := l.Applied(), encode(peer.View())
	entry := paxos.Entry{Slot: slot}
	for i, op := range []kv.Op{
		{Put: &kv.Put{Key: "new", Value: "v"}},
		{Delete: &kv.Delete{Span: kv.Prefix("k"), Prev: true}},
	} {
		entry.Value.Commands = append(entry.Value.Commands, paxos.Command{Session: 1, Admitted: slot,
			Sequence: paxos.Sequence(slot) + paxos.Sequence(i), Body: kv.Encode(txn(op))})
	}
	_, err := l.Apply(entry)
	missing, ok := errors.AsType[*kv.MissingError](err)
	if l.peers = append(l.peers, peer); !ok || !missing.Repair() {
		t.Fatalf("Apply = %v, want a MissingError that can be repaired", err)
	}
	if !bytes.Equal(encode(l.View()), before) {
		t.Fatal("the failed Apply changed the state")
	}
	got, err := l.Apply(entry)
	want, peerErr := peer.Apply(entry)
	if testutil.Must(t, err, peerErr); !reflect.DeepEqual(got, want) {
		t.Errorf("outcomes = %v, want %v", got, want)
	}
	l.log = append(l.log, entry)
	l.checkState()
}

func TestTransferContinuesPastAnUnreadableSector(t *testing.T) {
	from := newFilledLearner(t, 40)
	peer := newPeerOf(from, 2)
	from.peers = []*testLearner{}
	from.start()
	d := newDownload(from)
	d.to.peers = []*testLearner{peer}
	d.to.start()
	bad := strings.TrimSuffix(from.files(".pack")[1], ".pack")
	content, err := from.disk.Content(bad + ".pack")
	testutil.Must(t, err)
	from.flipBit(bad+".pack", 5)
	from.flipBit(bad+".twin", 5)
	failed := false
	from.disk.Inject(func(op memfs.Op) *memfs.Fault { // only the first read of the whole pack
		if failed || op.Kind != memfs.ReadOp || !strings.HasPrefix(op.Name, bad) || op.Size != len(content) {
			return nil
		}
		failed = true
		return &memfs.Fault{Err: syscall.EIO}
	})
	if d.finish(); !failed {
		t.Fatal("no read has failed")
	}
}

func TestDamagedPackIsRemovedSoonAfterItsRewrite(t *testing.T) {
	l := newFilledLearner(t, 2000)
	l.save() // this save checks the whole state, so no such check is due afterwards
	damaged := l.files(".pack")[1]
	l.flipBit(damaged, 0)
	for range l.shelf.Stats().Packs {
		testutil.Must(t, l.shelf.Scan(func(int64) error { return nil }))
	}
	for saves := 0; l.shelf.Stats().NeedsSave; saves++ {
		if saves == 8 {
			t.Fatal("the shelf still asks for a save after 8 saves")
		}
		l.save()
	}
	if slices.Contains(l.files(".pack"), damaged) {
		t.Errorf("%s is still there", damaged)
	}
	l.checkState()
}
