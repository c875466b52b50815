package sim

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
)

// A World is one simulated run of a Scenario, and its objections are the violations that its checkers have found. Draw
// returns the random scenario of a seed. Faults occur in a run's first phase. In the second, the core (a quorum, and
// the nodes that it needs) is repaired and must make progress.

// Each scenario in testdata failed when it was added, and its file is named after the bug. test/mutants checks that it
// still fails with that bug.
func TestRegressionScenariosPass(t *testing.T) {
	files, err := filepath.Glob("testdata/*.json")
	if err != nil || len(files) == 0 {
		t.Fatalf("found %d scenarios in testdata, error %v", len(files), err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		s, err := Parse(text)
		if err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		if r := Run(&s, nil); len(r.Objections) > 0 {
			t.Errorf("%s: after %d events: %v", file, r.FailedAtEvent, r.Objections[0])
		}
	}
}

func TestAScenarioIsReadStrictly(t *testing.T) {
	s := Draw(3)
	text, err := json.Marshal(s)
	if err != nil {
		t.Fatal(err)
	}
	again, err := Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	if second, _ := json.Marshal(again); !bytes.Equal(text, second) {
		t.Errorf("scenario %s is parsed as %s", text, second)
	}
	for _, bad := range []string{"", "{}", `{"seeds":1}`, strings.Replace(string(text), `"users":`, `"users":-`, 1)} {
		if _, err := Parse([]byte(bad)); err == nil {
			t.Errorf("%q was accepted", bad)
		}
	}
}

// In the second phase, the core must serve reads and writes. The test drops the answers to one or the other.
func TestTheSecondPhaseDemandsReadsAndWrites(t *testing.T) {
	for name, lost := range map[string]func(paxos.Message) bool{
		"reads":  func(m paxos.Message) bool { _, is := m.(paxos.ReadIs); return is },
		"writes": func(m paxos.Message) bool { _, is := m.(paxos.Settled); return is },
	} {
		for seed := uint64(1); seed <= 5; seed++ {
			s := faultFreeScenario(seed)
			s.Safety = 8 * second
			w := newWorld(&s, nil)
			w.drop = func(e paxos.Envelope) bool { return w.coreHealed && !w.allHealed && lost(e.Message) }
			if r := w.run(); len(r.Objections) == 0 || r.Objections[0].Checker != "liveness" {
				t.Errorf("seed %d: answers to %s were dropped, but the objections are %v", seed, name, r.Objections)
			}
		}
	}
}

// Only an injected disk error may end a process. Here the disk is set to fail much later, and the process ends with
// another error.
func TestBrokenInvariantIsReportedDespiteInjectedDiskFault(t *testing.T) {
	s := faultFreeScenario(1)
	w := newWorld(&s, nil)
	w.runUntil(5*second, nil)
	h := w.byID["learner1"][0]
	w.injectDiskFault(h, DiskError, 1000, func(memfs.Op) *memfs.Fault { return &memfs.Fault{Err: errDisk} })
	w.handleFatalError(h.processes[0], errors.New("broken invariant"))
	if len(w.objections) != 1 || w.objections[0].Checker != "broken" {
		t.Errorf("objections = %v, want one from the checker \"broken\"", w.objections)
	}
}

// The history has forty writes with unknown outcomes, and a read of a value that none of them wrote. Trying all their
// orders would take too long.
func TestUndecidableHistoryFailsTheCheck(t *testing.T) {
	s := faultFreeScenario(1)
	w := newWorld(&s, nil)
	for i := range 40 {
		w.history = append(w.history, &call{user: i, kind: put, key: "k1", value: strings.Repeat("x", i+1), begun: 1})
	}
	w.history = append(w.history, &call{user: 40, kind: read, key: "k1", value: "y", begun: 2, ended: 3, status: done})
	w.checkHistory()
	if len(w.objections) != 1 || w.objections[0].Checker != "linearizable" ||
		!strings.Contains(w.objections[0].Text, "could not be decided") {
		t.Errorf("objections = %v, want one that says linearizability could not be decided", w.objections)
	}
}

func BenchmarkWorld(b *testing.B) {
	var events int64
	for i := range b.N {
		s := Draw(uint64(i%200 + 1))
		events += Run(&s, nil).Events
	}
	b.ReportMetric(float64(events)/b.Elapsed().Seconds(), "events/s")
}

// faultFreeScenario returns a scenario whose only faults are those that the test injects.
func faultFreeScenario(seed uint64) Scenario {
	return Scenario{
		Seed: seed, Acceptors: 3, Proposers: 3, Learners: 2, Clients: 1, Users: 4,
		ElectionTicks: 10, HeartbeatTicks: 2, Window: 8, Batch: 4,
		PageBytes: 1 << 16, SnapshotSlots: 1000, SegmentBytes: 16384, ChunkBytes: 8000, LogBytes: 1 << 14,
		Network:   Network{Least: 300, Most: 8000, Bandwidth: gigabit},
		SyncLeast: 100, SyncMost: 5000, Drift: 2, Think: 30_000, Safety: 1, Healing: healingTimeouts,
	}
}

// leaders returns the proposers that believe that they lead.
func (w *World) leaders() (list []paxos.NodeID) {
	for _, h := range w.hosts {
		for _, p := range h.processes {
			if p.proposer != nil && p.proposer.Status().Leading {
				list = append(list, h.id)
			}
		}
	}
	return list
}
