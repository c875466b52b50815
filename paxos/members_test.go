package paxos_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/paxos"
)

// diskOf returns the disk of acceptor a<n>.
func diskOf(n int) paxos.StoreOf {
	return paxos.StoreOf{Acceptor: paxos.NodeID(fmt.Sprint("a", n)), Store: paxos.StoreID(10 + n)}
}

// setOf returns a set with one acceptor for each digit.
func setOf(acceptors string, learners ...paxos.NodeID) paxos.Set {
	var disks []paxos.StoreOf
	for _, digit := range acceptors {
		disks = append(disks, diskOf(int(digit-'0')))
	}
	return paxos.NewSet(disks, learners)
}

func withQuorums(s paxos.Set, read, write uint32) paxos.Set {
	s.Read, s.Write = read, write
	return s
}

func inSlot(slot paxos.Slot) paxos.Position {
	return paxos.Position{Slot: slot, Time: paxos.LogTime(100 * slot)}
}

// These are the stages of one change of members, in which a4 replaces a3. A Configure command decides the change. The
// new configuration begins, in the slot Since, with a value that the leader marks with Began. It is complete once two
// learners have reported a snapshot with a Hold command. At is the slot of the latest of these steps, and a command has
// an effect only if its Base equals At.
var (
	oldSet, newSet = setOf("123", "l1", "l2", "l3"), setOf("124", "l1", "l2", "l4")

	initialConfig  = &paxos.Configuration{At: 2, Time: 200, Set: oldSet, Since: 1}
	decidedConfig  = &paxos.Configuration{Number: 1, At: 5, Time: 500, Set: newSet, Before: initialConfig}
	begunConfig    = &paxos.Configuration{Number: 1, At: 7, Time: 700, Set: newSet, Since: 7, Before: initialConfig}
	completeConfig = &paxos.Configuration{Number: 1, At: 9, Time: 900, Set: newSet, Since: 7}
)

// membersOf returns the state with a configuration, and the learners that have reported a snapshot.
func membersOf(c *paxos.Configuration, holders ...paxos.NodeID) paxos.Members {
	return paxos.Members{Configuration: c, Holders: holders}
}

// apply applies a Configure or a Hold in a slot. A paxos.Number stands for the beginning of that configuration.
func apply(m paxos.Members, command any, slot paxos.Slot) (paxos.Members, bool) {
	switch c := command.(type) {
	case paxos.Configure:
		return m.Configure(&c, inSlot(slot))
	case paxos.Hold:
		return m.Hold(c, inSlot(slot))
	}
	return m.Begin(command.(paxos.Number), inSlot(slot))
}

func TestChangeIsDecidedThenBegunThenCompleted(t *testing.T) {
	var m paxos.Members
	for _, c := range []struct {
		slot    paxos.Slot
		command any
		want    paxos.Members
		due     bool
	}{
		{2, paxos.Configure{Set: oldSet}, membersOf(initialConfig), false},
		{5, paxos.Configure{Base: 2, Set: newSet}, membersOf(decidedConfig), false},
		{7, paxos.Number(1), membersOf(begunConfig), true},
		{8, paxos.Hold{Base: 7, Learner: "l4"}, membersOf(begunConfig, "l4"), false},
		{9, paxos.Hold{Base: 7, Learner: "l1"}, membersOf(completeConfig), false},
	} {
		var due bool
		m, due = apply(m, c.command, c.slot)
		if diff := cmp.Diff(c.want, m); diff != "" || due != c.due || m.Configuration.Check() != nil {
			t.Fatalf("slot %d: snapshot due: %v; check: %v\n%s", c.slot, due, m.Configuration.Check(), diff)
		}
	}
}

func TestCommandForAnotherConfigurationDoesNothing(t *testing.T) {
	other := setOf("125", "l1", "l2")
	for name, c := range map[string]struct {
		state   paxos.Members
		command any
		slot    paxos.Slot
	}{
		"a change with no configuration": {membersOf(nil), paxos.Configure{Base: 2, Set: other}, 20},
		"the first Configure again":      {membersOf(initialConfig), paxos.Configure{Set: other}, 20},
		"a change with an old Base":      {membersOf(completeConfig), paxos.Configure{Base: 2, Set: other}, 20},
		"two changes in one slot":        {membersOf(completeConfig), paxos.Configure{Base: 9, Set: other}, 9},
		"quorums that do not overlap": {membersOf(completeConfig),
			paxos.Configure{Base: 9, Set: withQuorums(other, 1, 2)}, 20},
		"a change before the last began": {membersOf(decidedConfig), paxos.Configure{Base: 5, Set: other}, 20},
		"other learners before it began": {membersOf(decidedConfig),
			paxos.Configure{Base: 5, Set: setOf("124", "l1")}, 20},
		"other disks before it is complete": {membersOf(begunConfig), paxos.Configure{Base: 7, Set: other}, 20},
		"other quorums before it is complete": {membersOf(begunConfig),
			paxos.Configure{Base: 7, Set: withQuorums(newSet, 3, 1)}, 20},
		"Began without a configuration": {membersOf(nil), paxos.Number(1), 20},
		"Began of another number":       {membersOf(decidedConfig), paxos.Number(2), 20},
		"a second Began":                {membersOf(begunConfig), paxos.Number(1), 20},
		"Hold without a configuration":  {membersOf(nil), paxos.Hold{Learner: "l1"}, 20},
		"Hold before it began":          {membersOf(decidedConfig), paxos.Hold{Base: 5, Learner: "l1"}, 20},
		"Hold in the slot of Began":     {membersOf(begunConfig), paxos.Hold{Base: 7, Learner: "l1"}, 7},
		"a late Hold":                   {membersOf(begunConfig, "l2"), paxos.Hold{Base: 2, Learner: "l1"}, 20},
		"a second Hold of one learner":  {membersOf(begunConfig, "l1"), paxos.Hold{Base: 7, Learner: "l1"}, 20},
		"Hold of a learner that leaves": {membersOf(begunConfig, "l1"), paxos.Hold{Base: 7, Learner: "l3"}, 20},
		"Hold when it is complete":      {membersOf(completeConfig), paxos.Hold{Base: 9, Learner: "l1"}, 20},
	} {
		if got, due := apply(c.state, c.command, c.slot); due || !cmp.Equal(got, c.state) {
			t.Errorf("%s: snapshot due: %v\n%s", name, due, cmp.Diff(c.state, got))
		}
	}
}

