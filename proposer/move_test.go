package proposer_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"paxos/paxos"
	"paxos/proposer"
)

// diskOf returns the disk of acceptor a<digit>. The letter c names a second disk of a3.
func diskOf(name rune) paxos.StoreOf {
	if name == 'c' {
		return paxos.StoreOf{Acceptor: "a3", Store: 99}
	}
	return paxos.StoreOf{Acceptor: "a" + paxos.NodeID(name), Store: paxos.StoreID(10 + name - '0')}
}

func setOf(names string, read, write uint32) paxos.Set {
	s := paxos.Set{Read: read, Write: write, Learners: config.Learners}
	for _, name := range names {
		s.Disks = append(s.Disks, diskOf(name))
	}
	return s
}

func decide(from, to paxos.Set) *paxos.Configuration {
	return &paxos.Configuration{Number: 1, At: 5, Time: 500, Set: to,
		Before: &paxos.Configuration{At: 2, Set: from, Since: 2}}
}

// The stages of a change from a1, a2, a3 to a4, a5, a6.
var (
	oldSet, newSet = setOf("123", 2, 2), setOf("456", 2, 2)

	decided  = decide(oldSet, newSet)
	begun    = &paxos.Configuration{Number: 1, At: 7, Set: newSet, Since: 7, Before: decided.Before}
	complete = &paxos.Configuration{Number: 1, At: 9, Set: newSet, Since: 7}
)

// say sends m from each named disk, with its store id and the proposer's last ballot or question.
// The disks know the configuration of slot at.
func (l *lab) say(names string, at paxos.Slot, m paxos.Message) {
	for _, name := range names {
		disk := diskOf(name)
		switch own := m.(type) {
		case paxos.Surveyed:
			own.Store, own.Question, own.Standing = disk.Store, l.question, paxos.Member
			m = own
		case paxos.Promise:
			own.Store, own.Ballot = disk.Store, l.ballot
			m = own
		case paxos.Accepted:
			own.Store, own.Ballot = disk.Store, l.ballot
			m = own
		case paxos.Heard:
			own.Store, own.Ballot = disk.Store, l.ballot
			m = own
		}
		l.take(l.p.Step(paxos.Header{Node: disk.Acceptor, Cluster: cluster, At: at}.Envelope("p1", withLife(m))))
	}
	l.flush()
}

func (l *lab) tell(c *paxos.Configuration) { l.say("1", c.At, paxos.Configured{Configuration: c}) }

// receivers removes the sent messages of type M, and returns the digits of their receivers.
func receivers[M paxos.Message](l *lab) string {
	var digits []string
	for _, e := range l.sent {
		if _, ok := e.Message.(M); ok {
			digits = append(digits, string(e.To[1:]))
		}
	}
	sentOf[M](l)
	slices.Sort(digits)
	return strings.Join(slices.Compact(digits), "")
}

// follower returns a proposer that knows configuration c.
func follower(t *testing.T, c *paxos.Configuration) *lab {
	l := newLab(t)
	l.answer(0)
	l.tell(c)
	return l
}

// stands calls answer at every tick, and reports whether the proposer began phase 1.
func (l *lab) stands(answer func()) bool {
	for range 4 * electionTicks {
		l.tick(1)
		if answer(); l.p.Status().Phase == proposer.Preparing {
			return true
		}
	}
	return false
}

// candidate returns a proposer in phase 1, whose surveys the named disks answered.
func candidate(t *testing.T, c *paxos.Configuration, names string) *lab {
	t.Helper()
	l := follower(t, c)
	if !l.stands(func() { l.say(names, c.At, paxos.Surveyed{Silent: electionTicks}) }) {
		t.Fatal("it does not stand")
	}
	return l
}

// leader returns a leader that the named disks elected, with its sent messages cleared.
func leader(t *testing.T, c *paxos.Configuration, names string) *lab {
	t.Helper()
	l := candidate(t, c, names)
	l.say(names, c.At, paxos.Promise{First: c.At + 1})
	l.mustLead()
	l.sent = nil
	return l
}

