package proposer_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"paxos/paxos"
	"paxos/proposer"
)

// These tests change the acceptors. A change has three stages. It is decided when the new configuration is in the log.
// It has begun once the first leader of the new configuration has got a no-op with the marker Value.Began chosen, in
// the slot Since. It is complete when the old configuration, Before, is dropped. At is the slot of the latest stage,
// and an acceptor's messages carry the At that it knows.
//
// A decided configuration is ready for an election when a quorum of the new disks know it, and a quorum of the old
// disks answer. Strings such as "1245" list disks by the digits of their acceptors.

// diskOf returns the disk of acceptor a<digit>. The letter c names a second disk of a3.
func diskOf(name rune) paxos.StoreOf {
	if name == 'c' {
		return paxos.StoreOf{Acceptor: "a3", Store: 99}
	}
	return paxos.StoreOf{Acceptor: "a" + paxos.NodeID(name), Store: paxos.StoreID(10 + name - '0')}
}

// setOf returns the named disks, with the quorum sizes of phase 1 (read) and phase 2 (write).
func setOf(names string, read, write uint32) paxos.Set {
	s := paxos.Set{Read: read, Write: write, Learners: config.Learners}
	for _, name := range names {
		s.Disks = append(s.Disks, diskOf(name))
	}
	return s
}

// newDecidedConfig returns a change of members that is in the log, but has not begun.
func newDecidedConfig(from, to paxos.Set) *paxos.Configuration {
	return &paxos.Configuration{Number: 1, At: 5, Time: 500, Set: to,
		Before: &paxos.Configuration{At: 2, Set: from, Since: 2}}
}

// The stages of a change from a1, a2, a3 to a4, a5, a6.
var (
	oldSet, newSet = setOf("123", 2, 2), setOf("456", 2, 2)

	decidedConfig  = newDecidedConfig(oldSet, newSet)
	begunConfig    = &paxos.Configuration{Number: 1, At: 7, Set: newSet, Since: 7, Before: decidedConfig.Before}
	completeConfig = &paxos.Configuration{Number: 1, At: 9, Set: newSet, Since: 7}
)

// deliverFromDisks sends m from each named disk, with its store id and the proposer's last ballot or survey number. The
// disks know the configuration whose At is configSlot.
func (f *fixture) deliverFromDisks(names string, configSlot paxos.Slot, m paxos.Message) {
	for _, name := range names {
		disk := diskOf(name)
		switch reply := m.(type) {
		case paxos.Surveyed:
			reply.Store, reply.Question, reply.Standing = disk.Store, f.surveyNumber, paxos.Member
			m = reply
		case paxos.Promise:
			reply.Store, reply.Ballot = disk.Store, f.ballot
			m = reply
		case paxos.Accepted:
			reply.Store, reply.Ballot = disk.Store, f.ballot
			m = reply
		case paxos.Heard:
			reply.Store, reply.Ballot = disk.Store, f.ballot
			m = reply
		}
		f.collect(f.p.Step(paxos.Header{Node: disk.Acceptor, Cluster: cluster, At: configSlot}.Envelope("p1",
			withLife(m))))
	}
	f.flush()
}

// announce tells the proposer about a configuration.
func (f *fixture) announce(c *paxos.Configuration) {
	f.deliverFromDisks("1", c.At, paxos.Configured{Configuration: c})
}

// receivers removes the sent messages of type M, and returns the digits of their receivers.
func receivers[M paxos.Message](f *fixture) string {
	var digits []string
	for _, e := range f.sent {
		if _, ok := e.Message.(M); ok {
			digits = append(digits, string(e.To[1:]))
		}
	}
	takeSent[M](f)
	slices.Sort(digits)
	return strings.Join(slices.Compact(digits), "")
}

// newFollower returns a proposer that knows configuration c.
func newFollower(t *testing.T, c *paxos.Configuration) *fixture {
	f := newFixture(t)
	f.answerSurvey(0)
	f.announce(c)
	return f
}

// startsCampaign calls answer at every tick, and reports whether the proposer began phase 1.
func (f *fixture) startsCampaign(answer func()) bool {
	for range 4 * electionTicks {
		f.tick(1)
		if answer(); f.p.Status().Phase == proposer.Preparing {
			return true
		}
	}
	return false
}

// newCandidate returns a proposer in phase 1, whose surveys the named disks answered.
func newCandidate(t *testing.T, c *paxos.Configuration, names string) *fixture {
	t.Helper()
	f := newFollower(t, c)
	if !f.startsCampaign(func() { f.deliverFromDisks(names, c.At, paxos.Surveyed{Silent: electionTicks}) }) {
		t.Fatal("the proposer does not campaign")
	}
	return f
}