func TestARefusedChangeSaysWhy(t *testing.T) {
	for base, want := range map[paxos.Slot]error{2: paxos.ErrOtherBase, 7: paxos.ErrIncomplete} {
		if err := membersOf(begunConfig).Refuses(&paxos.Configure{Base: base, Set: oldSet}); !errors.Is(err, want) {
			t.Errorf("base %d: %v", base, err)
		}
	}
}

func TestASoleLearnerCompletesWithTwoSnapshots(t *testing.T) {
	sole := *begunConfig
	sole.Learners = []paxos.NodeID{"l1"}
	m, due := apply(membersOf(&sole), paxos.Hold{Base: 7, Learner: "l1", Previous: 6}, 8)
	if m.Configuration.Complete() || !due {
		t.Fatalf("with one snapshot: %+v; another is due: %v", m.Configuration, due)
	}
	if m, _ = apply(m, paxos.Hold{Base: 7, Learner: "l1", Previous: 7}, 9); !m.Configuration.Complete() {
		t.Errorf("with two snapshots: %+v, want it complete", m.Configuration)
	}
}

func TestLearnersMayChangeBeforeAChangeIsComplete(t *testing.T) {
	set, before := setOf("124", "l1", "l5"), *initialConfig
	before.Learners = []paxos.NodeID{"l1", "l2", "l3", "l4"}
	want := membersOf(&paxos.Configuration{Number: 1, At: 8, Time: 800, Set: set, Since: 7, Before: &before})
	got, due := apply(membersOf(begunConfig, "l2"), paxos.Configure{Base: 7, Set: set}, 8)
	if diff := cmp.Diff(want, got); diff != "" || !due {
		t.Errorf("snapshot due: %v\n%s", due, diff)
	}
	if len(initialConfig.Learners) != 3 || begunConfig.At != 7 {
		t.Error("a configuration that nodes share was changed")
	}
}

func TestInvalidMemberSetIsRefused(t *testing.T) {
	var tooMany []paxos.StoreOf
	for n := range paxos.MaxMembers + 1 {
		tooMany = append(tooMany, diskOf(n))
	}
	unsorted := setOf("123", "l1")
	slices.Reverse(unsorted.Disks)
	for _, c := range []struct {
		set  paxos.Set
		says string
	}{
		{setOf("", "l1"), "1 to 64 acceptors"},
		{paxos.NewSet(tooMany, threeSeeds.Learners), "1 to 64 acceptors"},
		{setOf("1"), "1 to 64 learners"},
		{withQuorums(setOf("1234", "l1"), 2, 2), "do not always overlap"},
		{withQuorums(oldSet, 0, 3), "do not always overlap"},
		{withQuorums(oldSet, 4, 1), "a quorum of 4 exceeds the 3 acceptors"},
		{unsorted, "not sorted"},
		{setOf("112", "l1"), "named twice"},
		{setOf("1", "a1"), "named twice"},
		{paxos.NewSet([]paxos.StoreOf{{Acceptor: "a1"}}, threeSeeds.Learners), "no store id"},
	} {
		if err := c.set.Check(); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%+v: %v, want %q", c.set, err, c.says)
		}
	}
}

// from and to list acceptors by their digits. silent is an acceptor that does not answer, or 0.
func TestChangeSurvivesTheLossOfNewMembersIfAQuorumRemains(t *testing.T) {
	for _, c := range []struct {
		from, to    string
		read, write uint32
		silent      int
		want        bool
	}{
		{"123", "124", 2, 2, 0, true},
		{"123", "124", 2, 2, 3, true},
		{"123", "124", 2, 2, 2, false},
		{"123", "145", 2, 2, 0, false},
		{"123", "12345", 3, 3, 0, true},
		{"123", "12345", 4, 2, 0, false},
		{"123", "12345", 2, 4, 0, false},
		{"1", "123", 2, 2, 0, true},
		{"1", "123", 2, 2, 1, false},
		{"1", "1234", 3, 3, 0, false},
		{"1", "2", 1, 1, 0, false},
	} {
		from, to := setOf(c.from, "l1"), withQuorums(setOf(c.to, "l1"), c.read, c.write)
		if got := from.Outlasts(&to, func(d paxos.StoreOf) bool { return d != diskOf(c.silent) }); got != c.want {
			t.Errorf("%+v: Outlasts = %v", c, got)
		}
	}
}

func TestBallotsAreOrderedByConfigurationFirst(t *testing.T) {
	old, next := paxos.Ballot{Number: 9, Proposer: "p2"}, paxos.Ballot{Config: 1, Number: 1, Proposer: "p1"}
	if !old.Less(next) || next.Less(old) || next.String() != "1:1.p1" {
		t.Errorf("want %v below %v, which is shown as 1:1.p1", old, next)
	}
}

func TestBeganIsPartOfAValuesDigest(t *testing.T) {
	if (paxos.Value{Began: 1}).Digest() == (paxos.Value{}).Digest() {
		t.Error("Began does not change the digest")
	}
}
