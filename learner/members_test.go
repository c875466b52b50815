package learner_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"paxos/learner"
	"paxos/paxos"
)

// diskOf returns the disk of acceptor a<digit>. The letters b and c name the second disks of a2 and a3.
func diskOf(name rune) paxos.StoreOf {
	if name > '9' {
		return paxos.StoreOf{Acceptor: "a" + paxos.NodeID(name-'a'+'1'), Store: paxos.StoreID(name)}
	}
	return paxos.StoreOf{Acceptor: "a" + paxos.NodeID(name), Store: paxos.StoreID(10 + name - '0')}
}

// setOf returns the members with the named disks (see diskOf) and learners. The name "12c" is a1, a2 and the second
// disk of a3.
func setOf(names string, learners ...paxos.NodeID) paxos.Set {
	var disks []paxos.StoreOf
	for _, name := range names {
		disks = append(disks, diskOf(name))
	}
	return paxos.NewSet(disks, learners)
}

func withQuorums(c *paxos.Configuration, read, write uint32) *paxos.Configuration {
	n := *c
	n.Read, n.Write = read, write
	return &n
}

// These are the stages of a change from a1, a2, a3 to a4, a5, a6, and from l2 to l3. The change is decided when it is
// in the log. It has begun, in the slot Since, once only the new disks choose values. It is complete when learners have
// reported their snapshots with Hold commands, and the old configuration, Before, is dropped. At is the slot of the
// latest stage.
var (
	newSet = setOf("456", "l1", "l3")

	initialConfig  = &paxos.Configuration{At: 2, Set: setOf("123", "l1", "l2"), Since: 1}
	decidedConfig  = &paxos.Configuration{Number: 1, At: 5, Set: newSet, Before: initialConfig}
	begunConfig    = &paxos.Configuration{Number: 1, At: 7, Set: newSet, Since: 7, Before: initialConfig}
	completeConfig = &paxos.Configuration{Number: 1, At: 9, Set: newSet, Since: 7}
)

const healTicks = 10 * reportTicks

// memberFixture is a learner whose state has members.
type memberFixture struct {
	*fixture
	state    paxos.Members
	commands []any // proposed by the learner
}

// newMemberFixture returns a learner that has applied all slots up to applied, with configuration c in its state.
func newMemberFixture(t *testing.T, c *paxos.Configuration, applied paxos.Slot,
	more ...func(*learner.Config)) *memberFixture {
	m := &memberFixture{state: paxos.Members{Configuration: c}}
	m.fixture = newFixtureWith(t, &machine{restoredSlot: applied}, func(cfg *learner.Config) {
		withDisk(cfg)
		cfg.HealTicks, cfg.Members = healTicks, func() paxos.Members { return m.state }
		cfg.Encode = func(command any) []byte {
			m.commands = append(m.commands, command)
			return fmt.Append(nil, command)
		}
		for _, change := range more {
			change(cfg)
		}
	})
	return m
}

// replySurvey delivers survey replies from the named disks.
func (m *memberFixture) replySurvey(standing paxos.Standing, names string) {
	m.replySurveyAt(m.l.Known().At(), standing, names)
}

// replySurveyAt is like replySurvey, but the disks know the configuration whose At is at.
func (m *memberFixture) replySurveyAt(at paxos.Slot, standing paxos.Standing, names string) {
	for _, name := range names {
		header := paxos.Header{Node: diskOf(name).Acceptor, Cluster: cluster, Config: config.Stamp(), At: at}
		m.collect(m.l.Step(header.Envelope("l1",
			withDefaultLife(paxos.Surveyed{Standing: standing, Store: diskOf(name).Store}))))
	}
}

