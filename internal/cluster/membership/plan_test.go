package membership

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"paxos/client/api"
	"paxos/internal/base/exit"
	"paxos/paxos"
)

// newPlan returns a plan for a cluster whose acceptors are named by one letter each. waiting names acceptors that run,
// but are not members yet. An upper-case letter is an acceptor that does not answer.
func newPlan(members, waiting string) *Plan {
	c := &Plan{}
	var disks []paxos.StoreOf
	for _, letter := range members + waiting {
		disk := paxos.StoreOf{Acceptor: paxos.NodeID(strings.ToLower(string(letter))), Store: paxos.StoreID(letter)}
		seen := api.SeenDisk{StoreOf: disk, Standing: paxos.Waiting, At: 1}
		if strings.ContainsRune(members, letter) {
			disks, seen.Standing = append(disks, disk), paxos.Member
		}
		if letter >= 'a' {
			c.Current.Disks = append(c.Current.Disks, seen)
		}
	}
	c.Current.Configuration = &paxos.Configuration{At: 1, Since: 1,
		Set: paxos.NewSet(disks, []paxos.NodeID{"learner1"})}
	return c
}

// The first step of a change must leave a quorum even if all acceptors that it adds (the newcomers) fail. In a case,
// want is the final set of acceptors, and step the set after the first step. atOnce turns the safety check off.
func TestNextStepSurvivesTheLossOfItsNewcomers(t *testing.T) {
	for _, c := range []struct {
		name, members, waiting, want, step string
		atOnce                             bool
	}{
		{"three become five", "abc", "de", "abcde", "abcde", false},
		{"five become three", "abcde", "", "abc", "abc", false},
		{"one is replaced", "abc", "d", "bcd", "bcd", false},
		{"all are replaced", "abc", "def", "def", "abcde", false},
		{"all are replaced at once", "abc", "def", "def", "def", true},
		{"the silent one leaves first", "abC", "de", "ade", "abd", false},
	} {
		plan := newPlan(c.members, c.waiting)
		want := api.MemberChange{Acceptors: nodeIDs(strings.Split(c.want, "")), AtOnce: c.atOnce,
			Learners: []paxos.NodeID{"learner1"}}
		step := plan.nextStep(&want, plan.Current.Configuration)
		if got := slices.Sorted(slices.Values(step.Acceptors)); !slices.Equal(got, nodeIDs(strings.Split(c.step, ""))) {
			t.Errorf("%s: the first step leads to %v, want %s", c.name, got, c.step)
		}
	}
}

func nodeIDs(names []string) (list []paxos.NodeID) {
	for _, name := range names {
		list = append(list, paxos.NodeID(name))
	}
	return list
}

func exitCode(err error) int {
	if e, ok := errors.AsType[*exit.Error](err); ok {
		return e.Code
	}
	if err != nil {
		return exit.Failure
	}
	return exit.OK
}

// In a case, acceptors is the expected set of acceptors, and renew the expected number of disks to replace.
func TestReplaceEditsTheWantedMembers(t *testing.T) {
	for _, c := range []struct {
		old, next paxos.NodeID
		code      int
		acceptors string
		renew     int
	}{
		{"a", "d", exit.OK, "bcd", 0},
		{"a", "a", exit.OK, "abc", 0}, // its disk answers
		{"c", "c", exit.OK, "abc", 1}, // its disk is silent
		{"x", "b", exit.OK, "abc", 0}, // already replaced
		{"a", "b", exit.Conflict, "abc", 0},
		{"a", "x", exit.NotFound, "abc", 0},
		{"x", "d", exit.NotFound, "abc", 0},
		{"learner1", "d", exit.Usage, "abc", 0},
		{"learner1", "learner1", exit.Usage, "abc", 0},
	} {
		plan := newPlan("abC", "d")
		plan.Roles, plan.Warn = map[paxos.NodeID]paxos.RoleName{"d": paxos.AcceptorRole}, t.Logf
		want := api.MemberChange{Acceptors: plan.Current.Configuration.Acceptors(),
			Learners: []paxos.NodeID{"learner1"}}
		err := plan.Replace(&want, c.old, c.next, true)
		same := slices.Equal(slices.Sorted(slices.Values(want.Acceptors)), nodeIDs(strings.Split(c.acceptors, "")))
		if exitCode(err) != c.code || !same || len(want.Renew) != c.renew {
			t.Errorf("Replace(%s, %s) = %+v, %v; want acceptors %s, %d disks to replace, exit code %d",
				c.old, c.next, want, err, c.acceptors, c.renew, c.code)
		}
	}
}

func TestSetQuorumsDerivesTheMissingSize(t *testing.T) {
	// Each case maps the given read and write quorums of five acceptors to the expected ones. 0 means not given.
	for given, sizes := range map[[2]uint32][2]uint32{
		{0, 0}: {0, 0}, {4, 0}: {4, 2}, {0, 5}: {1, 5}, {4, 4}: {4, 4}, {6, 0}: {6, 0},
	} {
		want := api.MemberChange{Acceptors: make([]paxos.NodeID, 5)}
		if SetQuorums(&want, given[0], given[1]); [2]uint32{want.Read, want.Write} != sizes {
			t.Errorf("%v: read %d and write %d, want %v", given, want.Read, want.Write, sizes)
		}
	}
}

// The cluster consists of the machine m1. The machine m2 runs too, and w has only an acceptor. Each case's key is the
// expected result (acceptors, learners, and acceptors whose disks are replaced), or a part of the expected error.
func TestMachineNameStandsForItsAcceptorAndLearner(t *testing.T) {
	type change = api.MemberChange
	for want, edit := range map[string]func(*Plan, *change) error{
		"[m1-acceptor m2-acceptor] [m1-learner m2-learner] []": func(c *Plan, wanted *change) error {
			return c.Add(wanted, "m2")
		},
		"[m1-acceptor w-acceptor] [m1-learner] []": func(c *Plan, wanted *change) error { return c.Add(wanted, "w") },
		"[] [] []": func(c *Plan, wanted *change) error { return c.Remove(wanted, "m1") },
		"[m2-acceptor] [m2-learner] []": func(c *Plan, wanted *change) error {
			return c.Replace(wanted, "m1", "m2", true)
		},
		"[m1-acceptor] [m1-learner] [m1-acceptor]": func(c *Plan, wanted *change) error {
			return c.Replace(wanted, "m1", "", false)
		},
		"w-learner is not a member": func(c *Plan, wanted *change) error { return c.Replace(wanted, "m1", "w", true) },
		"such as m2-learner": func(c *Plan, wanted *change) error {
			return c.Replace(wanted, "m1-learner", "m2", true)
		},
		"m3 is not a member": func(c *Plan, wanted *change) error { return c.Add(wanted, "m3") },
	} {
		now := paxos.First([]paxos.StoreOf{{Acceptor: "m1-acceptor", Store: 1}}, []paxos.NodeID{"m1-learner"})
		c := &Plan{Current: api.Membership{Configuration: now}, Roles: map[paxos.NodeID]paxos.RoleName{
			"m2-acceptor": paxos.AcceptorRole, "m2-learner": paxos.LearnerRole, "w-acceptor": paxos.AcceptorRole}}
		wanted := change{Acceptors: now.Acceptors(), Learners: []paxos.NodeID{"m1-learner"}}
		err := edit(c, &wanted)
		got := fmt.Sprint(wanted.Acceptors, wanted.Learners, wanted.Renew)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