// newLeader returns a leader that the named disks elected, with its sent messages cleared.
func newLeader(t *testing.T, c *paxos.Configuration, names string) *fixture {
	t.Helper()
	f := newCandidate(t, c, names)
	f.deliverFromDisks(names, c.At, paxos.Promise{First: c.At + 1})
	f.wantLeading()
	f.sent = nil
	return f
}

func TestCandidateUsesTheNewestConfigurationOnlyIfItIsReady(t *testing.T) {
	writeQuorumOfThree := newDecidedConfig(oldSet, setOf("456", 1, 3))
	for name, c := range map[string]struct {
		config *paxos.Configuration
		// These disks answer surveys: they know config, know only the old one, or have promised a ballot of config.
		informed, outdated, promised string
		want                         string // the configuration of the ballot, and the receivers of Prepare
	}{
		"ready":                        {decidedConfig, "1245", "", "", "configuration 1 asks 123456"},
		"new disks are silent":         {decidedConfig, "1234", "", "", "configuration 0 asks 123"},
		"new disks are outdated":       {decidedConfig, "1234", "56", "", "configuration 0 asks 123"},
		"old disks are outdated":       {decidedConfig, "45", "12", "", "configuration 1 asks 123456"},
		"old disks are silent":         {decidedConfig, "1456", "", "", "nothing"},
		"one old disk has promised":    {decidedConfig, "12", "", "3", "configuration 0 asks 123"},
		"two have promised, not ready": {decidedConfig, "1", "", "23", "nothing"},
		"two have promised, ready":     {decidedConfig, "45", "", "23", "configuration 1 asks 123456"},
		"begun":                        {begunConfig, "45", "", "", "configuration 1 asks 456"},
		"begun, and only old disks":    {begunConfig, "123", "", "", "nothing"},
		"no write quorum of new disks": {writeQuorumOfThree, "1245", "", "", "configuration 0 asks 123"},
	} {
		f, got := newFollower(t, c.config), "nothing"
		if f.startsCampaign(func() {
			f.deliverFromDisks(c.promised, c.config.At,
				paxos.Surveyed{Silent: electionTicks, Promise: paxos.Ballot{Config: 1, Number: 1}})
			f.deliverFromDisks(c.informed, c.config.At, paxos.Surveyed{Silent: electionTicks})
			f.deliverFromDisks(c.outdated, 2, paxos.Surveyed{Silent: electionTicks})
		}) {
			got = fmt.Sprintf("configuration %d asks %s", f.ballot.Config, receivers[paxos.Prepare](f))
		}
		if got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
		if got := receivers[paxos.Survey](f); got != "123456" {
			t.Errorf("%s: surveys went to %s, want all six disks", name, got)
		}
	}
}

func TestPhase1OfAChangeNeedsTheOldDisksAndTheNew(t *testing.T) {
	for name, c := range map[string]struct {
		config   *paxos.Configuration
		promises string // the disks in the order in which they promise; the last must complete phase 1
	}{
		"old disks promise last":       {decidedConfig, "45612"},
		"new disks promise last":       {decidedConfig, "12345"},
		"disks in both configurations": {newDecidedConfig(oldSet, setOf("124", 2, 2)), "12"},
		"two disks of one acceptor":    {newDecidedConfig(oldSet, setOf("12c", 2, 2)), "1c3"},
		"a large old write quorum":     {newDecidedConfig(setOf("123", 1, 3), newSet), "45123"},
		"a large old read quorum":      {newDecidedConfig(setOf("123", 3, 1), newSet), "45123"},
		"a new read quorum of one":     {newDecidedConfig(oldSet, setOf("456", 1, 3)), "124"},
		"begun: only new disks count":  {begunConfig, "12345"},
	} {
		f := newCandidate(t, c.config, "456c123")
		for i, disk := range c.promises {
			f.deliverFromDisks(string(disk), c.config.At, paxos.Promise{First: c.config.At + 1})
			if leads := f.p.Status().Leading; leads != (i == len(c.promises)-1) {
				t.Errorf("%s: after the promises of %s, leading = %v", name, c.promises[:i+1], leads)
			}
		}
	}
}

