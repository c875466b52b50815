//go:build full

package crash

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
)

func newRNG(seed uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, 1)) }

// diskWithUnsyncedSectors returns a disk with a file that has this many unsynced sectors.
func diskWithUnsyncedSectors(t *testing.T, sectors int) *memfs.Disk {
	t.Helper()
	d := memfs.NewWith(dataDir)
	f, err := d.Create(dataDir + "/f")
	if err == nil {
		err = d.SyncDir(dataDir)
	}
	if err == nil {
		_, err = f.WriteAt(make([]byte, sectors*wal.SectorBytes), 0)
	}
	if err == nil {
		err = f.Sync()
	}
	if err == nil {
		_, err = f.WriteAt([]byte(strings.Repeat("x", sectors*wal.SectorBytes)), 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestEverySurvivingStateIsTriedOnce(t *testing.T) {
	images := map[uint64]bool{}
	var list []string
	forEachCrashState(diskWithUnsyncedSectors(t, 6), 64, 10, newRNG(1), func(after *memfs.Disk, choices []int) bool {
		images[after.Fingerprint()] = true
		list = append(list, fmt.Sprint(choices))
		return true
	})
	if len(images) != 64 || len(list) != 64 {
		t.Errorf("%d tries gave %d distinct disks, want 64 of each", len(list), len(images))
	}
	if slices.Sort(list); len(slices.Compact(list)) != 64 {
		t.Error("a state was tried twice")
	}
}

func TestSamplingTriesSystematicChoicesFirst(t *testing.T) {
	var list []string
	forEachCrashState(diskWithUnsyncedSectors(t, 10), 64, 200, newRNG(1), func(after *memfs.Disk, choices []int) bool {
		list = append(list, strings.Trim(strings.ReplaceAll(fmt.Sprint(choices), " ", ""), "[]"))
		return true
	})
	if len(list) != 200 {
		t.Errorf("%d states were tried, want 200", len(list))
	}
	for _, want := range []string{"0000000000", "1111111111", "0000100000", "1111011111", "1110000000", "0000000111"} {
		if !slices.Contains(list[:60], want) {
			t.Errorf("%s is not among the first", want)
		}
	}
	slices.Sort(list)
	if n := len(slices.Compact(list)); n != 200 {
		t.Errorf("of 200 tries %d differ", n)
	}
}

func TestEnumerationStopsOnRequest(t *testing.T) {
	for _, maxExhaustive := range []int{1, 1 << 20} {
		n := 0
		forEachCrashState(diskWithUnsyncedSectors(t, 8), maxExhaustive, 100, newRNG(1),
			func(*memfs.Disk, []int) bool { n++; return n < 7 })
		if n != 7 {
			t.Errorf("%d tries, want 7", n)
		}
	}
}

// Each point is printed as: completed changes, completed sectors of the next write, whether a sync failed, and the size
// of the file b.
func TestRecordingFSAnnouncesEveryCrashPoint(t *testing.T) {
	d := memfs.NewWith(dataDir)
	var points []string
	fs := &recordingFS{disk: d, onPoint: func(p crashPoint, d *memfs.Disk) {
		size := int64(-1)
		if f, err := d.Open(dataDir + "/b"); err == nil {
			size, _ = f.Size()
		}
		points = append(points, fmt.Sprint(p.change, p.sectors, p.failed, size))
	}}
	f, err := fs.Create(dataDir + "/a")
	if err == nil {
		err = fs.Rename(dataDir+"/a", dataDir+"/b")
	}
	if err == nil {
		_, err = f.WriteAt(make([]byte, 1200), 500)
	}
	if err == nil {
		err = f.SyncData()
	}
	if err == nil {
		_, err = fs.Open(dataDir + "/b")
	}
	if err == nil {
		err = fs.Remove(dataDir + "/b")
	}
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"0 0 false -1", "1 0 false -1", "2 0 false 0", "2 1 false 512", "2 2 false 1024", "2 3 false 1536", "3 0 false 1700", "3 0 true 1700", "4 0 false 1700"}
	if !slices.Equal(points, want) {
		t.Errorf("crash points = %q, want %q", points, want)
	}
}

func TestCrashPathParsesWhatItPrints(t *testing.T) {
	for _, text := range []string{"acceptor:7", "acceptor:0/105+4!0.1.0.1/4fk/9!0", "learner:0/3k/0!0.0.2", "learner:12/7!0"} {
		p, err := parseCrashPath(text)
		if err != nil || p.String() != text {
			t.Errorf("parseCrashPath(%s) = %v, %v", text, p, err)
		}
	}
	for _, text := range []string{"", "acceptor", "proposer:1", "acceptor:x", "acceptor:1/2", "acceptor:1/!0", "acceptor:1/2!x", "acceptor:1/2+!0", "acceptor:1//"} {
		if p, err := parseCrashPath(text); err == nil {
			t.Errorf("parseCrashPath(%s) = %v, want an error", text, p)
		}
	}
}
