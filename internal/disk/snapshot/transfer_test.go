package snapshot_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// A keeper manages a learner's snapshots. A transfer reads a part from one keeper (readPart), and writes it to another
// (mustWrite). The reply to a write has the next offset, or the State once the snapshot is complete, or the reason for
// a refusal in Damaged. stateAt(slot, size) returns a test state.

const transferSize = 2*snapshot.ChunkBytes + 123

// sourceKeeper returns another learner's keeper, with snapshots of these slots.
func sourceKeeper(t testing.TB, size int, slots ...paxos.Slot) *snapshot.Keeper {
	t.Helper()
	k, _ := openKeeper(t, memfs.NewWith(dataDir))
	for _, slot := range slots {
		mustSave(t, k, stateAt(slot, size))
	}
	return k
}

// fetch transfers at most the given number of parts between two keepers, from the offset next on. It returns the
// replies to the last part.
func fetch(t testing.TB, from, to *snapshot.Keeper, slot paxos.Slot, next paxos.Number,
	parts int) (w paxos.PartWritten, s paxos.SnapshotSaved) {
	t.Helper()
	for ; parts > 0 && w.State == nil && w.Damaged == ""; parts-- {
		p := readPart(t, from, slot, next)
		w, s = mustWrite(t, to, p)
		slot, next = p.Slot, w.Next
	}
	return w, s
}

func TestTransferCopiesSnapshot(t *testing.T) {
	from, disk := sourceKeeper(t, transferSize, 10, 20), memfs.NewWith(dataDir)
	to, _ := openKeeper(t, disk)
	w, saved := fetch(t, from, to, 0, 0, 99)
	if !equalState(w.State, stateAt(20, transferSize)) || w.Next != 0 || saved.Slot != 20 || saved.Previous != 0 ||
		saved.Digest != readPart(t, from, 0, 0).Digest {
		t.Fatalf("next offset %d, refusal %q, saved %+v; want the snapshot of slot 20", w.Next, w.Damaged, saved)
	}
	disk.Crash(memfs.Lose)
	to, found := openKeeper(t, disk)
	if found.Kept != saved || !equalState(found.State, stateAt(20, transferSize)) || len(disk.Files()) != 1 {
		t.Fatalf("found %+v in %q", found.Kept, disk.Files())
	}
	// A received snapshot can be sent on.
	third, _ := openKeeper(t, memfs.NewWith(dataDir))
	if w, _ := fetch(t, to, third, 20, 0, 99); !equalState(w.State, stateAt(20, transferSize)) {
		t.Fatalf("sending the received snapshot on failed: %q", w.Damaged)
	}
}

func TestReadPartServesRequestedOrNewestSlot(t *testing.T) {
	empty, _ := openKeeper(t, memfs.NewWith(dataDir))
	if p := readPart(t, empty, 0, 0); p.Slot != 0 || p.Size != 0 || p.Bytes != nil {
		t.Fatalf("part from an empty keeper = %+v, want none", p)
	}
	from := sourceKeeper(t, transferSize, 10, 20, 30)
	for _, c := range []struct {
		slot, want     paxos.Slot
		offset, wantAt paxos.Number
	}{{0, 30, 0, 0}, {20, 20, 0, 0}, {20, 20, 5, 5}, {10, 30, 5, 0}, {40, 30, 5, 0}, {0, 30, 5, 0}} {
		p := readPart(t, from, c.slot, c.offset)
		if p.Slot != c.want || p.Offset != c.wantAt || len(p.Bytes) != snapshot.PartBytes {
			t.Errorf("asked for slot %d at byte %d: got slot %d at byte %d, with %d bytes",
				c.slot, c.offset, p.Slot, p.Offset, len(p.Bytes))
		}
	}
	size := readPart(t, from, 30, 0).Size
	for _, offset := range []paxos.Number{size, size + 1, 1<<64 - 1} {
		if p := readPart(t, from, 30, offset); p.Offset != size || len(p.Bytes) != 0 {
			t.Errorf("asked for byte %d of %d: got %d bytes at %d, want none", offset, size, len(p.Bytes), p.Offset)
		}
	}
	if p := readPart(t, from, 30, size-3); len(p.Bytes) != 3 {
		t.Errorf("the last part has %d bytes, want 3", len(p.Bytes))
	}
}

