//go:build release

package model

import (
	"context"
	"strings"
	"testing"

	"paxos/acceptor"
	"paxos/internal/base/raced"
	"paxos/paxos"
	"paxos/proposer"
)

// forgetfulAcceptor is an acceptor that restarts without its promises.
type forgetfulAcceptor struct{ *acceptor.Acceptor }

func (f forgetfulAcceptor) Restore(r paxos.Record) error {
	if r.RecordKind() == paxos.PromisedKind {
		return nil
	}
	return f.Acceptor.Restore(r)
}

// unpersistedAcceptor is an acceptor that does not persist its promises.
type unpersistedAcceptor struct{ *acceptor.Acceptor }

func (u unpersistedAcceptor) Step(e paxos.Envelope) paxos.Effects {
	out := u.Acceptor.Step(e)
	if _, ok := e.Message.(paxos.Prepare); ok {
		out.Persist = nil
	}
	return out
}

// doubleCountingProposer counts one acceptor's message as if two had sent it.
type doubleCountingProposer struct{ *proposer.Proposer }

func (b doubleCountingProposer) Step(e paxos.Envelope) paxos.Effects {
	other := map[paxos.NodeID]paxos.NodeID{"a1": "a2", "a2": "a3", "a3": "a1"}[e.From]
	out := b.Proposer.Step(e)
	if other == "" || e.Message.Kind() != paxos.KindPromise && e.Message.Kind() != paxos.KindAccepted {
		return out
	}
	e.Message = replaceStore(e.Message, paxos.StoreIn(stores, e.From), paxos.StoreIn(stores, other))
	e.From = other
	return mergeEffects(out, b.Proposer.Step(e))
}

func newDoubleCounter(p *proposer.Proposer) proposerRole { return doubleCountingProposer{p} }

// plantedBugs lists the planted bugs, each with the checker that must report it.
var plantedBugs = map[string]struct {
	opts     Options
	checker  string
	maxSteps int // the most steps that the trace may have
	slow     bool
}{
	"an acceptor restarts without its promises, and writes a lower ballot": {
		Options{Campaigns: [2]int{1, 1}, Commands: 1, Slots: 1, Crashes: 1, bug: plantedBug{
			acceptor: func(a *acceptor.Acceptor) acceptorRole {
				return forgetfulAcceptor{a}
			}}}, "promise-regress", 6, false},
	"a crash loses a promise that was written": {
		Options{Campaigns: [2]int{1, 1}, Commands: 2, Slots: 1, Crashes: 1, bug: plantedBug{
			losesRecord: func(r paxos.Record) bool {
				return r.RecordKind() == paxos.PromisedKind
			}}}, "promise-regress", 6, false},
	"a proposer counts one promise as two, and two values are chosen": {
		Options{Campaigns: [2]int{1, 1}, Commands: 2, Slots: 1, NoSymmetry: true,
			bug: plantedBug{onlyChecker: "one-value-per-slot", proposer: newDoubleCounter}},
		"one-value-per-slot", 12, true},
	"a crash loses a vote that was written": {
		Options{Campaigns: [2]int{1, 1}, Commands: 2, Slots: 1, Crashes: 1,
			bug: plantedBug{onlyChecker: "safe-proposal",
				losesRecord: func(r paxos.Record) bool {
					return r.RecordKind() == paxos.AcceptedKind
				}}}, "safe-proposal", 20, true},
	"a crash loses a promise that was already sent": {
		Options{Campaigns: [2]int{1, 1}, Slots: 1, Crashes: 1, Lives: true, bug: plantedBug{onlyChecker: "clone",
			losesRecord: func(r paxos.Record) bool {
				return r.RecordKind() == paxos.PromisedKind
			}}}, "clone", 12, false},
	"an acceptor promises before it writes": {
		Options{Campaigns: [2]int{1, 0}, Slots: 1, bug: plantedBug{
			acceptor: func(a *acceptor.Acceptor) acceptorRole {
				return unpersistedAcceptor{a}
			}}}, "promise-regress", 2, false},
	"an acceptor writes records that it cannot restore": {
		Options{Campaigns: [2]int{1, 0}, Slots: 1, bug: plantedBug{
			acceptor: func(a *acceptor.Acceptor) acceptorRole {
				return doubleWritingAcceptor{a}
			}}}, "broken", 2, false},
	"a proposer ignores the votes in promises": {
		Options{Campaigns: [2]int{1, 1}, Commands: 2, Slots: 1,
			bug: plantedBug{rewrite: func(_ uint8, e paxos.Envelope) paxos.Envelope {
				if m, ok := e.Message.(paxos.Promise); ok {
					m.Entries = nil
					e.Message = m
				}
				return e
			}}}, "safe-proposal", 20, true},
	"a proposer counts one promise as two": {
		Options{Campaigns: [2]int{1, 1}, Commands: 2, Slots: 1, NoSymmetry: true,
			bug: plantedBug{onlyChecker: "safe-proposal", proposer: newDoubleCounter}}, "safe-proposal", 20, false},
	"a proposer counts one vote as two": {
		Options{Campaigns: [2]int{1, 0}, Commands: 1, Slots: 1, NoSymmetry: true,
			bug: plantedBug{onlyChecker: "acknowledged", proposer: newDoubleCounter}}, "acknowledged", 20, false},
	"an acceptor votes under another ballot than the proposal's": {
		Options{Campaigns: [2]int{1, 1}, Commands: 2, Slots: 1,
			bug: plantedBug{rewrite: func(index uint8, e paxos.Envelope) paxos.Envelope {
				if m, ok := e.Message.(paxos.Accept); ok {
					m.Ballot = paxos.Ballot{Number: 2, Proposer: "p2", Start: 1}
					e.Message = m
				}
				return e
			}}}, "one-value-per-ballot", 20, true},
	"an acceptor stores a watermark that is one too high": {
		Options{Campaigns: [2]int{1, 1}, Commands: 2, Slots: 2,
			bug: plantedBug{rewrite: func(_ uint8, e paxos.Envelope) paxos.Envelope {
				if m, ok := e.Message.(paxos.Accept); ok {
					m.Chosen++
					e.Message = m
				}
				return e
			}}}, "watermark", 20, true},
	"a learner counts votes across ballots": {
		Options{Campaigns: [2]int{1, 0}, Commands: 1, Slots: 1, Learner: true,
			bug: plantedBug{rewrite: rewriteLearnBallots}},
		"applied-chosen", 20, false},
	"a new learner that receives all votes counts them across ballots": {
		Options{Campaigns: [2]int{1, 0}, Commands: 1, Slots: 1, bug: plantedBug{rewrite: rewriteLearnBallots}},
		"applied-chosen", 20, false},
}

