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

// setOf returns the members with the named disks (see diskOf) and learners.
func setOf(names string, learners ...paxos.NodeID) paxos.Set {
	var disks []paxos.StoreOf
	for _, name := range names {
		disks = append(disks, diskOf(name))
	}
	return paxos.NewSet(disks, learners)
}

func withSizes(c *paxos.Configuration, read, write uint32) *paxos.Configuration {
	n := *c
	n.Read, n.Write = read, write
	return &n
}

// The stages of a change from a1, a2, a3 to a4, a5, a6, and from l2 to l3.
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

// replySurveyAt is like are, but the disks have the configuration of slot at.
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
		t.Error("a late answer of an earlier start makes the disk mute")
	}
	if answer(m.l.Survey(), 2) != paxos.Mute {
		t.Error("an older copy that answers a new question is not mute")
	}
}

func receivers[M paxos.Message](d *fixture) string {
	return fmt.Sprint(slices.Sorted(maps.Keys(takeSent[M](d))))
}

func TestAVoteCountsByTheConfigurationOfItsBallot(t *testing.T) {
	healing := &paxos.Configuration{Number: 1, At: 5, Set: setOf("12c", "l1"), Before: initialConfig}
	for name, c := range map[string]struct {
		c       *paxos.Configuration
		config  paxos.Number
		voters  string
		applied bool
	}{
		"old disks, old ballot":    {decidedConfig, 0, "12", true},
		"new disks, new ballot":    {decidedConfig, 1, "45", true},
		"old disks, new ballot":    {decidedConfig, 1, "1234", false},
		"new disks, old ballot":    {decidedConfig, 0, "1456", false},
		"a ballot not known yet":   {initialConfig, 1, "123", false},
		"a ballot listed no more":  {completeConfig, 0, "456", false},
		"the other disk of an id":  {healing, 1, "13", false},
		"a larger write quorum":    {withSizes(decidedConfig, 1, 3), 1, "45", false},
		"the size of the ballot's": {withSizes(decidedConfig, 3, 1), 0, "1", false},
		"a smaller write quorum":   {withSizes(decidedConfig, 3, 1), 1, "4", true},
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
			t.Errorf("slot %d is known and %d applied: it asks %s, and %s for a snapshot",
				c.c.At, c.applied, asked, snapshot)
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
		"a holder already":  {paxos.Members{Configuration: begunConfig, Holders: []paxos.NodeID{"l1"}}, 7, false},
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
			t.Errorf("%s: it proposes %v", name, m.commands)
		}
	}
}

func TestReadNeedsDisksWithoutAPromiseInALaterConfiguration(t *testing.T) {
	for name, c := range map[string]struct {
		c       *paxos.Configuration
		bound   [3]string // the disks that answer, by the configuration of their promise
		applied paxos.Slot
		ready   bool
	}{
		"no change":                       {initialConfig, [3]string{"12"}, 9, true},
		"a change that it has missed":     {initialConfig, [3]string{"1", "23"}, 9, false},
		"the old ones, while unbound":     {decidedConfig, [3]string{"12"}, 9, true},
		"the old ones, bound":             {decidedConfig, [3]string{"1", "23"}, 9, false},
		"the new ones, before beginning":  {decidedConfig, [3]string{"1456"}, 9, false},
		"both":                            {decidedConfig, [3]string{"", "1245"}, 9, true},
		"both, and the next change":       {decidedConfig, [3]string{"", "124", "56"}, 9, false},
		"the new ones, after beginning":   {begunConfig, [3]string{"", "45"}, 9, true},
		"the old ones, after beginning":   {begunConfig, [3]string{"123"}, 9, false},
		"empty disks, and a state behind": {begunConfig, [3]string{"45"}, 6, false},
		"a larger read quorum":            {withSizes(begunConfig, 3, 1), [3]string{"", "45"}, 9, false},
		"a smaller one":                   {withSizes(begunConfig, 1, 3), [3]string{"", "4"}, 9, true},
	} {
		m := newMemberFixture(t, initialConfig, c.applied)
		m.deliver("l3", paxos.Configured{Configuration: c.c})
		m.read("local-1", paxos.AskRead{At: 1})
		m.flush()
		question := m.wantQuery(c.c.ListedAcceptors()...)
		for bound, names := range c.bound {
			for _, name := range names {
				disk := diskOf(name)
				m.deliver(disk.Acceptor,
					paxos.HighestIs{Question: question, Store: disk.Store, Bound: paxos.Number(bound)})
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
		c                    *paxos.Configuration
		members, mute, waits string
		until                int // the tick until which disk 3 answers as a member
		want                 string
		at                   int
	}{
		"a lost disk":           {initialConfig, "12", "", "c", 0, "12c", healTicks},
		"lost a while later":    {initialConfig, "12", "", "c", 2*reportTicks + 1, "12c", 2*reportTicks + healTicks},
		"a mute disk":           {initialConfig, "12", "3", "c", 0, "12c", healTicks},
		"two at once":           {five, "145", "", "bc", 0, "1bc45", healTicks},
		"two pods of one id":    {initialConfig, "123", "", "c", 0, "", 0},
		"nothing waits":         {initialConfig, "12", "c", "", 0, "", 0},
		"another id waits":      {initialConfig, "12", "", "4", 0, "", 0},
		"too few others":        {initialConfig, "1", "", "bc", 0, "", 0},
		"too few to elect":      {withSizes(initialConfig, 3, 1), "12", "", "c", 0, "", 0},
		"a change is under way": {pending, "12", "", "c", 0, "", 0},
	} {
		m, tick := newMemberFixture(t, c.c, 9), 0
		for ; tick < 3*healTicks && len(m.commands) == 0; tick++ {
			if m.replySurvey(paxos.Member, c.members); tick < c.until {
				m.replySurvey(paxos.Member, "3")
			}
			m.replySurvey(paxos.Mute, c.mute)
			m.replySurvey(paxos.Waiting, c.waits)
			m.tick(1)
		}
		var want []any
		if c.want != "" {
			want = append(want, paxos.Configure{Base: 2, Set: setOf(c.want, c.c.Learners...)})
		}
		if fmt.Sprint(m.commands) != fmt.Sprint(want) || want != nil && tick != c.at {
			t.Errorf("%s: at tick %d it proposes %v", name, tick, m.commands)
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
		t.Errorf("it proposes %v", m.commands)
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