func TestCandidateUsesTheNewestConfigurationOnlyIfItIsReady(t *testing.T) {
	writesAll := decide(oldSet, setOf("456", 1, 3))
	for name, c := range map[string]struct {
		c                *paxos.Configuration
		know, lag, bound string // the disks that know c, that do not know c, and that have promised in c
		want             string
	}{
		"ready":                        {decided, "1245", "", "", "configuration 1 asks 123456"},
		"the newcomers are silent":     {decided, "1234", "", "", "configuration 0 asks 123"},
		"they do not know it":          {decided, "1234", "56", "", "configuration 0 asks 123"},
		"the old ones need not know":   {decided, "45", "12", "", "configuration 1 asks 123456"},
		"the old ones are silent":      {decided, "1456", "", "", "nothing"},
		"one old disk is bound":        {decided, "12", "", "3", "configuration 0 asks 123"},
		"two are, and it is not ready": {decided, "1", "", "23", "nothing"},
		"two are, and it is ready":     {decided, "45", "", "23", "configuration 1 asks 123456"},
		"begun":                        {begun, "45", "", "", "configuration 1 asks 456"},
		"begun, and only old disks":    {begun, "123", "", "", "nothing"},
		"too few to write":             {writesAll, "1245", "", "", "configuration 0 asks 123"},
	} {
		l, got := follower(t, c.c), "nothing"
		if l.stands(func() {
			l.say(c.bound, c.c.At, paxos.Surveyed{Silent: electionTicks, Promise: paxos.Ballot{Config: 1, Number: 1}})
			l.say(c.know, c.c.At, paxos.Surveyed{Silent: electionTicks})
			l.say(c.lag, 2, paxos.Surveyed{Silent: electionTicks})
		}) {
			got = fmt.Sprintf("configuration %d asks %s", l.ballot.Config, receivers[paxos.Prepare](l))
		}
		if got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
		if got := receivers[paxos.Survey](l); got != "123456" {
			t.Errorf("%s: surveys go to %s", name, got)
		}
	}
}

func TestPhase1OfAChangeNeedsTheOldDisksAndTheNew(t *testing.T) {
	for name, c := range map[string]struct {
		c        *paxos.Configuration
		promises string // the last one ends phase 1
	}{
		"the old ones last":          {decided, "45612"},
		"the new ones last":          {decided, "12345"},
		"a disk of both":             {decide(oldSet, setOf("124", 2, 2)), "12"},
		"two disks of one id":        {decide(oldSet, setOf("12c", 2, 2)), "1c3"},
		"so many that reads end":     {decide(setOf("123", 1, 3), newSet), "45123"},
		"so many that writes end":    {decide(setOf("123", 3, 1), newSet), "45123"},
		"of the new a read quorum":   {decide(oldSet, setOf("456", 1, 3)), "124"},
		"no old one after beginning": {begun, "12345"},
	} {
		l := candidate(t, c.c, "456c123")
		for i, disk := range c.promises {
			l.say(string(disk), c.c.At, paxos.Promise{First: c.c.At + 1})
			if leads := l.p.Status().Leading; leads != (i == len(c.promises)-1) {
				t.Errorf("%s: after %s it leads: %v", name, c.promises[:i+1], leads)
			}
		}
	}
}

