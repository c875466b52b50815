package acceptor_test

import (
	"fmt"
	"testing"

	"paxos/acceptor"
	"paxos/paxos"
)

// These are the stages of one change of members, in which a4 replaces a3, and l3 replaces l2. In the stage decided, the
// new configuration is in the log, but the previous one (Before) is still needed. In the stage complete, it no longer
// is. At is the slot that recorded the stage, and Since is the slot from which the configuration has been in use.
var (
	newSet = paxos.NewSet([]paxos.StoreOf{stores[0], stores[1], {Acceptor: "a4", Store: 99}},
		[]paxos.NodeID{"l1", "l3"})

	initial  = &paxos.Configuration{At: 2, Set: paxos.NewSet(stores, seeds.Learners), Since: 1}
	decided  = &paxos.Configuration{Number: 1, At: 5, Set: newSet, Before: initial}
	complete = &paxos.Configuration{Number: 1, At: 9, Set: newSet, Since: 7}

	oldBallot = ballot(8, "p1") // of configuration 0
	newBallot = paxos.Ballot{Config: 1, Number: 2, Proposer: "p1", Start: 1}
)

// tellTicks is the interval between surveys. healTicks is how long a damaged disk waits before it may restart blank.
const tellTicks, healTicks = 2, 10

// newConfiguredAcceptor returns an acceptor that has received these configurations. a4 starts as a waiting disk.
func newConfiguredAcceptor(id paxos.NodeID, configurations ...*paxos.Configuration) *acceptor.Acceptor {
	cfg, stored := configOf(id), identity(id)
	cfg.Snapshots, cfg.TruncateSlots, cfg.TellTicks = 2, 1, tellTicks
	if id == "a4" {
		stored.Standing, stored.Store, stored.Stores, stored.Configuration = paxos.Waiting, 99, nil, initial
	}
	a := acceptor.New(cfg, stored)
	for _, c := range configurations {
		sendConfiguration(a, c)
	}
	return a
}

func sendConfiguration(a *acceptor.Acceptor, c *paxos.Configuration) paxos.Effects {
	return stepAt(a, c.At, "l1", paxos.Configured{Configuration: c})
}

// stepAt is like step, but the sender has the configuration of slot at.
func stepAt(a *acceptor.Acceptor, at paxos.Slot, from paxos.NodeID, m paxos.Message) paxos.Effects {
	return a.Step(paxos.Header{Node: from, Cluster: cluster, At: at}.Envelope(a.Header().Node, m))
}

func TestDiskGoesFromWaitingToMemberAndLeavesForGood(t *testing.T) {
	changedBack := &paxos.Configuration{Number: 2, At: 12, Set: initial.Set, Before: complete}
	for _, c := range []struct {
		id             paxos.NodeID
		configurations []*paxos.Configuration
		want           paxos.Standing
	}{
		{"a4", []*paxos.Configuration{{At: 3, Set: initial.Set, Since: 1}}, paxos.Waiting},
		{"a4", []*paxos.Configuration{decided}, paxos.Member},
		{"a1", []*paxos.Configuration{complete}, paxos.Member},
		{"a3", []*paxos.Configuration{decided}, paxos.Member},
		{"a3", []*paxos.Configuration{decided, complete}, paxos.Left},
		{"a3", []*paxos.Configuration{complete, changedBack}, paxos.Left},
	} {
		a, d := newConfiguredAcceptor(c.id), disk{}
		for _, configuration := range c.configurations {
			d.write(sendConfiguration(a, configuration).Persist)
		}
		last := c.configurations[len(c.configurations)-1]
		if d.identity.Standing != c.want || d.identity.Configuration != last || a.Header().At != last.At {
			t.Errorf("%s after the configuration of slot %d: %+v, want %v", c.id, last.At, d.identity, c.want)
		}
		cfg := configOf(c.id)
		cfg.Seeds.Acceptors = []paxos.NodeID{"a8"} // out of date
		a = acceptor.New(cfg, d.identity)
		if out := sendConfiguration(a, initial); len(out.Persist) > 0 || a.Status().Standing != c.want ||
			onlyMessage(t, out) != (paxos.Configured{Configuration: last}) {
			t.Errorf("%s, after a restart and an older configuration: %v, %+v", c.id, a.Status().Standing, out)
		}
	}
}

