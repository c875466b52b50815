package packs_test

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"

	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal/memfs"
	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// A testLearner is a state machine with packs on a simulated disk. Its keeper saves, sends and receives snapshots, and
// its shelf manages the packs. start restarts it, after which opened says what it found.
//
// A transfer sends a root, the snapshot file that lists the packs, and then the packs. A pack that is being received
// has the suffix .part. The receiver's last reply has a State on success, and a reason in Damaged on failure.

const partBytes = 700

// download drives a transfer of a snapshot between two keepers, as the learner role does, in parts of partBytes.
type download struct {
	from, to  *testLearner
	alter     func(packPart *paxos.SnapshotPart)
	last      paxos.PartWritten
	packBytes int64 // bytes of packs sent so far
}

func newDownload(from *testLearner) *download {
	return &download{from: from, to: newLearner(from.t, 9)}
}

func (d *download) isDone() bool { return d.last.State != nil || d.last.Damaged != "" }

// run transfers at most the given number of parts.
func (d *download) run(parts int) error {
	for ; parts > 0 && !d.isDone(); parts-- {
		answers, err := d.from.keeper.Do(paxos.ReadPart{Ask: paxos.SnapshotAsk{Slot: d.last.Slot, Offset: d.last.Next}})
		testutil.Must(d.from.t, err)
		p := answers[0].(paxos.PartRead).Part
		if p.Bytes = p.Bytes[:min(len(p.Bytes), partBytes)]; p.Offset >= p.Size {
			if d.packBytes += int64(len(p.Bytes)); d.alter != nil {
				d.alter(&p)
			}
		}
		answers, err = d.to.keeper.Do(paxos.WritePart{From: paxos.NodeID(fmt.Sprint(d.from.id)), Part: p})
		if err != nil {
			return err
		}
		d.last = answers[len(answers)-1].(paxos.PartWritten)
	}
	return nil
}

// restart begins again with the source's newest root, and transfers at most the given number of parts.
func (d *download) restart(parts int) {
	d.to.t.Helper()
	d.last = paxos.PartWritten{}
	testutil.Must(d.to.t, d.run(parts))
}

// finish completes a transfer, and checks its result.
func (d *download) finish() {
	d.to.t.Helper()
	if d.restart(1000); d.last.State == nil {
		d.to.t.Fatalf("the transfer ends with %+v", d.last)
	}
	d.checkDurable()
}

// checkDurable checks that the receiver has the source's root after a power failure, with two intact copies.
func (d *download) checkDurable() {
	to := d.to
	to.t.Helper()
	to.log = slices.Clone(d.from.log)
	to.disk.Crash(memfs.Lose)
	if to.start(); to.opened.Kept.Slot != d.last.Slot {
		to.t.Fatalf("after a power failure the receiver found %+v, want slot %d", to.opened, d.last.Slot)
	}
	for range to.shelf.Stats().Packs {
		testutil.Must(to.t, to.shelf.Scan(func(int64) error { return nil }))
	}
	if to.checkState(); to.shelf.Stats().DamagedPacks > 0 || len(to.files(".twin")) != len(to.files(".pack")) {
		to.t.Fatalf("Stats = %+v, files %v; want no damage, and a twin for each pack",
			to.shelf.Stats(), to.disk.Files())
	}
}

func TestTransferSendsNoByteTwice(t *testing.T) {
	d := newDownload(newFilledLearner(t, 60))
	for parts := 0; !d.isDone(); parts++ {
		if d.from.save(); parts%2 == 1 {
			d.to.disk.Kill()
			d.to.start()
		}
		if d.restart(2); !d.isDone() && d.last.Have != d.packBytes || parts > 100 {
			t.Fatalf("%d bytes were sent, but the receiver replies %+v", d.packBytes, d.last)
		}
	}
	d.checkDurable()
	d.from.put(1)
	d.from.save()
	if d.finish(); d.packBytes != d.from.shelf.DiskBytes()/2 {
		t.Fatalf("sent %d bytes, want one copy of the packs in %+v", d.packBytes, d.from.shelf.Stats())
	}
	if own, other := d.to.save(), d.from.save(); own.Digest != other.Digest {
		t.Fatalf("the receiver saved %+v and the source %+v, want equal digests", own, other)
	}
}