func TestTransferResumesFromAnotherLearnerAfterRestart(t *testing.T) {
	first, second := sourceKeeper(t, transferSize, 20), sourceKeeper(t, transferSize, 10, 20)
	for parts := 1; parts <= 2; parts++ {
		for name, crash := range map[string]func(*memfs.Disk){
			"killed":                   (*memfs.Disk).Kill,
			"crash that keeps all":     func(d *memfs.Disk) { d.Crash(memfs.Keep) },
			"crash that keeps nothing": func(d *memfs.Disk) { d.Crash(memfs.Lose) },
		} {
			disk := memfs.NewWith(dataDir)
			to, _ := openKeeper(t, disk)
			before, _ := fetch(t, first, to, 20, 0, parts)
			crash(disk)
			to, found := openKeeper(t, disk)
			if found.State != nil {
				t.Fatal("half a snapshot was loaded")
			}
			// The first part is sent again, and the reply has the offset at which to resume.
			w, _ := fetch(t, second, to, 20, 0, 1)
			if kept := name != "crash that keeps nothing"; kept && (w.Next+snapshot.ChunkBytes < before.Next || w.Next == 0) {
				t.Fatalf("%s after %d parts: the transfer resumes at %d, not near %d", name, parts, w.Next, before.Next)
			}
			w, saved := fetch(t, second, to, 20, w.Next, 99)
			if !equalState(w.State, stateAt(20, transferSize)) || saved.Slot != 20 {
				t.Fatalf("%s after %d parts: the transfer failed: %q", name, parts, w.Damaged)
			}
			if len(disk.Files()) != 1 {
				t.Fatalf("%s after %d parts: files %q", name, parts, disk.Files())
			}
		}
	}
}

func TestTransferRequestsDamagedPartAgainAfterRestart(t *testing.T) {
	from, disk := sourceKeeper(t, transferSize, 20), memfs.NewWith(dataDir)
	to, _ := openKeeper(t, disk)
	mustWrite(t, to, readPart(t, from, 20, 0))
	p := readPart(t, from, 20, snapshot.PartBytes)
	p.Bytes[10] ^= 1 // the end of the first chunk
	mustWrite(t, to, p)
	disk.Kill()
	to, _ = openKeeper(t, disk)
	w, _ := fetch(t, from, to, 20, 0, 1)
	if w.Next == 0 || w.Next > 100 {
		t.Fatalf("the transfer resumes at byte %d, want the end of the header", w.Next)
	}
	if w, _ := fetch(t, from, to, 20, w.Next, 99); !equalState(w.State, stateAt(20, transferSize)) {
		t.Fatalf("the transfer did not yield the state; refusal: %q", w.Damaged)
	}
}

// After a failed sync, reads return the written bytes, but no later sync writes them (see memfs). So the part of a
// transfer that an earlier process left may not be on the disk.
func TestTransferRewritesDataAfterFailedSync(t *testing.T) {
	from, disk := sourceKeeper(t, 5000, 20), memfs.NewWith(dataDir)
	to, _ := openKeeper(t, disk)
	disk.Inject(func(op memfs.Op) *memfs.Fault {
		if op.Kind == memfs.SyncOp {
			return &memfs.Fault{Err: errPowerFailure}
		}
		return nil
	})
	if _, _, err := writePart(to, readPart(t, from, 20, 0)); !errors.Is(err, errPowerFailure) {
		t.Fatal(err)
	}
	disk.Kill()
	to, _ = openKeeper(t, disk)
	w, saved := fetch(t, from, to, 20, 0, 9)
	if saved.Slot != 20 {
		t.Fatalf("reply = %+v, want the snapshot of slot 20 saved", w)
	}
	disk.Crash(memfs.Lose)
	if _, found := openKeeper(t, disk); found.Kept != saved || !equalState(found.State, stateAt(20, 5000)) {
		t.Fatalf("the saved snapshot did not survive a crash: found %+v", found)
	}
}

