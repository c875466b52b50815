package learner_test

import (
	"errors"
	"strings"
	"testing"

	"paxos/learner"
	"paxos/paxos"
)

func ids(list string) (all []paxos.NodeID) {
	for _, id := range strings.Fields(list) {
		all = append(all, paxos.NodeID(id))
	}
	return all
}

// planning is the input of a call to Plan.
type planning struct {
	learner.Wanted
	c                    *paxos.Configuration
	members, waits, left string // the disks that answer
	running              string // the other learners
}

func (p *planning) plan(t *testing.T) (paxos.Configure, error) {
	m := newMember(t, p.c, 9)
	m.tick(4 * reportTicks) // let the replies from the adoption expire
	m.from("l1", paxos.Directory{Learners: ids(p.running)})
	m.are(paxos.Member, p.members)
	m.are(paxos.Waiting, p.waits)
	m.are(paxos.Left, p.left)
	return m.l.Plan(&p.Wanted, 0)
}

// replacing returns a valid request to replace a3 with a4.
func replacing() *planning {
	return &planning{learner.Wanted{Acceptors: ids("a4 a1 a2"), Learners: ids("l2 l1")},
		initial, "123", "45c", "", "l2"}
}

func TestAPlanNamesTheDisksThatVoteOrWait(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*planning)
		want   paxos.Set
	}{
		"a replacement": {func(*planning) {}, setOf("124", "l1", "l2")},
		"a new disk": {func(p *planning) { p.Acceptors, p.Renew = ids("a1 a2 a3"), ids("a3") },
			setOf("12c", "l1", "l2")},
		"at once": {func(p *planning) { p.Acceptors, p.AtOnce = ids("a4 a5"), true }, setOf("45", "l1", "l2")},
		"other sizes": {func(p *planning) { p.Acceptors, p.Read, p.Write = ids("a1 a2 a3"), 3, 1 },
			withSizes(initial, 3, 1).Set},
		"what is so already": {func(p *planning) { p.Acceptors, p.members = ids("a1 a2 a3"), "" }, initial.Set},
		"for a dead learner": {func(p *planning) {
			p.c, p.Acceptors, p.members, p.waits = begun, ids("a4 a5 a6"), "45", ""
		}, setOf("456", "l1", "l2")},
	} {
		p := replacing()
		c.change(p)
		if got, err := p.plan(t); err != nil || got.Base != p.c.At || !got.Equal(&c.want) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}

func TestAPlanThatCouldLeaveTheClusterStuckIsRefused(t *testing.T) {
	for _, c := range []struct {
		change func(*planning)
		want   error
		says   string
	}{
		{func(p *planning) { p.c = nil }, learner.ErrNotInLog, ""},
		{func(p *planning) { p.Acceptors = nil }, learner.ErrUnsound, "1 to 64 acceptors"},
		{func(p *planning) { p.Read = 1 }, learner.ErrUnsound, "do not always overlap"},
		{func(p *planning) { p.Learners = ids("l1 a3") }, learner.ErrUnsound, "named twice"},
		{func(p *planning) { p.waits = "" }, learner.ErrNoAnswer, "a4 has no disk that waits"},
		{func(p *planning) { p.waits, p.left = "", "4" }, learner.ErrNoAnswer, "has left for good"},
		{func(p *planning) { p.Renew = ids("a1") }, learner.ErrNoAnswer, "its disk is a member"},
		{func(p *planning) { p.c, p.Acceptors, p.members = begun, ids("a4 a5"), "456" }, paxos.ErrIncomplete, ""},
		{func(p *planning) { p.members = "3" }, learner.ErrNoAnswer, "1 of the acceptors [a1 a2 a4]"},
		{func(p *planning) { p.c, p.members = withSizes(initial, 3, 1), "12" }, learner.ErrNoAnswer,
			"2 of the acceptors [a1 a2 a3], and 3 are needed"},
		{func(p *planning) { p.Learners = ids("l1 l2 l3") }, learner.ErrNoAnswer, "learner l3 is not running"},
		{func(p *planning) { p.running = "" }, learner.ErrNoAnswer, "[l2] are silent"},
		{func(p *planning) { p.Acceptors = ids("a1 a4 a5") }, learner.ErrTooSudden, ""},
		{func(p *planning) { p.members = "13" }, learner.ErrTooSudden, ""},
	} {
		p := replacing()
		c.change(p)
		if _, err := p.plan(t); !errors.Is(err, c.want) || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%v, want %v: %s", err, c.want, c.says)
		}
	}
}

func TestPlanRefusesADiskThatMayHaveMissedItsRemoval(t *testing.T) {
	m := newMember(t, complete, 9)
	m.are(paxos.Member, "456")
	m.areAt(initial.At, paxos.Waiting, "c")
	_, err := m.l.Plan(&learner.Wanted{Acceptors: ids("a3 a4 a5"), Learners: ids("l1")}, 0)
	if !errors.Is(err, learner.ErrNoAnswer) || !strings.Contains(err.Error(), "has not heard of the last change") {
		t.Errorf("it says %v", err)
	}
}
