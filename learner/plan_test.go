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

// planInput is the input of a call to Plan.
type planInput struct {
	learner.Wanted
	c                      *paxos.Configuration
	members, waiting, left string // the disks that answer with each standing, by digit; c is a second disk of a3
	running                string // the other learners
}

func (p *planInput) plan(t *testing.T) (paxos.Configure, error) {
	m := newMemberFixture(t, p.c, 9)
	m.tick(4 * reportTicks) // let the fixture's first survey replies expire
	m.deliver("l1", paxos.Directory{Learners: ids(p.running)})
	m.replySurvey(paxos.Member, p.members)
	m.replySurvey(paxos.Waiting, p.waiting)
	m.replySurvey(paxos.Left, p.left)
	return m.l.Plan(&p.Wanted, 0)
}

// validReplacement returns a valid request to replace a3 with a4.
func validReplacement() *planInput {
	return &planInput{learner.Wanted{Acceptors: ids("a4 a1 a2"), Learners: ids("l2 l1")},
		initialConfig, "123", "45c", "", "l2"}
}

func TestPlanPicksMemberOrWaitingDisks(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*planInput)
		want   paxos.Set
	}{
		"a replacement": {func(*planInput) {}, setOf("124", "l1", "l2")},
		"a new disk": {func(p *planInput) { p.Acceptors, p.Renew = ids("a1 a2 a3"), ids("a3") },
			setOf("12c", "l1", "l2")},
		"at once": {func(p *planInput) { p.Acceptors, p.AtOnce = ids("a4 a5"), true }, setOf("45", "l1", "l2")},
		"other quorums": {func(p *planInput) { p.Acceptors, p.Read, p.Write = ids("a1 a2 a3"), 3, 1 },
			withQuorums(initialConfig, 3, 1).Set},
		"no change": {func(p *planInput) { p.Acceptors, p.members = ids("a1 a2 a3"), "" }, initialConfig.Set},
		"for a dead learner": {func(p *planInput) {
			p.c, p.Acceptors, p.members, p.waiting = begunConfig, ids("a4 a5 a6"), "45", ""
		}, setOf("456", "l1", "l2")},
	} {
		p := validReplacement()
		c.change(p)
		if got, err := p.plan(t); err != nil || got.Base != p.c.At || !got.Equal(&c.want) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}

func TestAPlanThatCouldLeaveTheClusterStuckIsRefused(t *testing.T) {
	for _, c := range []struct {
		change func(*planInput)
		want   error
		says   string
	}{
		{func(p *planInput) { p.c = nil }, learner.ErrNotInLog, ""},
		{func(p *planInput) { p.Acceptors = nil }, learner.ErrUnsound, "1 to 64 acceptors"},
		{func(p *planInput) { p.Read = 1 }, learner.ErrUnsound, "do not always overlap"},
		{func(p *planInput) { p.Learners = ids("l1 a3") }, learner.ErrUnsound, "named twice"},
		{func(p *planInput) { p.waiting = "" }, learner.ErrNoAnswer, "a4 has no disk that waits"},
		{func(p *planInput) { p.waiting, p.left = "", "4" }, learner.ErrNoAnswer, "has left for good"},
		{func(p *planInput) { p.Renew = ids("a1") }, learner.ErrNoAnswer, "its disk is a member"},
		{func(p *planInput) { p.c, p.Acceptors, p.members = begunConfig, ids("a4 a5"), "456" }, paxos.ErrIncomplete,
			""},
		{func(p *planInput) { p.members = "3" }, learner.ErrNoAnswer, "1 of the acceptors [a1 a2 a4]"},
		{func(p *planInput) { p.c, p.members = withQuorums(initialConfig, 3, 1), "12" }, learner.ErrNoAnswer,
			"2 of the acceptors [a1 a2 a3], and 3 are needed"},
		{func(p *planInput) { p.Learners = ids("l1 l2 l3") }, learner.ErrNoAnswer, "learner l3 is not running"},
		{func(p *planInput) { p.running = "" }, learner.ErrNoAnswer, "[l2] are silent"},
		{func(p *planInput) { p.Acceptors = ids("a1 a4 a5") }, learner.ErrTooSudden, ""},
		{func(p *planInput) { p.members = "13" }, learner.ErrTooSudden, ""},
	} {
		p := validReplacement()
		c.change(p)
		if _, err := p.plan(t); !errors.Is(err, c.want) || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%v, want %v: %s", err, c.want, c.says)
		}
	}
}

func TestPlanRefusesADiskThatMayHaveMissedItsRemoval(t *testing.T) {
	m := newMemberFixture(t, completeConfig, 9)
	m.replySurvey(paxos.Member, "456")
	m.replySurveyAt(initialConfig.At, paxos.Waiting, "c")
	_, err := m.l.Plan(&learner.Wanted{Acceptors: ids("a3 a4 a5"), Learners: ids("l1")}, 0)
	if !errors.Is(err, learner.ErrNoAnswer) || !strings.Contains(err.Error(), "has not heard of the last change") {
		t.Errorf("Plan = %v, want a refusal of the outdated disk", err)
	}
}
