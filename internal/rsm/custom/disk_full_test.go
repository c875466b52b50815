//go:build full

package custom

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

// testLearner calls a Machine as a learner does, to apply a reference log to a DiskMachine. Its fields survive a crash.
type testLearner struct {
	*referenceLog
	rng        *rand.Rand
	disk       *diskHashChain
	isSyncer   bool
	fullStates []*State
	snapshots  []*State // at most two, the older first
	counts     map[string]int
}

func (l *testLearner) oldestSnapshot() paxos.Slot {
	if len(l.snapshots) < 2 {
		return 0
	}
	return l.snapshots[0].Applied() - 1
}

func (l *testLearner) save(s *State) error {
	return l.disk.write(func() { l.snapshots = append(l.snapshots[max(0, len(l.snapshots)-1):], s) })
}

func (l *testLearner) start() (m *Machine, err error) {
	if l.isSyncer {
		m = newMachine(syncedChain{l.disk}, l.oldestSnapshot)
	} else {
		m = newMachine(l.disk, l.oldestSnapshot)
	}
	if n := len(l.snapshots); n > 0 {
		err = m.Restore(l.snapshots[n-1])
	}
	if m.Replaying() {
		l.counts["replays"]++
	}
	return m, errors.Join(err, m.Start())
}

// runOnce runs the learner until it crashes, or has committed the whole log.
func (l *testLearner) runOnce() error {
	m, err := l.start()
	defer m.Stop()
	var unsaved *State
	for wanted := false; err == nil && int(m.Applied()) <= len(l.slots); {
		switch roll := l.rng.IntN(40); {
		case roll == 0: // the acceptors have truncated its next slots
			state := l.fullStates[min(len(l.fullStates), int(m.Applied())+l.rng.IntN(5))-1]
			if unsaved, wanted, err = nil, false, l.save(state); err == nil {
				l.counts["transfers"]++
				err = m.Restore(state)
			}
		case roll < 10 && unsaved != nil:
			unsaved, err = nil, l.save(unsaved)
		case roll < 18 && unsaved == nil && wanted:
			wanted = false
			unsaved, err = saveAndLoad(m.FreezePartial())
		case roll < 18:
			err = m.Commit()
		default:
			err = l.applyNext(m)
			wanted = wanted || m.SnapshotDue()
		}
	}
	if err != nil {
		return err
	}
	return m.Commit()
}

// run crashes the learner at the given crash point, and often again while it recovers. It reports whether that point
// was reached.
func (l *testLearner) run(point int) (crashed bool) {
	l.disk.crashIn = point
	err := l.runOnce()
	for l.rng = rand.New(rand.NewPCG(l.rng.Uint64(), uint64(point))); errors.Is(err, errCrash); err = l.runOnce() {
		crashed, l.disk.crashIn = true, l.rng.IntN(60)-30
		if l.counts["crashes"]++; l.isSyncer {
			l.disk.versions = l.disk.versions[:1+l.rng.IntN(len(l.disk.versions))]
		}
		if l.disk.maxBatch > 0 { // a new version of the program may change MaxBatch
			l.disk.maxBatch = 1 + l.rng.IntN(3)
		}
		if len(l.snapshots) == 2 && l.snapshots[1].data == nil && l.rng.IntN(3) == 0 {
			l.counts["damaged snapshots"]++
			l.snapshots = l.snapshots[:1]
		}
	}
	if got := l.disk.committed().Chain; err != nil || got != l.chain {
		l.t.Fatalf("after a crash at point %d, the state is %v, want %v; the error is %v", point, got, l.chain, err)
	}
	return crashed
}

func TestDiskMachineSurvivesACrashAtEveryPoint(t *testing.T) {
	seeds, counts := testutil.Size[uint64](3, 60), map[string]int{}
	for seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			h := newRandomLog(t, seed)
			fullStates := h.fullStates(newDiskChain())
			for point, crashed := 0, true; crashed; point++ {
				l := testLearner{referenceLog: h, rng: rand.New(rand.NewPCG(seed, 1)), disk: newDiskChain(),
					isSyncer: seed%2 == 1, fullStates: fullStates, counts: counts}
				l.disk.maxBatch = int(seed % 3)
				crashed = l.run(point)
			}
		})
	}
	if t.Log(counts); len(counts) < 4 {
		t.Error("some kinds of event never happened")
	}
}