func TestADiskTakesPartOnlyInBallotsWhoseConfigurationNeedsIt(t *testing.T) {
	const unknown, outside, fine = paxos.UnknownConfiguration, paxos.NotMember, paxos.NoReason
	for _, c := range []struct {
		id              paxos.NodeID
		knows           *paxos.Configuration
		ballot          paxos.Ballot
		prepare, accept paxos.Reason // why each message is refused
	}{
		{"a1", initial, newBallot, unknown, unknown},
		{"a1", decided, oldBallot, fine, fine},
		{"a1", decided, newBallot, fine, fine},
		{"a1", complete, oldBallot, outside, outside},
		{"a3", decided, oldBallot, fine, fine},
		{"a3", decided, newBallot, fine, outside},
		{"a3", complete, newBallot, outside, outside},
		{"a4", initial, oldBallot, outside, outside},
		{"a4", decided, oldBallot, outside, outside},
		{"a4", decided, newBallot, fine, fine},
	} {
		for i, m := range []paxos.Message{paxos.Prepare{Ballot: c.ballot, First: 6},
			accept(c.ballot, proposal(6, "x"))} {
			out := stepAt(newConfiguredAcceptor(c.id, c.knows), 9, "p1", m)
			nack, refused := onlyMessage(t, out).(paxos.Nack)
			if nack.Reason != []paxos.Reason{c.prepare, c.accept}[i] || refused == (len(out.Persist) > 0) {
				t.Errorf("%s with the configuration of slot %d: %v under %v got %+v",
					c.id, c.knows.At, m.Kind(), c.ballot, out)
			}
		}
	}
}

func TestAPromiseInTheNextConfigurationBindsTheDisk(t *testing.T) {
	a := newConfiguredAcceptor("a3", decided)
	promisedConfig := func() paxos.Number {
		return onlyMessage(t, stepAt(a, 5, "l1", paxos.Highest{})).(paxos.HighestIs).Bound
	}
	if stepAt(a, 5, "p1", paxos.Prepare{Ballot: oldBallot}); promisedConfig() != 0 {
		t.Error("a read query reports the new configuration before any promise in it")
	}
	// The new ballot has a lower number, but its configuration is newer, so it is the higher ballot.
	if stepAt(a, 5, "p1", paxos.Prepare{Ballot: newBallot}); promisedConfig() != 1 {
		t.Errorf("a read query does not report the configuration of the promise %v", a.Status().Promise)
	}
	wantNack(t, stepAt(a, 5, "p1", accept(oldBallot, proposal(6, "x"))),
		paxos.Nack{Ballot: oldBallot, Reason: paxos.Preempted, Promise: newBallot, Floor: 1})
}

func TestVotesGoToAllLearnersWithValuesByTheBallotsConfiguration(t *testing.T) {
	onlyA1 := &paxos.Configuration{Number: 1, At: 5, Set: paxos.NewSet(stores[:1], newSet.Learners), Before: initial}
	for b, wantValue := range map[paxos.Ballot]bool{oldBallot: false, newBallot: true} {
		a := newConfiguredAcceptor("a1", onlyA1)
		stepAt(a, 5, "p1", accept(b, proposal(8, "x"))) // of three disks, the other two send slot 8's value
		var to []paxos.NodeID
		for _, e := range a.Flush().Send {
			if to = append(to, e.To); (e.Message.(paxos.Learn).Votes[0].Value != nil) != wantValue {
				t.Errorf("ballot %v: sent %+v, want the value attached: %v", b, e.Message, wantValue)
			}
		}
		if fmt.Sprint(to) != "[l1 l3 l2]" {
			t.Errorf("votes go to %v, want the new learners and the leaving one", to)
		}
	}
}