// rewriteLearnBallots gives all votes that a learner receives one made-up ballot, so that it counts votes across
// ballots.
func rewriteLearnBallots(_ uint8, e paxos.Envelope) paxos.Envelope {
	if m, ok := e.Message.(paxos.Learn); ok {
		votes := append([]paxos.Vote(nil), m.Votes...)
		for i := range votes {
			votes[i].Ballot = paxos.Ballot{Number: 1, Proposer: "p9"}
		}
		m.Votes = votes
		e.Message = m
	}
	return e
}

func TestEveryPlantedBugIsFoundWithAShortTrace(t *testing.T) {
	for name, c := range plantedBugs {
		if c.slow && raced.On {
			continue // takes minutes with the race detector
		}
		t.Run(name, func(t *testing.T) {
			c.opts.Window, c.opts.Workers, c.opts.States = 2, 2, 3_000_000
			r, err := Run(context.Background(), c.opts)
			switch {
			case err != nil:
				t.Fatal(err)
			case r.Violation == nil:
				t.Fatalf("no violation was found: %+v", r)
			case r.Violation.Checker != c.checker:
				t.Errorf("%s reports %q; want a report from %s", r.Violation.Checker, r.Violation.Text, c.checker)
			}
			steps := 0
			for _, line := range r.Violation.Trace {
				if !strings.HasPrefix(line, " ") {
					steps++
				}
			}
			if steps != r.Depth+1 || steps > c.maxSteps ||
				strings.Contains(strings.Join(r.Violation.Trace, ""), "is lost") {
				t.Errorf("a trace of %d steps to depth %d; want at most %d", steps, r.Depth+1, c.maxSteps)
			}
			t.Logf("%d states; %s: %s\n%s", r.States, r.Violation.Checker, r.Violation.Text,
				strings.Join(r.Violation.Trace, "\n"))
		})
	}
}
