package snapshot_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// The keeper manages a learner's snapshots. openKeeper starts one on a simulated disk, and returns what it found there.
// stateAt(slot, size) returns a test state. A crash with memfs.Lose drops all data that was not synced.

func TestKeeperKeepsLastTwoAndOpensNewest(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	k, found := openKeeper(t, disk)
	if found.State != nil || found.Kept != (paxos.SnapshotSaved{}) {
		t.Fatalf("an empty disk has %+v", found)
	}
	var last paxos.SnapshotSaved
	for slot := paxos.Slot(10); slot <= 50; slot += 10 {
		previous := last.Slot
		last = mustSave(t, k, stateAt(slot, 3000))
		if last.Slot != slot || last.Previous != previous || last.Digest == (paxos.Digest{}) {
			t.Fatalf("save of slot %d = %+v, want a digest and the previous slot %d", slot, last, previous)
		}
	}
	if got := filesWithSuffix(disk, ""); len(got) != 2 {
		t.Fatalf("files = %q, want two", got)
	}
	disk.Crash(memfs.Lose)
	k, found = openKeeper(t, disk)
	if found.Kept != last || !equalState(found.State, stateAt(50, 3000)) || len(found.Damaged) != 0 {
		t.Fatalf("found %+v, saved %+v", found, last)
	}
	if s := k.Stats(); s.Last != 50 || s.Previous != 40 || s.LastBytes < 3000 || s.DiskBytes != 2*s.LastBytes {
		t.Fatalf("Stats = %+v, want the slots 50 and 40, of equal size", s)
	}
}

// A test state has 16 bytes before its body, so the sizes include one that fills a chunk exactly.
func TestSaveRoundTripsStatesOfAnySize(t *testing.T) {
	for _, size := range []int{0, 1, 511, snapshot.ChunkBytes - 17, snapshot.ChunkBytes - 16,
		snapshot.ChunkBytes - 15, 9*snapshot.ChunkBytes + 5} {
		disk := memfs.NewWith(dataDir)
		k, _ := openKeeper(t, disk)
		mustSave(t, k, stateAt(7, size))
		if _, found := openKeeper(t, disk); !equalState(found.State, stateAt(7, size)) {
			t.Errorf("%d bytes were not read back", size)
		}
	}
}

func TestTwoLearnersWriteTheSameBytes(t *testing.T) {
	var first []byte
	for _, piece := range []int{0, 1000, 7, snapshot.ChunkBytes + 1} {
		disk := memfs.NewWith(dataDir)
		k, _ := openKeeper(t, disk)
		if piece == 7 {
			mustSave(t, k, stateAt(5, 100)) // earlier snapshots must not matter
		}
		s := stateAt(9, 2*snapshot.ChunkBytes+99)
		s.piece = piece
		mustSave(t, k, s)
		content, err := disk.Content(dataDir + "/0000000000000009.snapshot")
		testutil.Must(t, err)
		if first == nil {
			first = content
		}
		if !bytes.Equal(content, first) {
			t.Errorf("the file differs when the state is written in pieces of %d bytes", piece)
		}
	}
}

func TestSaveOfOlderStateChangesNothing(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	k, _ := openKeeper(t, disk)
	mustSave(t, k, stateAt(10, 100))
	want := mustSave(t, k, stateAt(20, 100))
	for _, slot := range []paxos.Slot{5, 10, 20} {
		if got := mustSave(t, k, stateAt(slot, 100)); got != want {
			t.Errorf("save of slot %d = %+v, want %+v", slot, got, want)
		}
	}
}

func TestForeignSnapshotIsFatal(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	k, _ := openKeeper(t, disk)
	mustSave(t, k, stateAt(10, 100))
	var foreign *snapshot.ForeignError
	for name, change := range map[string]func(*snapshot.Options){
		"cluster":  func(o *snapshot.Options) { o.Cluster = paxos.ClusterID{9} },
		"none yet": func(o *snapshot.Options) { o.Cluster = paxos.ClusterID{} },
	} {
		o := testOptions(disk)
		change(&o)
		if _, _, err := snapshot.Open(o); !errors.As(err, &foreign) || !strings.Contains(err.Error(), name) {
			t.Errorf("Open = %v, want a ForeignError that says %q", err, name)
		}
	}
	for name, m := range map[string]paxos.SaveSnapshot{
		"another cluster": {Cluster: paxos.ClusterID{9}, Config: testStamp, State: stateAt(30, 1)},
		"no cluster":      {Config: testStamp, State: stateAt(30, 1)},
		"no slot applied": {Cluster: testCluster, Config: testStamp, State: testState{applied: 1}},
	} {
		k, _ := openKeeper(t, disk)
		if _, err := k.Do(m); err == nil {
			t.Errorf("invalid snapshot (%s) was saved", name)
		}
	}
}