func TestSnapshotsCountOnlyUnderTheDisksOwnConfiguration(t *testing.T) {
	a := newConfiguredAcceptor("a1", initial)
	stepAt(a, 2, "p1", accept(oldBallot, proposal(10, "x")))
	// report delivers the snapshot report of a learner that has the configuration of slot at and the disk store. It
	// then checks the floor, which rises only once both current learners have a valid report.
	report := func(at paxos.Slot, id paxos.NodeID, store paxos.StoreID, floor paxos.Slot, what string) {
		t.Helper()
		if stepAt(a, at, id, paxos.Kept{Store: store, Last: 9, Previous: 7}); a.Status().Floor != floor {
			t.Fatalf("%s: the floor is %d, want %d", what, a.Status().Floor, floor)
		}
	}
	report(2, "l1", 30, 1, "one learner")
	report(2, "l1", 31, 1, "its next disk")
	report(5, "l2", 32, 1, "a learner that knows a newer configuration")
	sendConfiguration(a, decided)
	report(5, "l3", 33, 1, "a report from before the change")
	report(5, "l2", 32, 1, "a learner that leaves")
	report(2, "l1", 31, 1, "a learner that knows an older configuration")
	report(5, "l1", 30, 1, "a disk that was lost before the change")
	report(5, "l1", 31, 8, "both learners")
}

// deliverSurveyReplies delivers a Surveyed from each of ids, as members of clusterID with the configuration c. It
// returns a disk with the records that a wrote in response.
func deliverSurveyReplies(a *acceptor.Acceptor, clusterID paxos.ClusterID, c *paxos.Configuration,
	ids ...paxos.NodeID) (d disk) {
	for _, id := range ids {
		m := paxos.Surveyed{Standing: paxos.Member, Store: paxos.StoreIn(stores, id), Configuration: c}
		d.write(a.Step(paxos.Header{Node: id, Cluster: clusterID, At: c.At}.Envelope(a.Header().Node, m)).Persist)
	}
	return d
}

func TestBlankDiskInAnExistingClusterPicksAStoreIDAndWaits(t *testing.T) {
	a := acceptor.New(configOf("a3"), paxos.Identity{})
	if out := sendConfiguration(a, initial); len(out.Persist) > 0 || len(out.Send) != 2 {
		t.Fatalf("want only surveys to the other two acceptors: %+v", out)
	}
	if d := deliverSurveyReplies(a, cluster, initial, "a1", "a3"); d.identity.Standing != paxos.Blank {
		t.Fatalf("one other disk was enough: %+v", d.identity)
	}
	id := deliverSurveyReplies(a, cluster, initial, "a2").identity
	if id.Standing != paxos.Waiting || id.Store != 99 || id.Cluster != cluster || a.Outside() ||
		!a.NeededButNotVoting() {
		t.Fatalf("identity = %+v, want a waiting disk 99 that the cluster needs", id)
	}
	if sendConfiguration(a, decided); a.Status().Standing != paxos.Waiting {
		t.Error("the new disk votes in place of the node's old disk")
	}
}

func TestInitCreatesNoSecondCluster(t *testing.T) {
	for name, c := range map[string]struct {
		from paxos.NodeID
		at   paxos.Slot
		m    paxos.Message
	}{
		"a learner's message":    {"l1", 9, paxos.Configured{Configuration: complete}},
		"a member outside seeds": {"a7", 0, paxos.Formed{Standing: paxos.Member, Current: cluster}},
		"a seed that has left":   {"a3", 9, paxos.Formed{Standing: paxos.Left, Current: cluster}},
	} {
		first, second := acceptor.New(configOf("a1"), paxos.Identity{}), acceptor.New(configOf("a2"), paxos.Identity{})
		stepAt(first, c.at, c.from, c.m)
		stepAt(second, c.at, c.from, c.m)
		out := step(first, "user", paxos.Init{})
		if m, _ := out.Send[0].Message.(paxos.Initialised); m.Progress != paxos.InitRefused {
			t.Errorf("%s: Init was not refused: %+v", name, out)
		}
		if out = step(second, "a1", paxos.Form{NewCluster: paxos.ClusterID{9}, NewConfig: seeds}); out.Persist != nil {
			t.Errorf("%s: Form changed the disk: %+v", name, out)
		}
	}
}

func TestInitWaitsForEveryAcceptorThatDiscoveryShows(t *testing.T) {
	a, blank := acceptor.New(configOf("a1"), paxos.Identity{}), paxos.Formed{}
	step(a, "a1", paxos.Directory{Acceptors: []paxos.NodeID{"a1", "a7"}})
	step(a, "user", paxos.Init{})
	for _, id := range []paxos.NodeID{"a2", "a3", "a7"} {
		if step(a, id, blank); (a.Status().Standing == paxos.Forming) != (id == "a7") {
			t.Errorf("after the reply of %s: standing = %v, want forming only after a7", id, a.Status().Standing)
		}
	}
}

