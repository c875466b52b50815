package packs_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"

	"paxos/internal/disk/wal/memfs"
	"paxos/internal/kv"
	"paxos/test/support/testutil"
)

// A test learner is a state machine with packs on a simulated disk. start restarts it, after which opened says what it
// found. checkState compares its state with a replay of its log. kv.MoveValues makes the state keep its values in
// packs, and the shelf manages them. A root is the snapshot file that lists the packs.

func randomCommand(rng *rand.Rand, revision kv.Revision) any {
	key, lease := fmt.Sprint("k", rng.IntN(30)), kv.LeaseID(rng.IntN(6)/5)
	value := strings.Repeat(fmt.Sprint(rng.IntN(9)), rng.IntN(1<<rng.IntN(9)))
	put := kv.Op{Put: &kv.Put{Key: key, Value: value, Lease: lease, Prev: true}}
	commands := []any{
		txn(kv.Op{Delete: &kv.Delete{Span: kv.Prefix(key), Prev: true}}),
		txn(kv.Op{Put: &kv.Put{Key: key, KeepValue: true}}),
		txn(put, kv.Op{Increment: &kv.Increment{Key: "k3", By: 1}}),
		txn(kv.Op{Append: &kv.ListAppend{Key: key + "l", Item: "1"}}),
		kv.Txn{If: []kv.Compare{{Span: kv.Span{Key: key}, Target: kv.TargetValue, Relation: kv.Less, Value: value}}},
		kv.Flat{Txn: txn(kv.Op{Range: &kv.Range{Span: kv.Prefix("k1"), Limit: 2, Sort: kv.Sort{By: kv.SortByValue}}})},
		kv.Compact{Revision: revision - min(revision, kv.Revision(rng.IntN(40)))},
		kv.Grant{ID: 1, TTL: kv.MaxTTL},
		kv.Revoke{ID: 1},
	}
	if i := rng.IntN(2 * len(commands)); i < len(commands) {
		return commands[i]
	}
	return txn(put, kv.Op{Put: &kv.Put{Key: key + "x", Value: key}})
}

// model keeps its values in memory until the end. l saves old views and loses power, both at random. All results must
// agree.
func TestResultsDoNotDependOnWhereValuesAre(t *testing.T) {
	for seed := range uint64(20) {
		rng := rand.New(rand.NewPCG(seed, 1))
		model, l, movesAt := newLearner(t, 1), newLearner(t, 2), rng.IntN(150)
		var frozen *kv.View
		for i := range 600 {
			command := randomCommand(rng, l.Revision())
			if i == movesAt {
				command = kv.MoveValues{}
			}
			if !bytes.Equal(model.apply(command), l.apply(command)) {
				t.Fatalf("seed %d: the results of slot %d differ", seed, l.Applied()-1)
			}
			switch n := rng.IntN(80); {
			case n < 15 && frozen == nil:
				frozen = l.View()
			case n < 30 && frozen != nil:
				_, err := l.trySave(frozen)
				testutil.Must(t, err)
				frozen = nil
			case n == 79:
				l.disk.Crash(rng.IntN)
				if l.start(); len(l.opened.Damaged) > 0 {
					t.Fatalf("seed %d: damage after a crash: %v", seed, l.opened.Damaged)
				}
				frozen = nil
				l.checkState()
			}
		}
		if a, b := model.save(), l.save(); a.Digest != b.Digest || len(l.files(".root")) != 2 {
			t.Fatalf("seed %d: digests %v and %v, roots %v; want equal digests and two roots",
				seed, a.Digest, b.Digest, l.files(".root"))
		}
		l.checkState()
	}
}

func TestDigestCoversValues(t *testing.T) {
	a, b := newFilledLearner(t, 5), newFilledLearner(t, 5)
	a.apply(txn(kv.Op{Put: &kv.Put{Key: "k", Value: "a"}}))
	b.apply(txn(kv.Op{Put: &kv.Put{Key: "k", Value: "b"}}))
	if a.save().Digest == b.save().Digest {
		t.Error("different states have the same digest")
	}
}

func TestSaveWritesOnlyWhatChangedAndStartReadsNoValue(t *testing.T) {
	l, bytesOf := newFilledLearner(t, 500), map[memfs.Kind]int{}
	l.disk.Inject(func(op memfs.Op) *memfs.Fault {
		if strings.HasSuffix(op.Name, ".pack") {
			bytesOf[op.Kind] += op.Size
		}
		return nil
	})
	l.put(7)
	l.save()
	if l.start(); bytesOf[memfs.WriteOp] > 150 || bytesOf[memfs.ReadOp] > 500*30 {
		t.Errorf("bytes of pack I/O by operation = %v, want one value written and none read", bytesOf)
	}
}