func TestBeganIsProposedAboveAllSlotsReportedInPhase1(t *testing.T) {
	l := candidate(t, decided, "45612")
	old, newer := paxos.Ballot{Number: 9}, paxos.Ballot{Config: 1, Number: 1}
	l.say("1", 5, paxos.Promise{First: 6, Entries: []paxos.Entry{entry(6, old, "lost"), entry(8, old, "y")}})
	l.say("4", 5, paxos.Promise{First: 6, Entries: []paxos.Entry{entry(6, newer, "x")}})
	l.say("25", 5, paxos.Promise{First: 6})
	old1 := slices.ContainsFunc(l.sent, func(e paxos.Envelope) bool {
		return e.To == "a1" && e.Message.Kind() == paxos.KindAccept
	})
	got := l.proposals("a6")
	if fmt.Sprint(shown(got)) != "[6:x 7:- 8:y 9:-]" || old1 {
		t.Fatalf("proposes %v; to an old disk: %v", shown(got), old1)
	}
	for _, p := range got {
		if (p.Value.Began == 1) != (p.Slot == 9) || p.Slot == 9 && p.Value.Time < decided.Time {
			t.Errorf("%+v", p)
		}
	}
	for _, c := range []struct {
		disks  string
		chosen paxos.Slot
	}{{"1234", 6}, {"5", 7}} {
		if l.say(c.disks, 5, paxos.Accepted{Slots: []paxos.Slot{6}}); l.p.Status().Chosen != c.chosen {
			t.Errorf("after the votes of %s all below %d is chosen", c.disks, l.p.Status().Chosen)
		}
	}
	if s := leader(t, begun, "45").p.Status(); s.Next != 8 {
		t.Errorf("Began is proposed again after it is known: %+v", s)
	}
}

// mover returns a leader of the old disks that has just found the new ones ready. Command 1 is in
// flight, in slot 6.
func mover(t *testing.T) *lab {
	l := leader(t, decided, "12")
	l.propose(1, 1)
	l.say("124", 5, paxos.Heard{})
	l.say("56", 2, paxos.Heard{})
	if l.tick(2); l.ballot.Config != 0 || receivers[paxos.Accept](l) != "123" {
		t.Fatalf("too few newcomers know the configuration, and the ballot is %v", l.ballot)
	}
	l.say("5", 5, paxos.Heard{})
	l.propose(2, 2)
	if l.flush(); l.ballot.Config != 0 || receivers[paxos.Accept](l) != "" {
		t.Fatalf("it does not wait for the slots in flight, or adds more; the ballot is %v", l.ballot)
	}
	return l
}

func refusals(l *lab) (list []string) {
	for _, m := range sentOf[paxos.Refused](l) {
		list = append(list, fmt.Sprintf("%d uncertain:%v", m.Commands[0].Sequence, m.Uncertain))
	}
	return list
}

func TestLeaderChangesConfigurationWithOnePrepareAndKeepsItsQueue(t *testing.T) {
	l := mover(t)
	old := l.ballot
	l.say("12", 5, paxos.Accepted{Slots: []paxos.Slot{6}})
	if l.ballot.Config != 1 || l.ballot.Number <= old.Number || len(sentOf[paxos.Proposed](l)) != 1 {
		t.Fatalf("slot 6 is chosen, and the ballot is %v", l.ballot)
	}
	l.propose(3, 3)
	l.say("1245", 5, paxos.Promise{First: 7})
	if got := shown(l.proposals("a4")); fmt.Sprint(got, refusals(l)) != "[7:- 8:body 2,body 3] []" {
		t.Errorf("proposes %v, or refused something", got)
	}
}

func TestAMoveWaitsTwoTicksAndRefusesItsQueueOnlyIfItFails(t *testing.T) {
	l := mover(t)
	if l.tick(1); l.ballot.Config != 0 {
		t.Fatal("it waited one tick")
	}
	l.tick(1)
	if got := fmt.Sprint(refusals(l)); l.ballot.Config != 1 || got != "[1 uncertain:true]" {
		t.Fatalf("ballot %v; refused %s", l.ballot, got)
	}
	l.tick(electionTicks)
	if got := fmt.Sprint(refusals(l)); got != "[2 uncertain:false]" {
		t.Errorf("nobody promised; refused %s", got)
	}
}