// Options.Bind records on a blank disk which cluster the disk belongs to.
func TestBindIsCalledBeforeFirstSnapshotIsKept(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	o := testOptions(disk)
	o.Cluster = paxos.ClusterID{}
	var bound []paxos.ClusterID
	o.Bind = func(c paxos.ClusterID) error {
		if len(filesWithSuffix(disk, ".snapshot")) > 0 {
			t.Error("a snapshot got its final name before Bind was called")
		}
		bound = append(bound, c)
		return nil
	}
	k, _, err := snapshot.Open(o)
	testutil.Must(t, err)
	mustSave(t, k, stateAt(1, 10))
	mustSave(t, k, stateAt(2, 10))
	if !slices.Equal(bound, []paxos.ClusterID{testCluster}) {
		t.Fatalf("Bind was called with %v, want once with the test's cluster", bound)
	}
	if _, err := k.Do(paxos.SaveSnapshot{Cluster: paxos.ClusterID{9}, Config: testStamp,
		State: stateAt(3, 10)}); err == nil {
		t.Fatal("a snapshot of another cluster was saved")
	}
}

func TestOpenFailsOnIntactButUnreadableSnapshot(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	k, _ := openKeeper(t, disk)
	mustSave(t, k, stateAt(10, 100))
	mustSave(t, k, testState{applied: 21, body: []byte("unreadable")})
	var unknown *snapshot.UnknownError
	if _, _, err := snapshot.Open(testOptions(disk)); !errors.As(err, &unknown) ||
		!strings.Contains(err.Error(), errUnreadable.Error()) {
		t.Fatalf("Open = %v, want an UnknownError with the reason", err)
	}
	if got := filesWithSuffix(disk, ".damaged"); len(got) != 0 {
		t.Fatalf("the intact file was set aside: %q", got)
	}
}

// crashTestSlots lists the slots that the crash tests save.
var crashTestSlots = []paxos.Slot{10, 20, 30, 40}

// crashSize makes a state of several sectors in one chunk.
const crashSize = 3000

// saveAll opens the disk, and saves the slots from crashTestSlots[from] on. It returns how many of all saves were
// acknowledged.
func saveAll(disk *memfs.Disk, from int) (done int, err error) {
	k, _, err := snapshot.Open(testOptions(disk))
	if err != nil {
		return from, err
	}
	for done = from; done < len(crashTestSlots); done++ {
		if _, err := saveState(k, stateAt(crashTestSlots[done], crashSize)); err != nil {
			return done, err
		}
	}
	return done, nil
}

// checkSaves checks the disk after n acknowledged saves. It must hold save n or n+1 intact, and the save before that.
// checkSaves returns which of the two it found.
func checkSaves(t *testing.T, disk *memfs.Disk, n int, what string) int {
	t.Helper()
	_, found, err := snapshot.Open(testOptions(disk))
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	if len(found.Damaged) > 0 {
		t.Fatalf("%s: a damaged file has a final name: %v", what, found.Damaged)
	}
	for at := n; at <= min(n+1, len(crashTestSlots)); at++ {
		var last, previous paxos.Slot
		if at > 0 {
			last = crashTestSlots[at-1]
		}
		if at > 1 {
			previous = crashTestSlots[at-2]
		}
		if found.Kept.Slot == last && found.Kept.Previous == previous &&
			(at == 0 || equalState(found.State, stateAt(last, crashSize))) {
			return at
		}
	}
	t.Fatalf("%s: after %d saves the disk holds %+v", what, n, found.Kept)
	return 0
}

func TestCrashDuringSaveLeavesOldOrNewSnapshot(t *testing.T) {
	crashes := 0
	for name, pick := range crashModes() {
		for n := 1; ; n++ {
			disk := memfs.NewWith(dataDir)
			failFrom(disk, n)
			done, err := saveAll(disk, 0)
			if err == nil {
				break
			}
			disk.Crash(pick)
			crashes++
			what := fmt.Sprintf("crash before operation %d, %s survives", n, name)
			at := checkSaves(t, disk, done, what)
			disk.Crash(memfs.Lose)
			if again := checkSaves(t, disk, at, what+", then a second crash"); again != at {
				t.Fatalf("%s: the snapshot found after the crash was not durable", what)
			}
			if done, err := saveAll(disk, at); err != nil || done != len(crashTestSlots) {
				t.Fatalf("%s, then more saves: %d saves, %v", what, done, err)
			}
			checkSaves(t, disk, len(crashTestSlots), what+", then more saves")
			if got := filesWithSuffix(disk, ""); len(got) != 2 {
				t.Fatalf("%s, then more saves: the files are %q", what, got)
			}
		}
	}
	if crashes < 200 {
		t.Fatalf("only %d crashes", crashes)
	}
}