func TestDamagedDiskRestartsBlankOnlyIfTheClusterWorksWithoutIt(t *testing.T) {
	type setup struct {
		cfg      acceptor.Config
		identity paxos.Identity
		cluster  paxos.ClusterID
		c        *paxos.Configuration
		others   []paxos.NodeID
		pause    int // from this tick, the others miss one survey
	}
	for name, c := range map[string]struct {
		change func(*setup)
		want   int // the first tick at which MayBeginBlank is true; 0 for never
	}{
		"a damaged journal":     {func(*setup) {}, 2*tellTicks + healTicks},
		"a damaged identity":    {func(s *setup) { s.identity = paxos.Identity{} }, 2*tellTicks + healTicks},
		"the others pause":      {func(s *setup) { s.pause = 8 }, 8 + 2*tellTicks + healTicks},
		"healing is off":        {func(s *setup) { s.cfg.HealTicks = 0 }, 0},
		"too few others":        {func(s *setup) { s.others = []paxos.NodeID{"a1", "a3"} }, 0},
		"a change is under way": {func(s *setup) { s.c = decided }, 0},
		"an intact disk":        {func(s *setup) { s.cfg.Damaged = false }, 0},
		"another node's":        {func(s *setup) { s.identity = identity("a1") }, 0},
		"another cluster's":     {func(s *setup) { s.cluster = paxos.ClusterID{2} }, 0},
		"one that has left":     {func(s *setup) { s.identity.Standing = paxos.Left }, 0},
	} {
		s := setup{configOf("a3"), identity("a3"), cluster, initial, []paxos.NodeID{"a1", "a2"}, 0}
		s.cfg.Mute, s.cfg.Damaged, s.cfg.TellTicks, s.cfg.HealTicks = "damaged", true, tellTicks, healTicks
		c.change(&s)
		a, got := acceptor.New(s.cfg, s.identity), 0
		for tick := 1; tick < 5*healTicks && got == 0; tick++ {
			sentSurvey := len(a.Tick().Send) > 0
			if sentSurvey && tick != s.pause &&
				deliverSurveyReplies(a, s.cluster, s.c, s.others...).identity.Standing != paxos.Blank {
				t.Errorf("%s: the disk is written", name)
			}
			if a.MayBeginBlank() {
				got = tick
			}
		}
		if got != c.want {
			t.Errorf("%s: it may begin blank at tick %d, want %d", name, got, c.want)
		}
	}
}

func TestDiskThatLeftReportsItsVotesOnlyToTheRecovery(t *testing.T) {
	// A recovery makes a new cluster. Its configuration lists the replaced clusters in Instead.
	recovered := &paxos.Configuration{At: 99, Set: newSet, Since: 100, Instead: []paxos.ClusterID{cluster}}
	for _, m := range []paxos.Message{paxos.Leave{}, paxos.Configured{Configuration: recovered}} {
		a, d := newConfiguredAcceptor("a1", initial), disk{}
		stepAt(a, 2, "p1", accept(oldBallot, proposal(3, "x")))
		d.write(a.Step(paxos.Envelope{To: "a1", Cluster: paxos.ClusterID{2}, Message: m}).Persist)
		if d.identity.Standing != paxos.Left || d.identity.Cluster != cluster {
			t.Fatalf("%T: %+v", m, d.identity)
		}
		for _, request := range []paxos.Message{accept(oldBallot, proposal(4, "y")), paxos.Highest{},
			paxos.CatchUp{First: 1}} {
			if nack, _ := onlyMessage(t, stepAt(a, 2, "l1", request)).(paxos.Nack); nack.Reason != paxos.NotMember {
				t.Errorf("after %T, %v was not refused", m, request.Kind())
			}
		}
		if got, _ := onlyMessage(t,
			step(a, paxos.LocalPrefix+"1", paxos.CatchUp{})).(paxos.Voted); len(got.Votes) != 1 {
			t.Errorf("after %T, the recovery (a local caller) got %+v, want one vote", m, got)
		}
	}
}