func TestTransferAnswersMisplacedPartWithNextOffset(t *testing.T) {
	from := sourceKeeper(t, transferSize, 20)
	to, _ := openKeeper(t, memfs.NewWith(dataDir))
	if w, _ := mustWrite(t, to, readPart(t, from, 20, snapshot.PartBytes)); w.Next != 0 || w.Damaged != "" {
		t.Fatalf("first part from the middle: reply = %+v, want next offset 0", w)
	}
	mustWrite(t, to, readPart(t, from, 20, 0))
	for _, offset := range []paxos.Number{0, 5, 2 * snapshot.PartBytes} {
		if w, _ := mustWrite(t, to, readPart(t, from, 20, offset)); w.Next != snapshot.PartBytes || w.Damaged != "" {
			t.Errorf("part at byte %d: reply = %+v, want the offset of the second part", offset, w)
		}
	}
	if w, _ := fetch(t, from, to, 20, snapshot.PartBytes, 99); !equalState(w.State, stateAt(20, transferSize)) {
		t.Fatalf("the transfer did not yield the state; refusal: %q", w.Damaged)
	}
}

func TestTransferRestartsForAnotherSnapshot(t *testing.T) {
	first, second, disk := sourceKeeper(t, transferSize, 20), sourceKeeper(t, transferSize, 30), memfs.NewWith(dataDir)
	to, _ := openKeeper(t, disk)
	fetch(t, first, to, 20, 0, 2)
	if w, _ := mustWrite(t, to, readPart(t, second, 30, snapshot.PartBytes)); w.Next != 0 ||
		len(filesWithSuffix(disk, ".incoming")) != 1 {
		t.Fatalf("reply %+v, files %q; want next offset 0 and one incoming file", w, disk.Files())
	}
	if w, _ := fetch(t, second, to, 30, 0, 99); !equalState(w.State, stateAt(30, transferSize)) {
		t.Fatalf("the transfer did not yield the state; refusal: %q", w.Damaged)
	}
}

func TestTransferRefusesInvalidParts(t *testing.T) {
	from := sourceKeeper(t, 500, 20)
	whole := readPart(t, from, 20, 0)
	for want, change := range map[string]func(*paxos.SnapshotPart){
		"has 112 to 1099511627776 bytes": func(p *paxos.SnapshotPart) { p.Size = 1<<40 + 1 },
		"not 18446744073709551615":       func(p *paxos.SnapshotPart) { p.Size = 1<<64 - 1 },
		"not 111":                        func(p *paxos.SnapshotPart) { p.Size = 111 },
		"it has no snapshot":             func(p *paxos.SnapshotPart) { p.Slot = 0 },
		"is outside a snapshot of": func(p *paxos.SnapshotPart) {
			p.Bytes = append(p.Bytes, 1)
		},
		"at offset 18446744073709551615":                          func(p *paxos.SnapshotPart) { p.Offset = 1<<64 - 1 },
		"it is of slot 9, and this learner already has slot 10":   func(p *paxos.SnapshotPart) { p.Slot = 9 },
		"it has 800 bytes, and this disk has room for 700":        func(p *paxos.SnapshotPart) { p.Size = 800 },
		"it is not the snapshot that its parts announced":         func(p *paxos.SnapshotPart) { p.Slot = 21 },
		"byte 0: it is not the snapshot that its parts announced": func(p *paxos.SnapshotPart) { p.Digest[3] ^= 1 },
	} {
		disk := memfs.NewWith(dataDir)
		o := testOptions(disk)
		o.Room = func() (int64, error) { return 700, nil }
		to, _, err := snapshot.Open(o)
		testutil.Must(t, err)
		mustSave(t, to, stateAt(10, 100))
		p := whole
		p.Bytes = bytes.Clone(p.Bytes)
		change(&p)
		w, _ := mustWrite(t, to, p)
		if !strings.Contains(w.Damaged, want) || w.State != nil || len(disk.Files()) != 1 {
			t.Errorf("refusal = %q with files %q, want %q and one file", w.Damaged, disk.Files(), want)
		}
	}
}

func TestTransferChecksClusterButNotConfiguration(t *testing.T) {
	for _, sourceCluster := range []paxos.ClusterID{{9}, testCluster} {
		o := testOptions(memfs.NewWith(dataDir))
		o.Cluster = sourceCluster
		from, _, err := snapshot.Open(o)
		testutil.Must(t, err)
		_, err = from.Do(paxos.SaveSnapshot{Cluster: sourceCluster, Config: paxos.Stamp{Number: 7},
			State: stateAt(20, 100)})
		testutil.Must(t, err)
		disk := memfs.NewWith(dataDir)
		to, _ := openKeeper(t, disk)
		w, _ := mustWrite(t, to, readPart(t, from, 0, 0))
		discarded := w.Damaged != "" && w.State == nil && len(disk.Files()) == 0
		if discarded != (sourceCluster != testCluster) {
			t.Errorf("snapshot of cluster %s: refusal %q, files %q; want only another cluster's discarded",
				sourceCluster, w.Damaged, disk.Files())
		}
	}
}