func TestFailedOperationIsFinal(t *testing.T) {
	for n := 1; ; n++ {
		disk := memfs.NewWith(dataDir)
		k, _ := openKeeper(t, disk)
		at := disk.Ops() + n
		disk.Inject(func(op memfs.Op) *memfs.Fault {
			if op.N == at {
				return &memfs.Fault{Err: errPowerFailure}
			}
			return nil
		})
		_, err := saveState(k, stateAt(10, 3000))
		disk.Inject(nil)
		if disk.Ops() < at {
			return
		}
		if !errors.Is(err, errPowerFailure) {
			t.Fatalf("operation %d failed, and the error is %v", n, err)
		}
		ops := disk.Ops()
		if _, err := saveState(k, stateAt(20, 3000)); !errors.Is(err, errPowerFailure) || disk.Ops() != ops {
			t.Fatalf("after a failure at operation %d the disk is touched again: %v", n, err)
		}
		// The process exits, and the page cache survives.
		disk.Kill()
		_, found := openKeeper(t, disk)
		again, _ := openKeeper(t, disk)
		disk.Crash(memfs.Lose)
		_, after := openKeeper(t, disk)
		if found.Kept != after.Kept || len(after.Damaged) > 0 {
			t.Fatalf("operation %d failed: found %+v, after a crash %+v", n, found.Kept, after)
		}
		_ = again
	}
}

func TestOpenDetectsEveryFlippedBit(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	k, _ := openKeeper(t, disk)
	mustSave(t, k, stateAt(10, 600))
	mustSave(t, k, stateAt(20, 600))
	name := dataDir + "/0000000000000014.snapshot"
	content, err := disk.Content(name)
	testutil.Must(t, err)
	checkDamaged := func(what string, damaged []byte) {
		t.Helper()
		d := disk.Clone()
		testutil.Must(t, d.Put(name, damaged))
		k, found, err := snapshot.Open(testOptions(d))
		testutil.Must(t, err)
		if found.Kept.Slot != 10 || found.Kept.Previous != 0 || !equalState(found.State, stateAt(10, 600)) ||
			len(found.Damaged) != 1 {
			t.Fatalf("%s: found %+v", what, found)
		}
		if got := filesWithSuffix(d, ".damaged"); len(got) != 1 {
			t.Fatalf("%s: the file was not set aside: %q", what, d.Files())
		}
		if corruptionCount%97 == 0 {
			mustSave(t, k, stateAt(20, 600)) // the damaged file's name is free again
			if _, found := openKeeper(t, d); found.Kept.Slot != 20 || found.Kept.Previous != 10 {
				t.Fatalf("%s: saved again, found %+v", what, found)
			}
		}
		corruptionCount++
	}
	for at := range content {
		for _, bit := range []byte{1, 16, 128} {
			damaged := bytes.Clone(content)
			damaged[at] ^= bit
			checkDamaged(fmt.Sprintf("bit %x of byte %d", bit, at), damaged)
		}
		checkDamaged(fmt.Sprintf("cut at byte %d", at), content[:at])
	}
	checkDamaged("a trailing byte", append(bytes.Clone(content), 0))
	other, err := disk.Content(dataDir + "/000000000000000a.snapshot")
	testutil.Must(t, err)
	checkDamaged("another snapshot's content", other)
	begin, end := 64, len(content)-48 // between the header and the trailer
	checkDamaged("another snapshot's chunk", slices.Concat(content[:begin], other[begin:end], content[end:]))
}

// corruptionCount counts the damaged files, so that a sample of them gets further checks.
var corruptionCount int

func TestDamagedPreviousSnapshotIsNotReported(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	k, _ := openKeeper(t, disk)
	mustSave(t, k, stateAt(10, 600))
	mustSave(t, k, stateAt(20, 600))
	name := dataDir + "/000000000000000a.snapshot"
	content, err := disk.Content(name)
	testutil.Must(t, err)
	content[300] ^= 1
	testutil.Must(t, disk.Put(name, content))
	if _, found := openKeeper(t, disk); found.Kept.Slot != 20 || found.Kept.Previous != 0 || len(found.Damaged) != 1 {
		t.Fatalf("found %+v, want slot 20 and one damaged file", found)
	}
}

func TestOpenFailsOnUnknownFormatVersion(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	k, _ := openKeeper(t, disk)
	mustSave(t, k, stateAt(10, 600))
	name := dataDir + "/000000000000000a.snapshot"
	content, err := disk.Content(name)
	testutil.Must(t, err)
	testutil.Must(t, disk.Put(name, snapshot.WithVersion(content, 2)))
	var unknown *snapshot.UnknownError
	if _, _, err := snapshot.Open(testOptions(disk)); !errors.As(err, &unknown) ||
		!strings.Contains(err.Error(), "format version 2 is unknown") {
		t.Fatalf("Open = %v, want an UnknownError with the reason", err)
	}
	testutil.Must(t, disk.Put(name, snapshot.WithVersion(content, 1)))
	openKeeper(t, disk)
}