func TestTransferEndsUnderWritesAndSaves(t *testing.T) {
	d := newDownload(newFilledLearner(t, 200))
	d.to.apply(kv.MoveValues{})
	for round := 0; !d.isDone() && round < 100; round++ {
		for key := range 5 {
			d.from.put((5*round + key) % 200)
		}
		d.from.save()
		d.to.save() // saves a lower slot, and cleans up
		testutil.Must(t, d.run(4))
	}
	d.checkDurable()
}

func TestTransferVerifiesEveryValue(t *testing.T) {
	from := newFilledLearner(t, 30)
	for at := paxos.Number(0); at < paxos.Number(from.shelf.DiskBytes()/2); at += 97 {
		d, flips := newDownload(from), 0
		d.alter = func(p *paxos.SnapshotPart) {
			if i := p.Size + at - p.Offset; i < paxos.Number(len(p.Bytes)) {
				p.Bytes[i] ^= 1
				flips++
			}
		}
		if d.restart(100); d.last.Damaged == "" || flips != 2 || len(d.to.files(".root"))+len(d.to.files(".pack")) > 0 {
			t.Fatalf("byte %d was corrupted %d times: reply %+v, files %v; want two tries, a refusal and no files",
				at, flips, d.last, d.to.disk.Files())
		}
		d.alter = nil
		d.finish()
	}
}

func TestTransferFromADamagedSource(t *testing.T) {
	for name, corrupt := range corruptions {
		d := newDownload(newFilledLearner(t, 40))
		pack, twin := d.from.files(".pack")[1], d.from.files(".twin")[1]
		corrupt(d.from, pack)
		if d.finish(); d.from.shelf.Stats().DamagedPacks != 1 {
			t.Fatalf("the source does not notice %s", name)
		}
		corrupt(d.from, twin)
		d = newDownload(d.from)
		if d.restart(100); d.last.Damaged != "it has no snapshot" {
			t.Fatalf("%s in both copies: reply = %+v, want a refusal", name, d.last)
		}
	}
}

func TestTransferReplacesOnlyTheDamagedPack(t *testing.T) {
	for name, corrupt := range corruptions {
		for _, suffixes := range [][]string{{".pack"}, {".twin"}, {".pack", ".twin"}} {
			d := newDownload(newFilledLearner(t, 60))
			d.finish()
			for _, suffix := range suffixes {
				corrupt(d.to, d.to.files(suffix)[1])
			}
			d.to.lacksValue()
			d.to.start()
			d.from.save()
			d.packBytes = 0
			if d.finish(); d.packBytes > packBytes {
				t.Fatalf("%s in %v: sent %d bytes, want at most one pack", name, suffixes, d.packBytes)
			}
		}
	}
}

// newPeerOf returns another learner that has replayed l's log, and saved it in packs of its own.
func newPeerOf(l *testLearner, id uint64) *testLearner {
	other := newLearner(l.t, id)
	other.log = slices.Clone(l.log)
	other.start()
	_, err := other.trySave(other.View())
	testutil.Must(l.t, err)
	return other
}

func TestTransferKeepsPartsWhenAnotherSourceAnswersAfterRestart(t *testing.T) {
	d := newDownload(newFilledLearner(t, 60))
	d.restart(6)
	d.to.start()
	parts := d.to.files(".part")
	d.from = newPeerOf(d.from, 2)
	if d.restart(100); d.last.Damaged == "" || !slices.Equal(parts, d.to.files(".part")) {
		t.Fatalf("reply = %+v, files %v; want a refusal that keeps the partial packs", d.last, d.to.disk.Files())
	}
	if d.finish(); len(d.to.files(".part")) > 0 {
		t.Fatalf("files = %v, want no partial packs", d.to.disk.Files())
	}
}