func TestALeaderOfTheOldDisksEndsOnlyWhenTheNewOnesHaveBegun(t *testing.T) {
	for _, c := range []*paxos.Configuration{begun, complete} {
		l := leader(t, decided, "12")
		next := paxos.Ballot{Config: 1, Number: 9}
		l.say("3", 5, paxos.Nack{Ballot: l.ballot, Reason: paxos.Preempted, Promise: next})
		l.mustLead()
		if l.tell(c); l.p.Status().Leading {
			t.Errorf("it leads on after slot %d", c.At)
		}
	}
}

func TestDiskThatLacksTheBallotsConfigurationGetsItAndIsAskedAgain(t *testing.T) {
	l := candidate(t, decided, "45612")
	l.sent = nil
	l.say("3", 2, paxos.Nack{Ballot: l.ballot, Reason: paxos.UnknownConfiguration})
	l.tick(resendTicks)
	if told := receivers[paxos.Configured](l); told != "3" || receivers[paxos.Prepare](l) != "123456" {
		t.Errorf("told %q; %v", told, l.p.Status().Phase)
	}
}

func TestFinishAsksTheDisksThatCanHaveChosenItsFirstSlot(t *testing.T) {
	for _, c := range []struct {
		c           *paxos.Configuration
		first, next paxos.Slot
		want        string
	}{
		{begun, 7, 8, "456 from 7"},
		{begun, 6, 8, "123456 from 6"},
		{begun, 1, 8, "123456 from 2"},
		{complete, 6, 8, "456 from 7"},
		{complete, 3, 7, " from 0"},
	} {
		l := leader(t, c.c, "45")
		l.say("1", c.c.At, paxos.Finish{First: c.first, Next: c.next})
		var m paxos.Prepare
		if len(l.sent) > 0 {
			m = l.sent[0].Message.(paxos.Prepare)
		}
		if got := fmt.Sprint(receivers[paxos.Prepare](l), " from ", uint64(m.First)); got != c.want {
			t.Errorf("slot %d is known; finish %d to %d asks %s", c.c.At, c.first, c.next, got)
		}
	}
}

func TestFinishWaitsForTheOldDisksButNotForEver(t *testing.T) {
	l := leader(t, begun, "45")
	l.say("1", 7, paxos.Finish{First: 6, Next: 7})
	l.say("456", 7, paxos.Promise{First: 6})
	l.say("12", 7, paxos.Promise{First: 6, Entries: []paxos.Entry{entry(6, paxos.Ballot{Number: 1}, "x")}})
	if got := shown(l.proposals("a4")); fmt.Sprint(got) != "[6:x]" || l.broken != nil {
		t.Errorf("proposes %v; %v", got, l.broken)
	}
	l = leader(t, begun, "45")
	l.say("1", 7, paxos.Finish{First: 6, Next: 7})
	for range electionTicks {
		l.say("45", 7, paxos.Heard{})
		l.tick(1)
	}
	l.sent = nil
	if l.say("1", 7, paxos.Finish{First: 7, Next: 8}); receivers[paxos.Prepare](l) != "456" {
		t.Error("old disks that are gone hold up other slots")
	}
}

func TestALeaderNeedsAWriteQuorumOfItsBallotsDisks(t *testing.T) {
	writesAlone := &paxos.Configuration{Number: 1, At: 7, Set: setOf("456", 3, 1), Since: 7, Before: decided.Before}
	for _, c := range []struct {
		c     *paxos.Configuration
		heard string
		leads bool
	}{{begun, "45", true}, {begun, "1234", false}, {writesAlone, "4", true}} {
		l := leader(t, c.c, "456")
		for range 2 * electionTicks {
			l.say(c.heard, 7, paxos.Heard{})
			l.tick(1)
		}
		if to := receivers[paxos.Heartbeat](l); l.p.Status().Leading != c.leads || to != "123456" {
			t.Errorf("it hears %s, and leads: %v; heartbeats go to %s", c.heard, !c.leads, to)
		}
	}
}