func TestDiskThatAnswersWithAnOlderStartIsMute(t *testing.T) {
	m, disk := newMemberFixture(t, initialConfig, 9), diskOf('1')
	answer := func(question, starts paxos.Number) paxos.Standing {
		header := paxos.Header{Node: disk.Acceptor, Cluster: cluster, Config: config.Stamp(), At: m.l.Known().At()}
		m.collect(m.l.Step(header.Envelope("l1", paxos.Surveyed{Question: question, Standing: paxos.Member,
			Store: disk.Store, Life: paxos.Life{Starts: starts, Run: 1, Began: 5 * starts, Position: 5 * starts}})))
		return m.l.Disks(0)[0].Standing
	}
	first := m.l.Survey()
	if answer(first, 4); answer(first, 2) != paxos.Member {
		t.Error("a late answer from an earlier start made the disk mute")
	}
	if answer(m.l.Survey(), 2) != paxos.Mute {
		t.Error("an older copy that answers a new question is not mute")
	}
}

// receivers removes the sent messages of type M, and returns their receivers as a sorted list.
func receivers[M paxos.Message](f *fixture) string {
	return fmt.Sprint(slices.Sorted(maps.Keys(takeSent[M](f))))
}

func TestAVoteCountsByTheConfigurationOfItsBallot(t *testing.T) {
	healing := &paxos.Configuration{Number: 1, At: 5, Set: setOf("12c", "l1"), Before: initialConfig}
	for name, c := range map[string]struct {
		c       *paxos.Configuration
		config  paxos.Number
		voters  string
		applied bool
	}{
		"old disks, old ballot":       {decidedConfig, 0, "12", true},
		"new disks, new ballot":       {decidedConfig, 1, "45", true},
		"old disks, new ballot":       {decidedConfig, 1, "1234", false},
		"new disks, old ballot":       {decidedConfig, 0, "1456", false},
		"an unknown configuration":    {initialConfig, 1, "123", false},
		"a dropped configuration":     {completeConfig, 0, "456", false},
		"a3's replaced disk":          {healing, 1, "13", false},
		"a larger write quorum":       {withQuorums(decidedConfig, 1, 3), 1, "45", false},
		"old ballot, new quorum size": {withQuorums(decidedConfig, 3, 1), 0, "1", false},
		"a smaller write quorum":      {withQuorums(decidedConfig, 3, 1), 1, "4", true},
	} {
		m := newMemberFixture(t, c.c, 9)
		for _, name := range c.voters {
			v := vote(10, paxos.Ballot{Config: c.config, Number: 1}, "x")
			m.deliver(diskOf(name).Acceptor, paxos.Learn{Store: diskOf(name).Store, Votes: []paxos.Vote{v}})
		}
		if applied := len(m.m.applied) == 1; applied != c.applied {
			t.Errorf("%s: applied: %v", name, applied)
		}
	}
}

func TestSlotsOlderThanTheCurrentDisksArePulledOnlyFromLearners(t *testing.T) {
	for _, c := range []struct {
		c               *paxos.Configuration
		applied         paxos.Slot
		asked, snapshot string
	}{
		{begunConfig, 5, "[a1 a2 a3 a4 a5 a6 l2 l3]", "[]"},
		{completeConfig, 5, "[l3]", "[l3]"},
		{completeConfig, 6, "[a4 a5 a6 l3]", "[]"},
	} {
		m := newMemberFixture(t, initialConfig, c.applied, func(cfg *learner.Config) { cfg.PullTicks = 1 })
		m.deliver("l3", paxos.Configured{Configuration: c.c})
		m.tick(4)
		asked, snapshot := receivers[paxos.CatchUp](m.fixture), receivers[paxos.SnapshotAsk](m.fixture)
		if asked != c.asked || snapshot != c.snapshot {
			t.Errorf("configuration of slot %d, %d applied: asked %s for slots and %s for a snapshot, want %s and %s",
				c.c.At, c.applied, asked, snapshot, c.asked, c.snapshot)
		}
	}
}

func TestALearnerThatLeavesIsServedUntilTheChangeIsComplete(t *testing.T) {
	for c, want := range map[*paxos.Configuration]int{begunConfig: 1, completeConfig: 0} {
		m := newMemberFixture(t, c, 9)
		if m.deliver("l2", paxos.SnapshotAsk{}); len(takeSent[paxos.ReadPart](m.fixture)) != want {
			t.Errorf("with the configuration of slot %d, want %d ReadPart", c.At, want)
		}
	}
}