func TestBeganMarkerIsProposedAboveAllSlotsReportedInPhase1(t *testing.T) {
	f := newCandidate(t, decidedConfig, "45612")
	old, newer := paxos.Ballot{Number: 9}, paxos.Ballot{Config: 1, Number: 1}
	f.deliverFromDisks("1", 5, paxos.Promise{First: 6,
		Entries: []paxos.Entry{entry(6, old, "lost"), entry(8, old, "y")}})
	f.deliverFromDisks("4", 5, paxos.Promise{First: 6, Entries: []paxos.Entry{entry(6, newer, "x")}})
	f.deliverFromDisks("25", 5, paxos.Promise{First: 6})
	sentToOldDisk := slices.ContainsFunc(f.sent, func(e paxos.Envelope) bool {
		return e.To == "a1" && e.Message.Kind() == paxos.KindAccept
	})
	got := f.proposals("a6")
	if fmt.Sprint(formatProposals(got)) != "[6:x 7:- 8:y 9:-]" || sentToOldDisk {
		t.Fatalf("proposed %v, want [6:x 7:- 8:y 9:-]; sent to an old disk: %v",
			formatProposals(got), sentToOldDisk)
	}
	for _, p := range got {
		if (p.Value.Began == 1) != (p.Slot == 9) || p.Slot == 9 && p.Value.Time < decidedConfig.Time {
			t.Errorf("proposal = %+v, want Began only in slot 9, and not before the configuration's time", p)
		}
	}
	for _, c := range []struct {
		disks  string
		chosen paxos.Slot
	}{{"1234", 6}, {"5", 7}} {
		if f.deliverFromDisks(c.disks, 5, paxos.Accepted{Slots: []paxos.Slot{6}}); f.p.Status().Chosen != c.chosen {
			t.Errorf("after the votes of %s: watermark = %d, want %d", c.disks, f.p.Status().Chosen, c.chosen)
		}
	}
	if s := newLeader(t, begunConfig, "45").p.Status(); s.Next != 8 {
		t.Errorf("the Began marker was proposed again in a configuration that has begun: %+v", s)
	}
}

// newLeaderDuringChange returns a leader of the old disks that has just found the new ones ready. Command 1 is in
// flight, in slot 6.
func newLeaderDuringChange(t *testing.T) *fixture {
	f := newLeader(t, decidedConfig, "12")
	f.propose(1, 1)
	f.deliverFromDisks("124", 5, paxos.Heard{})
	f.deliverFromDisks("56", 2, paxos.Heard{})
	if f.tick(2); f.ballot.Config != 0 || receivers[paxos.Accept](f) != "123" {
		t.Fatalf("ballot = %v, want the old configuration while too few new disks know the new one", f.ballot)
	}
	f.deliverFromDisks("5", 5, paxos.Heard{})
	f.propose(2, 2)
	if f.flush(); f.ballot.Config != 0 || receivers[paxos.Accept](f) != "" {
		t.Fatalf("ballot = %v, want the leader to wait for its slot in flight, and propose no more", f.ballot)
	}
	return f
}

func refusals(f *fixture) (list []string) {
	for _, m := range takeSent[paxos.Refused](f) {
		list = append(list, fmt.Sprintf("%d uncertain:%v", m.Commands[0].Sequence, m.Uncertain))
	}
	return list
}

func TestLeaderChangesConfigurationWithOnePrepareAndKeepsItsQueue(t *testing.T) {
	f := newLeaderDuringChange(t)
	old := f.ballot
	f.deliverFromDisks("12", 5, paxos.Accepted{Slots: []paxos.Slot{6}})
	if f.ballot.Config != 1 || f.ballot.Number <= old.Number || len(takeSent[paxos.Proposed](f)) != 1 {
		t.Fatalf("after slot 6 is chosen: ballot = %v, want a higher one of configuration 1", f.ballot)
	}
	f.propose(3, 3)
	f.deliverFromDisks("1245", 5, paxos.Promise{First: 7})
	if got := formatProposals(f.proposals("a4")); fmt.Sprint(got, refusals(f)) != "[7:- 8:body 2,body 3] []" {
		t.Errorf("proposed %v, want the marker and both queued commands, and no refusal", got)
	}
}

func TestChangeWaitsTwoTicksAndRefusesTheQueueOnlyIfItFails(t *testing.T) {
	f := newLeaderDuringChange(t)
	if f.tick(1); f.ballot.Config != 0 {
		t.Fatal("the leader changed its configuration after only one tick")
	}
	f.tick(1)
	if got := fmt.Sprint(refusals(f)); f.ballot.Config != 1 || got != "[1 uncertain:true]" {
		t.Fatalf("ballot = %v and refusals = %s, want configuration 1 and command 1 uncertain", f.ballot, got)
	}
	f.tick(electionTicks)
	if got := fmt.Sprint(refusals(f)); got != "[2 uncertain:false]" {
		t.Errorf("after phase 1 failed: refusals = %s, want command 2 as not applied", got)
	}
}

