//go:build full

package crash

import (
	"context"
	"runtime"
	"slices"
	"strings"
	"testing"

	"paxos/internal/disk/wal/memfs"
)

// smallBounds limits the number of crash states, for tests that check one thing.
var smallBounds = bounds{maxExhaustive: 32, samples: 32, recrashEvery: 64, killEvery: 16, damageEvery: 64}

// explore crashes a lifecycle, a sequence of disk operations of one node, at every point. It returns the counts of the
// checked states.
func explore(e *explorer) (Sums, *Failure) { return exploreLifecycle(e, newLifecycle(e.kind, e.seed)) }

func exploreLifecycle(e *explorer, l lifecycle) (Sums, *Failure) {
	sums := Sums{}
	e.add = func(more Sums) {
		for name, n := range more {
			sums[name] += n
		}
	}
	failed := e.run(l)
	return sums, failed
}

func TestEveryCrashStateIsRecovered(t *testing.T) {
	s := &Runner{First: 2, States: 2000, Workers: runtime.NumCPU()}
	sums, failed := s.Run(context.Background())
	if failed != nil {
		t.Fatal(failed)
	}
	if sums[statesKey] < 2000 || sums[lifecyclesKey] < 2 {
		t.Errorf("too little happened: %v", sums)
	}
	t.Log(sums)
}

// The handwritten lifecycles of seed 0 must create each kind of file, and their truncations must remove some segments.
func TestFixedLifecyclesLeaveEveryKindOfFile(t *testing.T) {
	for kind, suffixes := range map[string][]string{"acceptor": {"identity", ".wal"}, "learner": {"identity", ".snapshot", ".incoming", ".damaged"}} {
		disk, _ := runLifecycle(t, newLifecycle(kind, 0))
		for _, suffix := range suffixes {
			if len(filesWithSuffix(disk, suffix)) == 0 {
				t.Errorf("%s: no file that ends in %s: %v", kind, suffix, disk.Files())
			}
		}
		if segments := filesWithSuffix(disk, ".wal"); kind == "acceptor" &&
			(segments[0] < "0000000000000004.wal" || len(segments) < 3) {
			t.Errorf("the segments are %v", segments)
		}
	}
}

// checkDamaged must reject a disk that has silently lost data.
func TestCheckDamagedDetectsARolledBackJournal(t *testing.T) {
	seen := 0
	for seed := uint64(1); seed < 40; seed++ {
		l := newLifecycle("acceptor", seed)
		disk, batch := runLifecycle(t, l)
		content, err := disk.Content(batch.name)
		if err != nil {
			t.Fatal(err)
		}
		clear(content[batch.from:batch.to])
		dmg := damage{kind: "the last batch is gone", files: []string{batch.name}, content: [][]byte{content},
			unwritten: true}
		rolledBack, err := dmg.apply(disk)
		if err != nil {
			t.Fatal(err)
		}
		v, err := l.driver.fork().checkDamaged(rolledBack.Clone(), dmg)
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if v != lastBatchLost {
			continue // The batch was the first of its segment, so the next segment reveals the loss.
		}
		seen++
		dmg.unwritten = false
		if v, err := l.driver.fork().checkDamaged(rolledBack, dmg); err == nil ||
			!strings.Contains(err.Error(), "were acknowledged") {
			t.Errorf("checkDamaged = %q, %v; want an error for a lost acknowledged batch", v, err)
		}
	}
	if seen < 3 {
		t.Errorf("only %d journals were rolled back, want at least 3", seen)
	}
}

// runLifecycle returns the disk of a finished lifecycle, and its last batch.
func runLifecycle(t *testing.T, l lifecycle) (*memfs.Disk, extent) {
	t.Helper()
	disk := memfs.NewWith(dataDir)
	fs, err := (&explorer{lifecycle: l}).runNode(disk, l.driver, l.steps, nil)
	if err != nil {
		t.Fatal(err)
	}
	return disk, fs.lastBatch
}

func TestEveryKindOfDamageIsApplied(t *testing.T) {
	disk, batch := runLifecycle(t, newLifecycle("acceptor", 3))
	tried := map[string]int{}
	if err := forEachDamage(disk, batch, newRNG(1),
		func(dmg damage) bool { tried[dmg.kind]++; return true }); err != nil {
		t.Fatal(err)
	}
	size := 0
	for _, name := range disk.Files() {
		b, _ := disk.Content(name)
		size += len(b)
	}
	if tried["flip"] != size {
		t.Errorf("%d flips in %d bytes", tried["flip"], size)
	}
	for _, what := range []string{"sector zeroed", "sector half zeroed", "cut", "gone", "swapped"} {
		if tried[what] == 0 {
			t.Errorf("no %s among %v", what, tried)
		}
	}
	before, now := disk.Clone(), disk.Clone()
	b, err := now.Content(batch.name)
	if err != nil {
		t.Fatal(err)
	}
	b[batch.from+9]++
	if err := now.Put(batch.name, b); err != nil {
		t.Fatal(err)
	}
	list, err := staleSectors(before, now, batch)
	if err != nil || len(list) != 1 || list[0].unwritten || !slices.Equal(list[0].files, []string{batch.name}) {
		t.Errorf("the stale sectors are %v, %v", list, err)
	}
}
