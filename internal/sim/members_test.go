package sim

import (
	"encoding/json"
	"strings"
	"testing"

	"paxos/paxos"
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
		want    string
	}{
		{Members{Acceptors: -1}, "negative"},
		{Members{Learners: -1}, "negative"},
		{Members{Twins: -1}, "negative"},
		{Members{HealTicks: -1}, "negative"},
		{Members{Acceptors: 62}, "at most 64 disks"},
		{Members{Twins: 4}, "more twins"},
		{Members{LearnerLoss: true}, "two learners"},
		{Members{Recovered: true}, "needs restored"},
	} {
		s := faultFreeScenario(1)
		s.Learners, s.Members = 1, &c.members
		if err := parse(s); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: Parse = %v, want an error with %q", c.members, err, c.want)
		}
	}
}

// If a sync takes longer than an election timeout, no set of members can serve within that timeout. So the scenario
// fails (has objections) whatever its Members are, and Shrink must remove them.
func TestShrinkLeavesOutMembersThatAFailureDoesNotNeed(t *testing.T) {
	s := faultFreeScenario(1)
	s.Healing, s.SyncLeast, s.SyncMost = 1, 2*second, 2*second
	members := Members{Acceptors: 2, Learners: 1, Twins: 1, HealTicks: 10, Tidy: true, LearnerLoss: true}
	given := members
	s.Members = &given
	if small, r := Shrink(s, 60); len(r.Objections) == 0 || small.Members != nil {
		t.Errorf("after Shrink: Members = %+v, objections = %v; want nil and an objection", small.Members, r.Objections)
	}
	if given != members {
		t.Errorf("Shrink changed the caller's Members to %+v", given)
	}
}

func TestARecoveredClusterServesAndChangesItsMembers(t *testing.T) {
	s := faultFreeScenario(1)
	s.Restored, s.Members, s.Safety = true, &Members{Acceptors: 1, Recovered: true}, 15*second
	s.Faults = []Fault{{At: 10 * second, Kind: ReplaceMember}}
	w := newWorld(&s, nil)
	r := w.run()
	c := w.members().Configuration
	if len(r.Objections) > 0 || r.ClustersRecovered != 1 || r.Writes < 50 || c.Number != 2 || !c.Complete() {
		t.Errorf("objections %v, %d recovered, %d writes, configuration %+v; want none, 1, 50 or more, 2 complete",
			r.Objections, r.ClustersRecovered, r.Writes, c)
	}
}

func TestValuesWithChecksumsSurviveFaults(t *testing.T) {
	for seed, worldsRun := uint64(1), 0; worldsRun < 2; seed++ {
		s := DrawChanging(seed)
		if !(paxos.Value{Commands: []paxos.Command{{Body: make([]byte, s.Bulk)}}}).HasLargeBody() {
			continue
		}
		worldsRun++
		w, withChecksums := newWorld(&s, nil), 0
		r := w.run()
		for slot := range w.judge.ChosenBelow() {
			if v, _ := w.judge.Chosen(slot); v.Checksums {
				withChecksums++
			}
		}
		if len(r.Objections) > 0 || withChecksums == 0 {
			t.Errorf("seed %d: %d values with checksums were chosen: %v", seed, withChecksums, r.Objections)
		}
	}
}
