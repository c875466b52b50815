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

	initial  = &paxos.Configuration{At: 2, Set: setOf("123", "l1", "l2"), Since: 1}
	decided  = &paxos.Configuration{Number: 1, At: 5, Set: newSet, Before: initial}
	begun    = &paxos.Configuration{Number: 1, At: 7, Set: newSet, Since: 7, Before: initial}
	complete = &paxos.Configuration{Number: 1, At: 9, Set: newSet, Since: 7}
)

const healTicks = 10 * reportTicks

// member is a learner whose state has members.
type member struct {
	*fixture
	state    paxos.Members
	commands []any // proposed by the learner
}

// newMember returns a learner that has applied all slots up to applied, with configuration c in its state.
func newMember(t *testing.T, c *paxos.Configuration, applied paxos.Slot, more ...func(*learner.Config)) *member {
	m := &member{state: paxos.Members{Configuration: c}}
	m.fixture = newFixtureWith(t, &machine{from: applied}, func(cfg *learner.Config) {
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

// are delivers survey replies from the named disks.
func (m *member) are(standing paxos.Standing, names string) {
	m.areAt(m.l.Known().At(), standing, names)
}

// areAt is like are, but the disks have the configuration of slot at.
func (m *member) areAt(at paxos.Slot, standing paxos.Standing, names string) {
	for _, name := range names {
		header := paxos.Header{Node: diskOf(name).Acceptor, Cluster: cluster, Config: config.Stamp(), At: at}
		m.take(m.l.Step(header.Envelope("l1", alive(paxos.Surveyed{Standing: standing, Store: diskOf(name).Store}))))
	}
}

func TestDiskThatAnswersWithAnOlderStartIsMute(t *testing.T) {
	m, disk := newMember(t, initial, 9), diskOf('1')
	answer := func(question, starts paxos.Number) paxos.Standing {
		header := paxos.Header{Node: disk.Acceptor, Cluster: cluster, Config: config.Stamp(), At: m.l.Known().At()}
		m.take(m.l.Step(header.Envelope("l1", paxos.Surveyed{Question: question, Standing: paxos.Member,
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
	return fmt.Sprint(slices.Sorted(maps.Keys(sentOf[M](d))))
}

func TestAVoteCountsByTheConfigurationOfItsBallot(t *testing.T) {
	healing := &paxos.Configuration{Number: 1, At: 5, Set: setOf("12c", "l1"), Before: initial}
	for name, c := range map[string]struct {
		c       *paxos.Configuration
		config  paxos.Number
		voters  string
		applied bool
	}{
		"old disks, old ballot":    {decided, 0, "12", true},
		"new disks, new ballot":    {decided, 1, "45", true},
		"old disks, new ballot":    {decided, 1, "1234", false},
		"new disks, old ballot":    {decided, 0, "1456", false},
		"a ballot not known yet":   {initial, 1, "123", false},
		"a ballot listed no more":  {complete, 0, "456", false},
		"the other disk of an id":  {healing, 1, "13", false},
		"a larger write quorum":    {withSizes(decided, 1, 3), 1, "45", false},
		"the size of the ballot's": {withSizes(decided, 3, 1), 0, "1", false},
		"a smaller write quorum":   {withSizes(decided, 3, 1), 1, "4", true},
	} {
		m := newMember(t, c.c, 9)
		for _, name := range c.voters {
			v := vote(10, paxos.Ballot{Config: c.config, Number: 1}, "x")
			m.from(diskOf(name).Acceptor, paxos.Learn{Store: diskOf(name).Store, Votes: []paxos.Vote{v}})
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
		{begun, 5, "[a1 a2 a3 a4 a5 a6 l2 l3]", "[]"},
		{complete, 5, "[l3]", "[l3]"},
		{complete, 6, "[a4 a5 a6 l3]", "[]"},
	} {
		m := newMember(t, initial, c.applied, func(cfg *learner.Config) { cfg.PullTicks = 1 })
		m.from("l3", paxos.Configured{Configuration: c.c})
		m.tick(4)
		asked, snapshot := receivers[paxos.CatchUp](m.fixture), receivers[paxos.SnapshotAsk](m.fixture)
		if asked != c.asked || snapshot != c.snapshot {
			t.Errorf("slot %d is known and %d applied: it asks %s, and %s for a snapshot",
				c.c.At, c.applied, asked, snapshot)
		}
	}
}

func TestALearnerThatLeavesIsServedUntilTheChangeIsComplete(t *testing.T) {
	for c, want := range map[*paxos.Configuration]int{begun: 1, complete: 0} {
		m := newMember(t, c, 9)
		if m.from("l2", paxos.SnapshotAsk{}); len(sentOf[paxos.ReadPart](m.fixture)) != want {
			t.Errorf("after slot %d", c.At)
		}
	}
}

func TestLearnerReportsItsConfigurationAtOnceAndThenPeriodically(t *testing.T) {
	m := newMember(t, initial, 4)
	m.flush()
	m.sent, m.state.Configuration = nil, decided
	m.chosen(5)
	for _, ticks := range []int{1, reportTicks} {
		m.tick(ticks)
		if to := receivers[paxos.Configured](m.fixture); to != "[a1 a2 a3 a4 a5 a6 c1 l2 l3 p1 p2]" {
			t.Errorf("after %d ticks it has told %s", ticks, to)
		}
	}
}

func TestLearnerCountsAsAHolderOnceItHasSavedTheConfiguration(t *testing.T) {
	for name, c := range map[string]struct {
		state paxos.Members
		saved paxos.Slot
		holds bool
	}{
		"saved":             {paxos.Members{Configuration: begun}, 7, true},
		"an older snapshot": {paxos.Members{Configuration: begun}, 6, false},
		"not begun":         {paxos.Members{Configuration: decided}, 6, false},
		"a holder already":  {paxos.Members{Configuration: begun, Holders: []paxos.NodeID{"l1"}}, 7, false},
		"complete":          {paxos.Members{Configuration: complete}, 9, false},
	} {
		m := newMember(t, c.state.Configuration, 9)
		m.state = c.state
		m.from(paxos.Keeper, paxos.SnapshotSaved{Slot: c.saved, Previous: 3})
		m.tick(reportTicks)
		var want []any
		if hold := (paxos.Hold{Base: 7, Learner: "l1", Previous: 3}); c.holds {
			want = []any{hold, hold}
		}
		if !slices.Equal(m.commands, want) || len(sentOf[paxos.Propose](m.fixture)["p1"]) != len(want) {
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
		"no change":                       {initial, [3]string{"12"}, 9, true},
		"a change that it has missed":     {initial, [3]string{"1", "23"}, 9, false},
		"the old ones, while unbound":     {decided, [3]string{"12"}, 9, true},
		"the old ones, bound":             {decided, [3]string{"1", "23"}, 9, false},
		"the new ones, before beginning":  {decided, [3]string{"1456"}, 9, false},
		"both":                            {decided, [3]string{"", "1245"}, 9, true},
		"both, and the next change":       {decided, [3]string{"", "124", "56"}, 9, false},
		"the new ones, after beginning":   {begun, [3]string{"", "45"}, 9, true},
		"the old ones, after beginning":   {begun, [3]string{"123"}, 9, false},
		"empty disks, and a state behind": {begun, [3]string{"45"}, 6, false},
		"a larger read quorum":            {withSizes(begun, 3, 1), [3]string{"", "45"}, 9, false},
		"a smaller one":                   {withSizes(begun, 1, 3), [3]string{"", "4"}, 9, true},
	} {
		m := newMember(t, initial, c.applied)
		m.from("l3", paxos.Configured{Configuration: c.c})
		m.read("local-1", paxos.AskRead{At: 1})
		m.flush()
		question := m.asks(c.c.ListedAcceptors()...)
		for bound, names := range c.bound {
			for _, name := range names {
				disk := diskOf(name)
				m.from(disk.Acceptor,
					paxos.HighestIs{Question: question, Store: disk.Store, Bound: paxos.Number(bound)})
			}
		}
		if ready := len(m.told("local-1")) > 0; ready != c.ready {
			t.Errorf("%s: answered: %v", name, ready)
		}
	}
}

func TestLostDiskIsReplacedOnlyAfterTheWaitAndWithAQuorum(t *testing.T) {
	five := &paxos.Configuration{At: 2, Set: setOf("12345", "l1"), Since: 1}
	pending := &paxos.Configuration{Number: 1, At: 7, Set: initial.Set, Since: 7, Before: initial}
	for name, c := range map[string]struct {
		c                    *paxos.Configuration
		members, mute, waits string
		until                int // the tick until which disk 3 answers as a member
		want                 string
		at                   int
	}{
		"a lost disk":           {initial, "12", "", "c", 0, "12c", healTicks},
		"lost a while later":    {initial, "12", "", "c", 2*reportTicks + 1, "12c", 2*reportTicks + healTicks},
		"a mute disk":           {initial, "12", "3", "c", 0, "12c", healTicks},
		"two at once":           {five, "145", "", "bc", 0, "1bc45", healTicks},
		"two pods of one id":    {initial, "123", "", "c", 0, "", 0},
		"nothing waits":         {initial, "12", "c", "", 0, "", 0},
		"another id waits":      {initial, "12", "", "4", 0, "", 0},
		"too few others":        {initial, "1", "", "bc", 0, "", 0},
		"too few to elect":      {withSizes(initial, 3, 1), "12", "", "c", 0, "", 0},
		"a change is under way": {pending, "12", "", "c", 0, "", 0},
	} {
		m, tick := newMember(t, c.c, 9), 0
		for ; tick < 3*healTicks && len(m.commands) == 0; tick++ {
			if m.are(paxos.Member, c.members); tick < c.until {
				m.are(paxos.Member, "3")
			}
			m.are(paxos.Mute, c.mute)
			m.are(paxos.Waiting, c.waits)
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
	m := newMember(t, initial, 9, func(cfg *learner.Config) { cfg.HealTicks = 0 })
	for range 2 * healTicks {
		m.are(paxos.Member, "12")
		m.are(paxos.Waiting, "c")
		m.tick(1)
	}
	if len(m.commands) > 0 {
		t.Errorf("it proposes %v", m.commands)
	}
}

func TestALearnerThatLeftForARecoverySavesItsStateAndAppliesNoMore(t *testing.T) {
	recovered := &paxos.Configuration{At: 99, Set: newSet, Since: 100, Instead: []paxos.ClusterID{cluster}}
	for _, word := range []paxos.Message{paxos.Leave{}, paxos.Configured{Configuration: recovered}} {
		m := newMember(t, initial, 9)
		m.take(m.l.Step(paxos.Envelope{To: "l1", Cluster: paxos.ClusterID{2}, Message: word}))
		saves := len(sentOf[paxos.SaveSnapshot](m.fixture))
		m.chosen(10)
		if m.tick(2 * reportTicks); !m.l.Left() || saves != 1 || len(m.m.applied)+len(m.sent) > 0 {
			t.Errorf("%T: %d snapshots; applied %v; sent %v", word, saves, m.m.applied, m.sent)
		}
	}
}