func TestLearnerReportsItsConfigurationAtOnceAndThenPeriodically(t *testing.T) {
	m := newMemberFixture(t, initialConfig, 4)
	m.flush()
	m.sent, m.state.Configuration = nil, decidedConfig
	m.chooseSlots(5)
	for _, ticks := range []int{1, reportTicks} {
		m.tick(ticks)
		if to := receivers[paxos.Configured](m.fixture); to != "[a1 a2 a3 a4 a5 a6 c1 l2 l3 p1 p2]" {
			t.Errorf("after %d ticks the configuration was sent to %s", ticks, to)
		}
	}
}

func TestLearnerProposesHoldOnceItHasSavedTheConfiguration(t *testing.T) {
	for name, c := range map[string]struct {
		state paxos.Members
		saved paxos.Slot
		holds bool
	}{
		"saved":             {paxos.Members{Configuration: begunConfig}, 7, true},
		"an older snapshot": {paxos.Members{Configuration: begunConfig}, 6, false},
		"not begun":         {paxos.Members{Configuration: decidedConfig}, 6, false},
		"already reported":  {paxos.Members{Configuration: begunConfig, Holders: []paxos.NodeID{"l1"}}, 7, false},
		"complete":          {paxos.Members{Configuration: completeConfig}, 9, false},
	} {
		m := newMemberFixture(t, c.state.Configuration, 9)
		m.state = c.state
		m.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: c.saved, Previous: 3})
		m.tick(reportTicks)
		var want []any
		if hold := (paxos.Hold{Base: 7, Learner: "l1", Previous: 3}); c.holds {
			want = []any{hold, hold}
		}
		if !slices.Equal(m.commands, want) || len(takeSent[paxos.Propose](m.fixture)["p1"]) != len(want) {
			t.Errorf("%s: proposed %v, want %v", name, m.commands, want)
		}
	}
}

func TestReadNeedsDisksWithoutAPromiseInALaterConfiguration(t *testing.T) {
	for name, c := range map[string]struct {
		c         *paxos.Configuration
		byPromise [3]string // the disks that answer, by the configuration number of their promise
		applied   paxos.Slot
		ready     bool
	}{
		"no change":                    {initialConfig, [3]string{"12"}, 9, true},
		"the learner missed a change":  {initialConfig, [3]string{"1", "23"}, 9, false},
		"old disks, old promises":      {decidedConfig, [3]string{"12"}, 9, true},
		"old disks, new promises":      {decidedConfig, [3]string{"1", "23"}, 9, false},
		"new disks, not begun":         {decidedConfig, [3]string{"1456"}, 9, false},
		"old and new disks":            {decidedConfig, [3]string{"", "1245"}, 9, true},
		"promises of the next change":  {decidedConfig, [3]string{"", "124", "56"}, 9, false},
		"new disks, begun":             {begunConfig, [3]string{"", "45"}, 9, true},
		"old disks, begun":             {begunConfig, [3]string{"123"}, 9, false},
		"empty disks, lagging learner": {begunConfig, [3]string{"45"}, 6, false},
		"a larger read quorum":         {withQuorums(begunConfig, 3, 1), [3]string{"", "45"}, 9, false},
		"a smaller read quorum":        {withQuorums(begunConfig, 1, 3), [3]string{"", "4"}, 9, true},
	} {
		m := newMemberFixture(t, initialConfig, c.applied)
		m.deliver("l3", paxos.Configured{Configuration: c.c})
		m.read("local-1", paxos.AskRead{At: 1})
		m.flush()
		question := m.wantQuery(c.c.ListedAcceptors()...)
		for promisedConfig, names := range c.byPromise {
			for _, name := range names {
				disk := diskOf(name)
				m.deliver(disk.Acceptor,
					paxos.HighestIs{Question: question, Store: disk.Store, Bound: paxos.Number(promisedConfig)})
			}
		}
		if ready := len(m.readReplies("local-1")) > 0; ready != c.ready {
			t.Errorf("%s: answered: %v", name, ready)
		}
	}
}

