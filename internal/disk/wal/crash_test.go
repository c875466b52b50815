package wal_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/test/support/testutil"
)

// A journal consists of segment files, and each Sync writes one batch of records. A roll is the switch to the next
// segment, and a link is an empty batch that names that segment. A batch is torn if a crash has left some of its
// sectors unwritten.

var errPowerFailure = errors.New("power failure")

// crashModel uses a journal across crashes, and tracks which records the journal must hold.
type crashModel struct {
	disk    *memfs.Disk
	created bool     // Open has succeeded once, so the journal exists
	synced  []string // must survive every crash
	pending []string // of an unfinished Sync; all or none must survive
	dropped int      // this many records at the start of synced may be gone, in whole segments
}

// run opens the journal, and writes a batch for each round, or drops segments for a nil round. It stops at the first
// error.
func (model *crashModel) run(t *testing.T, rounds [][]int) error {
	t.Helper()
	opts := smallOptions(!model.created)
	var at uint64
	opts.AtBatch = func(p wal.Position) { at = p.Segment }
	recordsIn := map[uint64]int{} // the number of synced records in each segment
	var got []string
	j, err := wal.Open(model.disk, dataDir, testBinding, opts, func(kind byte, payload []byte) error {
		got = append(got, formatRecord(kind, payload))
		recordsIn[at]++
		return nil
	})
	if err != nil {
		return err
	}
	model.check(t, got)
	model.created = true
	for _, sizes := range rounds {
		if sizes == nil {
			drop := j.Position().Segment
			for number, n := range recordsIn {
				if number < drop {
					model.dropped += n
				}
			}
			if err := j.DropBefore(drop); err != nil {
				return err
			}
			continue
		}
		for i, n := range sizes {
			kind, payload := byte(i), testPayload(len(model.synced)+i, n)
			j.Append(kind, payload)
			model.pending = append(model.pending, formatRecord(kind, payload))
		}
		if err := j.Sync(); err != nil {
			return err
		}
		recordsIn[j.Position().Segment] += len(model.pending)
		model.synced, model.pending = append(model.synced, model.pending...), nil
	}
	return j.Close()
}

// check verifies that a journal holds all synced records, all or none of the pending records, and nothing else. From
// then on, the records that it found count as synced.
func (model *crashModel) check(t *testing.T, got []string) {
	t.Helper()
	for start := 0; start <= model.dropped; start++ {
		if slices.Equal(got, model.synced[start:]) {
			model.synced, model.pending, model.dropped = got, nil, 0
			return
		}
		if slices.Equal(got, slices.Concat(model.synced[start:], model.pending)) {
			model.synced, model.pending, model.dropped = got, nil, 0
			return
		}
	}
	t.Fatalf("found %d records; %d were synced (the first %d may be dropped), %d pending:\n got %.20q\nwant %.20q",
		len(got), len(model.synced), model.dropped, len(model.pending), got, model.synced)
}

// fork returns an independent copy.
func (model *crashModel) fork() *crashModel {
	out := *model
	out.disk = model.disk.Clone()
	out.synced, out.pending = slices.Clone(model.synced), slices.Clone(model.pending)
	return &out
}

// failFrom simulates a power failure: the n-th operation from now and all later ones fail.
func failFrom(disk *memfs.Disk, n int) {
	last := disk.Ops() + n
	disk.Inject(func(op memfs.Op) *memfs.Fault {
		if op.N >= last {
			return &memfs.Fault{Err: errPowerFailure}
		}
		return nil
	})
}

// forEachCrashOutcome calls try once for each possible outcome of a crash, or for a sample if there are many. It passes
// the argument for Disk.Crash that selects that outcome.
func forEachCrashOutcome(disk *memfs.Disk, try func(pick func(int) int)) {
	outcomes := 1
	disk.Clone().Crash(func(n int) int { outcomes = min(outcomes*n, 1<<20); return 0 })
	const maxOutcomes = 200
	if outcomes <= maxOutcomes {
		for outcome := range outcomes {
			rest := outcome
			try(func(n int) int { defer func() { rest /= n }(); return rest % n })
		}
		return
	}
	try(memfs.Lose)
	try(memfs.Keep)
	for seed := range uint64(maxOutcomes - 2) {
		try(rand.New(rand.NewPCG(seed, 1)).IntN)
	}
}

// Each scenario lists the record sizes of its batches; nil drops the old segments. They cover the creation, batches of
// one and of several sectors, rolls with and without a link, a segment that is sized for a large batch, and a drop. A
// record of 6*504-49 bytes fills a segment: six sectors, less the batch's and the record's framing.
var scenarios = map[string][][]int{
	"create, append, roll":                               {{5, 5}, {900}, {1200}, {1200}, {10}},
	"roll behind the first batch, larger than a segment": {{6*504 - 49}, {10}, {5000}, {7}},
	"drop":             {{1500}, {1500}, {1500}, {1500}, nil, {40}},
	"drop at the roll": {{1500}, {1500}, {1200}, {1300, 150}, nil, {1}},
}

