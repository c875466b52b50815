package salvage

import (
	"errors"
	"fmt"
	"testing"

	"paxos/paxos"
)

var ours, theirs = paxos.ClusterID{1}, paxos.ClusterID{2}

func state(name string, slot paxos.Slot) Holding {
	return Holding{Name: name, Cluster: ours, Base: slot}
}

// votes returns a journal in which each value was proposed by the leader of its ballot.
func votes(name string, first, last paxos.Slot, round paxos.Number) Holding {
	return Holding{Name: name, Cluster: ours, Votes: []Run{{first, last, paxos.Ballot{Number: round}, round}}}
}

func (h Holding) with(change func(*Holding)) Holding {
	change(&h)
	return h
}

func by(author paxos.Number, next paxos.Slot) func(*Holding) {
	return func(h *Holding) { h.History = &paxos.History{Next: next, Eras: paxos.ExtendEras(nil, 1, author)} }
}

func summary(holdings []Holding, o Options) string {
	p, err := NewPlan(holdings, o)
	if errors.As(err, new(*ConflictError)) {
		return "conflict"
	}
	text := "empty"
	if p.Base >= 0 {
		text = holdings[p.Base].Name
	}
	for _, s := range p.Steps {
		text += fmt.Sprintf(" %s:%d-%d", holdings[s.Source].Name, s.First, s.Last)
	}
	if p.IsOlder() {
		text += " older"
	}
	return text
}

func TestPlan(t *testing.T) {
	damaged := func(h *Holding) { h.Damage = "a flipped byte" }
	foreign := func(h *Holding) { h.Cluster = theirs }
	aside := func(h *Holding) { h.Optional = true }
	for _, c := range []struct {
		name, want string
		holdings   []Holding
	}{
		{"the newest base", "b", []Holding{state("a", 5), state("b", 9)}},
		{"no base", "empty j:1-4", []Holding{votes("j", 1, 4, 1)}},
		{"the highest ballot", "a j:6-6 k:7-8 j:9-9",
			[]Holding{state("a", 5), votes("j", 1, 9, 1), votes("k", 7, 8, 2)}},
		{"a gap", "a j:6-7", []Holding{state("a", 5), votes("j", 6, 7, 1), votes("k", 9, 9, 1)}},
		{"a damaged base", "a older", []Holding{state("a", 5), state("b", 9).with(damaged)}},
		{"journals pass it", "a j:6-9", []Holding{state("a", 5), state("b", 9).with(damaged), votes("j", 1, 9, 1)}},
		{"another cluster", "conflict", []Holding{state("a", 5), votes("j", 6, 9, 1).with(foreign)}},
		{"another cluster aside", "a", []Holding{state("a", 5), state("b", 9).with(foreign).with(aside)}},
		{"a replaced cluster", "a", []Holding{state("b", 5).with(foreign),
			state("a", 90).with(func(h *Holding) { h.Replaces = []paxos.ClusterID{theirs} })}},
		{"another history", "conflict", []Holding{state("a", 5).with(by(1, 6)), state("b", 9).with(by(3, 10))}},
		{"another history aside", "a",
			[]Holding{state("a", 5).with(by(1, 6)), votes("j", 1, 9, 3).with(by(3, 10)).with(aside)}},
		{"a vote that was not chosen", "a j:6-7 older",
			[]Holding{state("a", 5), votes("j", 6, 7, 3).with(by(3, 9)), votes("k", 8, 8, 1)}},
	} {
		if got := summary(c.holdings, Options{}); got != c.want {
			t.Errorf("%s: the plan is %q, not %q", c.name, got, c.want)
		}
	}
}

func TestOptionsChooseAReplacedCluster(t *testing.T) {
	successor := Holding{Name: "b", Cluster: theirs, Base: 90, Replaces: []paxos.ClusterID{ours}}
	holdings := []Holding{state("a", 5), votes("j", 1, 9, 1), successor}
	if got := summary(holdings, Options{Cluster: ours}); got != "a j:6-9" {
		t.Errorf("the plan is %q", got)
	}
}

func TestOptionsLeaveTheEntriesOut(t *testing.T) {
	holdings := []Holding{state("a", 5), state("b", 7), votes("j", 1, 9, 1)}
	for o, want := range map[Options]string{{Only: "a"}: "a", {NoEntries: true}: "b"} {
		if got := summary(holdings, o); got != want {
			t.Errorf("%+v: the plan is %q, not %q", o, got, want)
		}
	}
}
