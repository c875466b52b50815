package sim

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestTheMembersOfAScenarioAreChecked(t *testing.T) {
	parse := func(s Scenario) error {
		text, err := json.Marshal(s)
		if err != nil {
			t.Fatal(err)
		}
		_, err = Parse(text)
		return err
	}
	for seed := uint64(1); seed <= 200; seed++ {
		if err := parse(DrawChanging(seed)); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
	for _, c := range []struct {
		members Members
		says    string
	}{
		{Members{Acceptors: -1}, "negative"},
		{Members{Learners: -1}, "negative"},
		{Members{Twins: -1}, "negative"},
		{Members{HealTicks: -1}, "negative"},
		{Members{Raise: -1}, "negative"},
		{Members{Acceptors: 62}, "at most 64 disks"},
		{Members{Twins: 4}, "more twins"},
		{Members{LearnerLoss: true}, "two learners"},
		{Members{Recovered: true}, "needs restored"},
	} {
		s := calmScenario(1)
		s.Learners, s.Members = 1, &c.members
		if err := parse(s); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%+v: the error is %v, and should say %q", c.members, err, c.says)
		}
	}
}

// No core serves within an election timeout if a sync takes longer, whoever the members are.
func TestShrinkLeavesOutMembersThatAFailureDoesNotNeed(t *testing.T) {
	s := calmScenario(1)
	s.Healing, s.SyncLeast, s.SyncMost = 1, 2*second, 2*second
	members := Members{Acceptors: 2, Learners: 1, Twins: 1, HealTicks: 10, Tidy: true, LearnerLoss: true}
	given := members
	s.Members = &given
	if small, r := Shrink(s, 60); len(r.Objections) == 0 || small.Members != nil {
		t.Errorf("the members are %+v: %v", small.Members, r.Objections)
	}
	if given != members {
		t.Errorf("the caller's members have become %+v", given)
	}
}

// A fault is counted only if there was something to do it to.
func TestEveryFaultOfMembersHappensAndHasItsEffect(t *testing.T) {
	var all Counts
	missing := func() (list []string) {
		for _, m := range memberMixture {
			if all.Faults[m.kind] == 0 {
				list = append(list, string(m.kind))
			}
		}
		for what, n := range map[string]int64{
			"a complete change": all.Completed, "a disk healed": all.Healed, "a disk put aside": all.PutAside,
			"a cluster recovered": all.Recovered,
		} {
			if n == 0 {
				list = append(list, what)
			}
		}
		return list
	}
	for seed := uint64(1); seed <= 200 && len(missing()) > 0; seed++ {
		s := DrawChanging(seed)
		r := Run(&s, nil)
		if len(r.Objections) > 0 {
			t.Fatalf("seed %d: %v", seed, r.Objections[0])
		}
		all.Add(r.Counts)
	}
	if list := missing(); len(list) > 0 {
		t.Errorf("this did not happen: %q", list)
	}
}

func TestARecoveredClusterServesAndChangesItsMembers(t *testing.T) {
	s := calmScenario(1)
	s.Restored, s.Members, s.Safety = true, &Members{Acceptors: 1, Recovered: true}, 15*second
	s.Faults = []Fault{{At: 10 * second, Kind: ReplaceMember}}
	w := newWorld(&s, nil)
	r := w.run()
	c := w.members().Configuration
	if len(r.Objections) > 0 || r.Recovered != 1 || r.Writes < 50 || c.Number != 2 || !c.Complete() {
		t.Errorf("%v, %d recovered, %d writes, the configuration %+v", r.Objections, r.Recovered, r.Writes, c)
	}
}