func TestLostDiskIsReplacedOnlyAfterTheWaitAndWithAQuorum(t *testing.T) {
	five := &paxos.Configuration{At: 2, Set: setOf("12345", "l1"), Since: 1}
	pending := &paxos.Configuration{Number: 1, At: 7, Set: initialConfig.Set, Since: 7, Before: initialConfig}
	for name, c := range map[string]struct {
		c                      *paxos.Configuration
		members, mute, waiting string // the disks that answer with each standing
		until                  int    // the tick until which disk 3 answers as a member
		want                   string // the disks of the proposed change, or "" for none
		at                     int    // the tick of that proposal
	}{
		"a lost disk":            {initialConfig, "12", "", "c", 0, "12c", healTicks},
		"lost a while later":     {initialConfig, "12", "", "c", 2*reportTicks + 1, "12c", 2*reportTicks + healTicks},
		"a mute disk":            {initialConfig, "12", "3", "c", 0, "12c", healTicks},
		"two at once":            {five, "145", "", "bc", 0, "1bc45", healTicks},
		"two live disks of a3":   {initialConfig, "123", "", "c", 0, "", 0},
		"no disk waits":          {initialConfig, "12", "c", "", 0, "", 0},
		"another acceptor waits": {initialConfig, "12", "", "4", 0, "", 0},
		"too few others":         {initialConfig, "1", "", "bc", 0, "", 0},
		"too few to elect":       {withQuorums(initialConfig, 3, 1), "12", "", "c", 0, "", 0},
		"a change is under way":  {pending, "12", "", "c", 0, "", 0},
	} {
		m, tick := newMemberFixture(t, c.c, 9), 0
		for ; tick < 3*healTicks && len(m.commands) == 0; tick++ {
			if m.replySurvey(paxos.Member, c.members); tick < c.until {
				m.replySurvey(paxos.Member, "3")
			}
			m.replySurvey(paxos.Mute, c.mute)
			m.replySurvey(paxos.Waiting, c.waiting)
			m.tick(1)
		}
		var want []any
		if c.want != "" {
			want = append(want, paxos.Configure{Base: 2, Set: setOf(c.want, c.c.Learners...)})
		}
		if fmt.Sprint(m.commands) != fmt.Sprint(want) || want != nil && tick != c.at {
			t.Errorf("%s: proposed %v at tick %d, want %v at tick %d", name, m.commands, tick, want, c.at)
		}
	}
}

func TestNothingIsHealedIfHealingIsOff(t *testing.T) {
	m := newMemberFixture(t, initialConfig, 9, func(cfg *learner.Config) { cfg.HealTicks = 0 })
	for range 2 * healTicks {
		m.replySurvey(paxos.Member, "12")
		m.replySurvey(paxos.Waiting, "c")
		m.tick(1)
	}
	if len(m.commands) > 0 {
		t.Errorf("proposed %v, want nothing", m.commands)
	}
}

func TestALearnerThatLeftForARecoverySavesItsStateAndAppliesNoMore(t *testing.T) {
	recovered := &paxos.Configuration{At: 99, Set: newSet, Since: 100, Instead: []paxos.ClusterID{cluster}}
	for _, message := range []paxos.Message{paxos.Leave{}, paxos.Configured{Configuration: recovered}} {
		m := newMemberFixture(t, initialConfig, 9)
		m.collect(m.l.Step(paxos.Envelope{To: "l1", Cluster: paxos.ClusterID{2}, Message: message}))
		saves := len(takeSent[paxos.SaveSnapshot](m.fixture))
		m.chooseSlots(10)
		if m.tick(2 * reportTicks); !m.l.Left() || saves != 1 || len(m.m.applied)+len(m.sent) > 0 {
			t.Errorf("%T: %d snapshots; applied %v; sent %v", message, saves, m.m.applied, m.sent)
		}
	}
}