// countOperations returns the number of disk operations of a scenario without faults.
func countOperations(t *testing.T, rounds [][]int) int {
	t.Helper()
	model := &crashModel{disk: memfs.NewWith(dataDir)}
	before := model.disk.Ops()
	testutil.Must(t, model.run(t, rounds))
	return model.disk.Ops() - before
}

func TestCrashAtEveryOperation(t *testing.T) {
	for name, rounds := range scenarios {
		t.Run(name, func(t *testing.T) {
			for n := range countOperations(t, rounds) {
				model := &crashModel{disk: memfs.NewWith(dataDir)}
				failFrom(model.disk, n+1)
				if err := model.run(t, rounds); err != nil && !errors.Is(err, errPowerFailure) {
					t.Fatalf("operation %d: %v", n, err)
				}
				forEachCrashOutcome(model.disk, func(pick func(int) int) {
					after := model.fork()
					after.disk.Crash(pick)
					recoverAndAppend(t, after)
				})
			}
		})
	}
}

func recoverAndAppend(t *testing.T, model *crashModel) {
	t.Helper()
	for range 2 {
		if err := model.run(t, [][]int{{33}, {800}}); err != nil {
			t.Fatal(err)
		}
		model.disk.Crash(memfs.Lose)
	}
}

// A process that exits may leave cached pages that never reach the disk. Records that the next process has replayed
// must survive a later crash.
func TestReplayedRecordsAreDurable(t *testing.T) {
	for name, rounds := range scenarios {
		t.Run(name, func(t *testing.T) {
			for n := range countOperations(t, rounds) {
				model := &crashModel{disk: memfs.NewWith(dataDir)}
				failAt(model.disk, n+1)
				if err := model.run(t, rounds); err != nil && !errors.Is(err, errDisk) {
					t.Fatalf("operation %d: %v", n, err)
				}
				model.disk.Kill()
				// The next process opens the journal, and then the power fails.
				j, got, err := openJournal(model.disk, smallOptions(!model.created))
				testutil.Must(t, err)
				model.check(t, got)
				model.created = true
				testutil.Must(t, j.Close())
				forEachCrashOutcome(model.disk, func(pick func(int) int) {
					after := model.fork()
					after.disk.Crash(pick)
					recoverAndAppend(t, after)
				})
			}
		})
	}
}

func TestCrashesAtRandom(t *testing.T) {
	for seed := range uint64(150) {
		rng := rand.New(rand.NewPCG(seed, 3))
		model := &crashModel{disk: memfs.NewWith(dataDir)}
		for range 12 {
			failFrom(model.disk, 5+rng.IntN(60))
			var rounds [][]int
			for range 1 + rng.IntN(10) {
				var sizes []int
				for range 1 + rng.IntN(4) {
					sizes = append(sizes, rng.IntN(1+rng.IntN(2000)))
				}
				rounds = append(rounds, sizes)
			}
			if rng.IntN(4) == 0 {
				rounds = append(rounds, nil)
			}
			if err := model.run(t, rounds); err != nil && !errors.Is(err, errPowerFailure) {
				t.Fatalf("seed %d: %v", seed, err)
			}
			if rng.IntN(3) == 0 {
				model.disk.Kill()
			} else {
				model.disk.Crash(rng.IntN)
			}
		}
	}
}

// The tests above depend on forEachCrashOutcome to produce torn batches.
func TestCrashOutcomesIncludeTornBatches(t *testing.T) {
	model := &crashModel{disk: memfs.NewWith(dataDir)}
	testutil.Must(t, model.run(t, [][]int{{1}}))
	j, _ := mustOpen(t, model.disk, smallOptions(false))
	j.Append(1, testPayload(1, 1100))
	model.disk.Inject(func(op memfs.Op) *memfs.Fault {
		if op.Kind == memfs.SyncDataOp {
			return &memfs.Fault{Err: errPowerFailure}
		}
		return nil
	})
	if err := j.Sync(); !errors.Is(err, errPowerFailure) {
		t.Fatal(err)
	}
	found := map[string]int{}
	forEachCrashOutcome(model.disk, func(pick func(int) int) {
		disk := model.disk.Clone()
		disk.Crash(pick)
		before := imageOf(t, disk)[segment(1)]
		_, got := mustOpen(t, disk, smallOptions(false))
		cut := fmt.Sprint(before) != fmt.Sprint(imageOf(t, disk)[segment(1)])
		found[fmt.Sprintf("%d records, cut %v", len(got), cut)]++
	})
	// The batch has three sectors. None, some (six ways) or all of them survive. "cut" means that Open erased it.
	want := map[string]int{"1 records, cut false": 1, "1 records, cut true": 6, "2 records, cut false": 1}
	if fmt.Sprint(found) != fmt.Sprint(want) {
		t.Errorf("got %v, want %v", found, want)
	}
}