func TestOldLeaderStepsDownOnlyOnceTheNewConfigurationHasBegun(t *testing.T) {
	for _, c := range []*paxos.Configuration{begunConfig, completeConfig} {
		f := newLeader(t, decidedConfig, "12")
		next := paxos.Ballot{Config: 1, Number: 9}
		f.deliverFromDisks("3", 5, paxos.Nack{Ballot: f.ballot, Reason: paxos.Preempted, Promise: next})
		f.wantLeading()
		if f.announce(c); f.p.Status().Leading {
			t.Errorf("the proposer still leads after the configuration of slot %d", c.At)
		}
	}
}

func TestDiskThatLacksTheBallotsConfigurationGetsItAndIsAskedAgain(t *testing.T) {
	f := newCandidate(t, decidedConfig, "45612")
	f.sent = nil
	f.deliverFromDisks("3", 2, paxos.Nack{Ballot: f.ballot, Reason: paxos.UnknownConfiguration})
	f.tick(resendTicks)
	if replies := receivers[paxos.Configured](f); replies != "3" || receivers[paxos.Prepare](f) != "123456" {
		t.Errorf("the configuration was sent to %q; the phase is %v", replies, f.p.Status().Phase)
	}
}

// A learner sends Finish to have the slots from first up to next proposed again. The leader must send Prepare to the
// old disks too if the first slot is below Since.
func TestFinishAsksTheDisksThatCanHaveChosenItsFirstSlot(t *testing.T) {
	for _, c := range []struct {
		config      *paxos.Configuration
		first, next paxos.Slot
		want        string // the receivers of Prepare, and its first slot
	}{
		{begunConfig, 7, 8, "456 from 7"},
		{begunConfig, 6, 8, "123456 from 6"},
		{begunConfig, 1, 8, "123456 from 2"},
		{completeConfig, 6, 8, "456 from 7"},
		{completeConfig, 3, 7, " from 0"},
	} {
		f := newLeader(t, c.config, "45")
		f.deliverFromDisks("1", c.config.At, paxos.Finish{First: c.first, Next: c.next})
		var m paxos.Prepare
		if len(f.sent) > 0 {
			m = f.sent[0].Message.(paxos.Prepare)
		}
		if got := fmt.Sprint(receivers[paxos.Prepare](f), " from ", uint64(m.First)); got != c.want {
			t.Errorf("configuration of slot %d, Finish of [%d, %d): Prepare went to %q, want %q",
				c.config.At, c.first, c.next, got, c.want)
		}
	}
}

func TestFinishWaitsForTheOldDisksButNotForEver(t *testing.T) {
	f := newLeader(t, begunConfig, "45")
	f.deliverFromDisks("1", 7, paxos.Finish{First: 6, Next: 7})
	f.deliverFromDisks("456", 7, paxos.Promise{First: 6})
	f.deliverFromDisks("12", 7, paxos.Promise{First: 6, Entries: []paxos.Entry{entry(6, paxos.Ballot{Number: 1}, "x")}})
	if got := formatProposals(f.proposals("a4")); fmt.Sprint(got) != "[6:x]" || f.broken != nil {
		t.Errorf("proposed %v with the broken invariant %v, want [6:x] and none", got, f.broken)
	}
	f = newLeader(t, begunConfig, "45")
	f.deliverFromDisks("1", 7, paxos.Finish{First: 6, Next: 7})
	for range electionTicks {
		f.deliverFromDisks("45", 7, paxos.Heard{})
		f.tick(1)
	}
	f.sent = nil
	if f.deliverFromDisks("1", 7, paxos.Finish{First: 7, Next: 8}); receivers[paxos.Prepare](f) != "456" {
		t.Error("a Finish that waits for dead old disks blocks the next Finish")
	}
}

func TestALeaderNeedsAWriteQuorumOfItsBallotsDisks(t *testing.T) {
	writeQuorumOfOne := &paxos.Configuration{Number: 1, At: 7, Set: setOf("456", 3, 1), Since: 7,
		Before: decidedConfig.Before}
	for _, c := range []struct {
		config    *paxos.Configuration
		answering string // the disks that answer heartbeats
		leads     bool
	}{{begunConfig, "45", true}, {begunConfig, "1234", false}, {writeQuorumOfOne, "4", true}} {
		f := newLeader(t, c.config, "456")
		for range 2 * electionTicks {
			f.deliverFromDisks(c.answering, 7, paxos.Heard{})
			f.tick(1)
		}
		if to := receivers[paxos.Heartbeat](f); f.p.Status().Leading != c.leads || to != "123456" {
			t.Errorf("with answers from %s: leading = %v and heartbeats went to %s, want %v and all six disks",
				c.answering, f.p.Status().Leading, to, c.leads)
		}
	}
}
