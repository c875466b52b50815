package session_test

import (
	"fmt"
	"testing"

	"paxos/internal/session"
	"paxos/paxos"
)

// benchLoad is a session with one user per command of a batch. Each user submits a command, all are
// proposed, and both learners report the outcomes.
type benchLoad struct {
	s       *session.Session
	submits []paxos.Envelope
	last    paxos.Sequence
	settled int
}

func newBenchLoad(t tester, users int) *benchLoad {
	d := newFixture(t)
	d.s = session.New(session.Config{Node: "c1", Seeds: config, Session: sessionID, Seed: 3, SurveyTicks: 10,
		ResendTicks: 30, RetryTicks: 3,
		AbandonTicks: 1000, KeptOutcomes: 4096, MaxPending: 1 << 16, MaxBytes: 1 << 20})
	d.adoptCluster()
	d.deliver("l1", paxos.Notify{Applied: 5})
	d.deliver("c1", paxos.Directory{Proposers: []paxos.NodeID{"p1"}, Leader: "p1"})
	w := &benchLoad{s: d.s}
	body := make([]byte, 300)
	for i := range users {
		w.submits = append(w.submits, paxos.Envelope{From: paxos.NodeID(fmt.Sprintf("u%d", i)), To: "c1", Message: paxos.Submit{Body: body, Ticks: 150}})
	}
	return w
}

// runRound takes one command of each user from submission to outcome.
func (w *benchLoad) runRound() {
	for _, e := range w.submits {
		w.s.Step(e)
	}
	w.s.Flush()
	notify := paxos.Notify{Applied: 9, Outcomes: make([]paxos.Outcome, len(w.submits))}
	for i := range notify.Outcomes {
		w.last++
		notify.Outcomes[i] = paxos.Outcome{Session: sessionID, Sequence: w.last, Slot: 9}
	}
	w.settled += len(w.s.Step(paxos.Envelope{From: "l1", To: "c1", Message: notify}).Send)
	w.settled += len(w.s.Step(paxos.Envelope{From: "l2", To: "c1", Message: notify}).Send)
}

// BenchmarkCommand measures the session's work per command, with one tick per batch.
func BenchmarkCommand(b *testing.B) {
	for _, users := range []int{1, 64, 512} {
		b.Run(fmt.Sprintf("users=%d", users), func(b *testing.B) {
			w := newBenchLoad(b, users)
			b.ReportAllocs()
			b.ResetTimer()
			for n := 0; n < b.N; n += users {
				w.runRound()
				w.s.Tick()
			}
		})
	}
}

// BenchmarkTick measures a tick while many commands are pending.
func BenchmarkTick(b *testing.B) {
	w := newBenchLoad(b, 50_000)
	for _, e := range w.submits {
		submit := e.Message.(paxos.Submit)
		submit.Ticks = 1 << 40
		e.Message = submit
		w.s.Step(e)
	}
	b.ReportAllocs()
	for b.Loop() {
		w.s.Tick()
	}
}

// A command allocates the answer to its user. Nearly all other allocations are shared by its batch.
func TestCommandAllocations(t *testing.T) {
	const users = 256
	w := newBenchLoad(t, users)
	w.runRound() // the first round allocates the memory that later rounds reuse
	w.runRound()
	rounds := 0
	got := testing.AllocsPerRun(20, func() { w.runRound(); w.s.Tick(); rounds++ }) / users
	if got > 1.2 {
		t.Errorf("a command allocates %.2f times", got)
	}
	if want := (rounds + 2) * users; w.settled != want {
		t.Errorf("%d commands were settled, not %d", w.settled, want)
	}
}
