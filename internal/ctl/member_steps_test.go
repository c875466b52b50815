package ctl

import (
	"slices"
	"strings"
	"testing"

	"paxos/client"
	"paxos/paxos"
)

// membersOf is a cluster whose members are named by one letter each. Those in upper case are silent.
func membersOf(members, waiting string) *memberChange {
	c := &memberChange{}
	var disks []paxos.StoreOf
	for _, letter := range members + waiting {
		disk := paxos.StoreOf{Acceptor: paxos.NodeID(strings.ToLower(string(letter))), Store: paxos.StoreID(letter)}
		seen := client.SeenDisk{StoreOf: disk, Standing: paxos.Waiting, At: 1}
		if strings.ContainsRune(members, letter) {
			disks, seen.Standing = append(disks, disk), paxos.Member
		}
		if letter >= 'a' {
			c.now.Disks = append(c.now.Disks, seen)
		}
	}
	c.now.Configuration = &paxos.Configuration{At: 1, Since: 1, Set: paxos.NewSet(disks, []paxos.NodeID{"learner1"})}
	return c
}

func TestAStepCanDoWithoutItsNewcomers(t *testing.T) {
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
		change := membersOf(c.members, c.waiting)
		want := client.MemberChange{Acceptors: idsIn(strings.Split(c.want, "")), AtOnce: c.atOnce,
			Learners: []paxos.NodeID{"learner1"}}
		step := change.nextStep(&want, change.now.Configuration)
		if got := sorted(step.Acceptors); !slices.Equal(got, idsIn(strings.Split(c.step, ""))) {
			t.Errorf("%s: the first step leads to %v, want %s", c.name, got, c.step)
		}
	}
}