func TestSpaceIsFreedAndOldViewsStayReadable(t *testing.T) {
	const keys, copies = 400, 2
	l, rng := newFilledLearner(t, keys), rand.New(rand.NewPCG(1, 1))
	old, want := l.View(), encode(l.View())
	for range 300 {
		for range 8 {
			l.put(rng.IntN(keys))
		}
		l.apply(kv.Compact{Revision: l.Revision() - 20})
		if l.save(); l.disk.Used() > copies*l.shelf.Stats().KeptBytes*5/2 {
			t.Fatalf("%d bytes are used, want at most 2.5 times the live data per copy: %+v",
				l.disk.Used(), l.shelf.Stats())
		}
	}
	l.apply(txn(kv.Op{Delete: &kv.Delete{Span: kv.Prefix("k")}}))
	l.put(0)
	l.apply(kv.Compact{Revision: l.Revision()})
	for saves := 0; saves == 0 || l.shelf.Stats().NeedsSave; saves++ {
		if l.save(); saves == 3 {
			t.Fatalf("the shelf still asks for a save after 4 saves: %+v", l.shelf.Stats())
		}
	}
	if len(l.files(".pack")) != 1 || !bytes.Equal(encode(old), want) {
		t.Errorf("files = %v, want one pack, and the old view unchanged", l.disk.Files())
	}
}

func TestSaveOnAFullDiskLeavesNoTrace(t *testing.T) {
	for n := 1; ; n++ {
		l := newFilledLearner(t, 30)
		for key := range 20 {
			l.put(key)
		}
		l.apply(kv.Compact{Revision: l.Revision() - 20})
		before, left := l.disk.Files(), n
		l.disk.Inject(func(op memfs.Op) *memfs.Fault {
			if op.Kind == memfs.WriteOp || op.Kind == memfs.CreateOp || op.Kind == memfs.SyncOp {
				if left--; left <= 0 {
					return &memfs.Fault{Err: syscall.ENOSPC}
				}
			}
			return nil
		})
		if !l.save().NoRoom {
			break
		}
		if l.disk.Inject(nil); !slices.Equal(l.disk.Files(), before) {
			t.Fatalf("disk full at operation %d: files = %v, want them unchanged", n, l.disk.Files())
		}
		l.checkState()
		saved := l.save()
		if l.start(); l.opened.Kept != saved {
			t.Fatalf("disk full at operation %d: a restart found %+v, want the next save", n, l.opened)
		}
		l.checkState()
	}
}

func TestImportWritesEachValueOnce(t *testing.T) {
	source := newFilledLearner(t, 50)
	source.apply(txn(kv.Op{Delete: &kv.Delete{Span: kv.Prefix("k1")}}))
	source.apply(kv.Compact{Revision: 20})
	want, l := source.save(), newLearner(t, 2)
	for _, adopted := range []bool{false, true} {
		view, release, err := l.shelf.Import(bytes.NewReader(encode(source.View())), func(int64) error { return nil })
		testutil.Must(t, err)
		var remaining []string
		if adopted {
			remaining = l.files(".pack")
			if saved, err := l.trySave(view); err != nil || saved.Digest != want.Digest {
				t.Fatalf("save = %+v, %v; want the source's digest", saved, err)
			}
		}
		if testutil.Must(t, release()); !slices.Equal(l.files(".pack"), remaining) {
			t.Fatalf("packs = %v, want %v", l.files(".pack"), remaining)
		}
	}
	l.log = source.log
	l.disk.Crash(memfs.Lose)
	if l.start(); l.opened.Kept.Slot != want.Slot {
		t.Fatalf("the start found %+v, want slot %d", l.opened, want.Slot)
	}
	l.checkState()
}

func TestStartRemovesThePacksOfAnInterruptedFirstSave(t *testing.T) {
	l := newLearner(t, 1)
	l.put(1)
	l.save()
	l.apply(kv.MoveValues{})
	_, err := l.shelf.Stage(l.View(), func(int64) error { return nil })
	testutil.Must(t, err)
	l.disk.Crash(memfs.Keep)
	if l.start(); len(l.disk.Files()) != 1 {
		t.Errorf("files = %v, want only the old snapshot", l.disk.Files())
	}
	l.checkState()
}
