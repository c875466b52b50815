package salvage

import (
	"errors"
	"fmt"
	"testing"

	"paxos/paxos"
)

var ourCluster, otherCluster = paxos.ClusterID{1}, paxos.ClusterID{2}

// baseHolding describes a source with a base: a saved state that ends at slot.
func baseHolding(name string, slot paxos.Slot) Holding {
	return Holding{Name: name, Cluster: ourCluster, Base: slot}
}

// journalHolding describes a source with votes for the slots first to last. round is their ballot's number, and also
// identifies the leader that created their values (the author).
func journalHolding(name string, first, last paxos.Slot, round paxos.Number) Holding {
	return Holding{Name: name, Cluster: ourCluster, Votes: []Run{{first, last, paxos.Ballot{Number: round}, round}}}
}

func (h Holding) with(change func(*Holding)) Holding {
	change(&h)
	return h
}

// withHistory gives a source a history in which author proposed all slots below next.
func withHistory(author paxos.Number, next paxos.Slot) func(*Holding) {
	return func(h *Holding) { h.History = &paxos.History{Next: next, Eras: paxos.ExtendEras(nil, 1, author)} }
}

// summarizePlan returns "conflict", or the plan's base ("empty" for none), its steps as SOURCE:FIRST-LAST, and "older"
// if it lacks chosen slots.
func summarizePlan(holdings []Holding, o Options) string {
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
	if p.LacksChosenSlots() {
		text += " older"
	}
	return text
}

func TestPlan(t *testing.T) {
	damaged := func(h *Holding) { h.Damage = "a flipped byte" }
	foreign := func(h *Holding) { h.Cluster = otherCluster }
	optional := func(h *Holding) { h.Optional = true } // not named by the user
	for _, c := range []struct {
		name, want string
		holdings   []Holding
	}{
		{"the newest base", "b", []Holding{baseHolding("a", 5), baseHolding("b", 9)}},
		{"no base", "empty j:1-4", []Holding{journalHolding("j", 1, 4, 1)}},
		{"the highest ballot", "a j:6-6 k:7-8 j:9-9",
			[]Holding{baseHolding("a", 5), journalHolding("j", 1, 9, 1), journalHolding("k", 7, 8, 2)}},
		{"a gap", "a j:6-7", []Holding{baseHolding("a", 5), journalHolding("j", 6, 7, 1),
			journalHolding("k", 9, 9, 1)}},
		{"a damaged base", "a older", []Holding{baseHolding("a", 5), baseHolding("b", 9).with(damaged)}},
		{"votes replace a damaged base", "a j:6-9",
			[]Holding{baseHolding("a", 5), baseHolding("b", 9).with(damaged), journalHolding("j", 1, 9, 1)}},
		{"another cluster", "conflict", []Holding{baseHolding("a", 5), journalHolding("j", 6, 9, 1).with(foreign)}},
		{"optional, other cluster", "a",
			[]Holding{baseHolding("a", 5), baseHolding("b", 9).with(foreign).with(optional)}},
		{"a replaced cluster", "a", []Holding{baseHolding("b", 5).with(foreign),
			baseHolding("a", 90).with(func(h *Holding) { h.Replaces = []paxos.ClusterID{otherCluster} })}},
		{"another history", "conflict",
			[]Holding{baseHolding("a", 5).with(withHistory(1, 6)), baseHolding("b", 9).with(withHistory(3, 10))}},
		{"optional, other history", "a",
			[]Holding{baseHolding("a", 5).with(withHistory(1, 6)),
				journalHolding("j", 1, 9, 3).with(withHistory(3, 10)).with(optional)}},
		{"a vote that was not chosen", "a j:6-7 older",
			[]Holding{baseHolding("a", 5), journalHolding("j", 6, 7, 3).with(withHistory(3, 9)),
				journalHolding("k", 8, 8, 1)}},
	} {
		if got := summarizePlan(c.holdings, Options{}); got != c.want {
			t.Errorf("%s: plan = %q, want %q", c.name, got, c.want)
		}
	}
}

func TestClusterOptionSelectsAReplacedCluster(t *testing.T) {
	successor := Holding{Name: "b", Cluster: otherCluster, Base: 90, Replaces: []paxos.ClusterID{ourCluster}}
	holdings := []Holding{baseHolding("a", 5), journalHolding("j", 1, 9, 1), successor}
	if got := summarizePlan(holdings, Options{Cluster: ourCluster}); got != "a j:6-9" {
		t.Errorf("plan = %q, want a j:6-9", got)
	}
}

func TestOptionsLeaveTheEntriesOut(t *testing.T) {
	holdings := []Holding{baseHolding("a", 5), baseHolding("b", 7), journalHolding("j", 1, 9, 1)}
	for o, want := range map[Options]string{{Only: "a"}: "a", {NoEntries: true}: "b"} {
		if got := summarizePlan(holdings, o); got != want {
			t.Errorf("%+v: plan = %q, want %q", o, got, want)
		}
	}
}