// An unreadable snapshot comes from a newer release. To continue without it would skip its data.
func TestTransferOfUnreadableSnapshotIsFatal(t *testing.T) {
	from, _ := openKeeper(t, memfs.NewWith(dataDir))
	_, err := from.Do(paxos.SaveSnapshot{Cluster: testCluster, Config: testStamp,
		State: testState{applied: 21, body: []byte("unreadable")}})
	testutil.Must(t, err)
	disk := memfs.NewWith(dataDir)
	p := readPart(t, from, 0, 0)
	// A restarted node that has the file on its disk must fail too.
	for range 2 {
		to, _ := openKeeper(t, disk)
		var unknown *snapshot.UnknownError
		if w, _, err := writePart(to, p); !errors.As(err, &unknown) ||
			!strings.Contains(err.Error(), errUnreadable.Error()) || w.State != nil {
			t.Fatalf("writePart = %+v, %v; want an UnknownError", w, err)
		}
		testutil.Must(t, to.Close())
	}
}

func TestSaveDiscardsOlderTransfer(t *testing.T) {
	from, disk := sourceKeeper(t, transferSize, 20), memfs.NewWith(dataDir)
	to, _ := openKeeper(t, disk)
	fetch(t, from, to, 20, 0, 2)
	mustSave(t, to, stateAt(25, 100))
	if got := filesWithSuffix(disk, ".incoming"); len(got) != 0 {
		t.Fatalf("incoming files = %q, want none", got)
	}
}

// receiveParts opens the disk, and writes the parts of a snapshot.
func receiveParts(disk *memfs.Disk, parts []paxos.SnapshotPart) error {
	to, _, err := snapshot.Open(testOptions(disk))
	if err != nil {
		return err
	}
	for _, p := range parts {
		w, _, err := writePart(to, p)
		if err != nil || w.State != nil {
			return err
		}
		if w.Damaged != "" {
			return fmt.Errorf("damaged: %s", w.Damaged)
		}
	}
	return nil
}

func TestCrashDuringTransferLosesNoSnapshot(t *testing.T) {
	from := sourceKeeper(t, 5000, 30)
	whole := readPart(t, from, 30, 0)
	var parts []paxos.SnapshotPart
	for at := 0; at < len(whole.Bytes); at += 1800 {
		p := whole
		p.Offset, p.Bytes = paxos.Number(at), whole.Bytes[at:min(at+1800, len(whole.Bytes))]
		parts = append(parts, p)
	}
	crashes := 0
	for name, pick := range crashModes() {
		for n := 1; ; n++ {
			disk := memfs.NewWith(dataDir)
			k, _ := openKeeper(t, disk)
			mustSave(t, k, stateAt(10, 900))
			mustSave(t, k, stateAt(20, 900))
			failFrom(disk, n)
			err := receiveParts(disk, parts)
			if err == nil {
				break
			}
			disk.Crash(pick)
			crashes++
			what := fmt.Sprintf("crash before operation %d, %s survives", n, name)
			to, found := openKeeper(t, disk)
			old := found.Kept.Slot == 20 && found.Kept.Previous == 10 && equalState(found.State, stateAt(20, 900))
			received := found.Kept.Slot == 30 && found.Kept.Previous == 20 && equalState(found.State, stateAt(30, 5000))
			if !old && !received || len(found.Damaged) > 0 {
				t.Fatalf("%s: found %+v", what, found)
			}
			if received {
				continue
			}
			if w, _ := fetch(t, from, to, 30, 0, 3); !equalState(w.State, stateAt(30, 5000)) {
				t.Fatalf("%s: the repeated transfer failed: %+v", what, w)
			}
			disk.Crash(memfs.Lose)
			if _, found := openKeeper(t, disk); found.Kept.Slot != 30 || found.Kept.Previous != 20 {
				t.Fatalf("%s, then a transfer and a second crash: %+v", what, found.Kept)
			}
		}
	}
	if crashes < 100 {
		t.Fatalf("only %d crashes", crashes)
	}
}