func TestTransferSurvivesAFailureOfAnyOperation(t *testing.T) {
	from, failure := newFilledLearner(t, 20), errors.New("the disk fails")
	old := newPeerOf(from, 2)
	from.put(1)
	from.save()
	for kind, crash := range []func(*memfs.Disk){
		(*memfs.Disk).Kill,
		func(d *memfs.Disk) { d.Crash(memfs.Lose) },
		func(d *memfs.Disk) { d.Crash(rand.New(rand.NewPCG(uint64(d.Ops()), 1)).IntN) },
	} {
		for n := 1; ; n++ {
			d := &download{from: from, to: newPeerOf(old, 2)}
			last := d.to.disk.Ops() + n
			d.to.disk.Inject(func(op memfs.Op) *memfs.Fault {
				if op.N < last {
					return nil
				}
				return &memfs.Fault{Err: failure, Short: op.Size / 2}
			})
			if d.run(100) == nil {
				break
			}
			crash(d.to.disk)
			if d.to.start(); d.to.opened.State == nil || len(d.to.opened.Damaged) > 0 {
				t.Fatalf("crash mode %d at operation %d: found %+v, want an intact state", kind, n, d.to.opened)
			}
			d.restart(100)
			d.checkDurable()
		}
	}
}

func TestTransferWaitsForRoomForBothCopies(t *testing.T) {
	d := newDownload(newFilledLearner(t, 60))
	room := d.from.shelf.DiskBytes() - 1
	var err error
	d.to.keeper, _, err = snapshot.Open(snapshot.Options{FS: d.to.disk, Dir: dataDir,
		Cluster: cluster, Shelf: d.to.shelf,
		Room: func() (int64, error) { return room, nil }})
	testutil.Must(t, err)
	if d.restart(100); !d.last.NoRoom || d.packBytes > 0 || d.to.keeper.Stats().RefusedBytes != room+1 {
		t.Fatalf("reply = %+v, want NoRoom before any pack is sent", d.last)
	}
	room++
	d.finish()
}

func TestTransferThatFillsTheDiskLeavesNothing(t *testing.T) {
	for _, suffix := range []string{"2.part", "2.twin.tmp"} {
		d := newDownload(newFilledLearner(t, 60))
		d.to.disk.Inject(func(op memfs.Op) *memfs.Fault {
			if op.Kind == memfs.WriteOp && strings.HasSuffix(op.Name, suffix) {
				return &memfs.Fault{Err: syscall.ENOSPC}
			}
			return nil
		})
		if d.restart(100); d.last.Damaged == "" || len(d.to.disk.Files()) > 0 || d.to.shelf.DiskBytes() > 0 {
			t.Fatalf("disk full at %s: reply %+v, files %v; want a refusal and no files",
				suffix, d.last, d.to.disk.Files())
		}
		d.to.disk.Inject(nil)
		d.finish()
	}
}

// A learner that catches up during a transfer keeps its own state, whose packs the fetched root does not list.
func TestSaveAfterAnIgnoredTransfer(t *testing.T) {
	to := newFilledLearner(t, 40)
	d := &download{from: newPeerOf(to, 2), to: to}
	for range 2 { // the second root lets the receiver remove its own packs
		d.from.save()
		if d.restart(100); d.last.State == nil {
			t.Fatal(cmp.Or(d.last.Damaged, "the transfer did not finish"))
		}
		to.apply(kv.Touch{})
	}
	to.put(1)
	saved := to.save()
	to.disk.Crash(memfs.Lose)
	if to.start(); to.opened.Kept != saved {
		t.Fatalf("the start found %+v, want %+v", to.opened, saved)
	}
	to.checkState()
}
