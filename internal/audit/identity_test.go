package audit

import (
	"testing"

	"paxos/paxos"
)

// The test cluster reports what nodes write and send to a Judge. wantObjections names the rules (checkers) that must
// have been violated so far; without arguments it expects none. ballotOf(n, p) is ballot n of proposer p, and
// commandValue(session, sequence) is a value with one command.
//
// An identity is the record that says whose disk this is: its cluster, node, random id (Store) and standing. Found
// reports what a restarted acceptor has read from its disk. A turn is one iteration of the loop of a node: it writes
// its records, and then sends its messages.

// voterMessages returns one of each kind of message that only a voting acceptor may send.
func voterMessages(id paxos.NodeID) map[string]paxos.Message {
	store := storeOf(id)
	return map[string]paxos.Message{
		"promise":   paxos.Promise{Ballot: ballotOf(1, 1), Store: store, First: 1, Next: 1, Floor: 1, Chosen: 1},
		"accepted":  paxos.Accepted{Ballot: ballotOf(1, 1), Store: store, Slots: []paxos.Slot{1}},
		"learn":     learnMessage(id, ballotOf(1, 1), 1, commandValue(1, 1)),
		"voted":     paxos.Voted{Store: store, First: 1, Next: 1, Floor: 1},
		"highest":   paxos.HighestIs{Store: store},
		"heartbeat": paxos.Heard{Ballot: ballotOf(1, 1), Store: store},
	}
}

func TestOnlyMembersMaySendVoterMessages(t *testing.T) {
	for name, m := range voterMessages("acceptor1") {
		s := newBlankCluster(t, Options{Live: true})
		s.send("acceptor1", m)
		t.Log(name)
		s.wantObjections(NoVote)

		s = newBlankCluster(t, Options{Live: true})
		forming := memberIdentity("acceptor1")
		forming.Standing, forming.Stores = paxos.Forming, nil
		s.turn("acceptor1", []paxos.Record{paxos.IdentityRecord{Identity: forming}}, m)
		s.wantObjections(NoVote)
	}
}

func TestAcceptorMustSendItsOwnStoreID(t *testing.T) {
	for name, m := range voterMessages("acceptor2") {
		s := newLiveCluster(t)
		s.send("acceptor1", m)
		t.Log(name)
		s.wantObjections(NoVote)
	}
}

func TestBlankOrMuteAcceptorMustNotVote(t *testing.T) {
	for _, standing := range []paxos.Standing{paxos.Blank, paxos.Mute} {
		s := newLiveCluster(t)
		highest := paxos.HighestIs{Store: storeOf("acceptor1")}
		s.send("acceptor1", paxos.Surveyed{Standing: standing, Why: "lost"}, highest)
		s.wantObjections() // within one turn, an earlier answer may be sent later
		s.send("acceptor1", highest)
		s.wantObjections(NoVote)
	}
}

func TestAcceptorWithALostDiskMustNotVote(t *testing.T) {
	for name, found := range map[string]func(*testCluster){
		"empty": func(s *testCluster) { s.Found("acceptor1", 2, paxos.Identity{}, nil, "") },
		"damaged": func(s *testCluster) {
			s.Found("acceptor1", 2, memberIdentity("acceptor1"), nil, "damaged at byte 7")
		},
		"another's": func(s *testCluster) { s.Found("acceptor1", 2, memberIdentity("acceptor2"), nil, "") },
	} {
		s := newLiveCluster(t)
		s.chooseValues(ballotOf(1, 1), commandValue(1, 1))
		s.restart("acceptor1")
		found(s)
		s.send("acceptor1", paxos.Nack{Reason: paxos.NotMember, Floor: 1},
			paxos.Surveyed{Standing: paxos.Mute, Floor: 1})
		s.wantObjections()
		s.send("acceptor1", paxos.HighestIs{Store: storeOf("acceptor1"), Slot: 1})
		t.Log(name)
		s.wantObjections(NoVote)
	}
}

func TestOnlyAcceptorsMayVote(t *testing.T) {
	s := newLiveCluster(t)
	s.send("learner1", paxos.HighestIs{Store: 1})
	s.wantObjections(NoVote)
}

func TestReportedIdentityMustMatchTheDisk(t *testing.T) {
	member := memberIdentity("acceptor1")
	for name, c := range map[string]struct {
		m        paxos.Message
		checkers []string
	}{
		"the written identity": {paxos.Surveyed{Standing: paxos.Member, Store: member.Store, Stores: member.Stores,
			Floor: 1}, nil},
		"another disk": {paxos.Surveyed{Standing: paxos.Member, Store: 1, Stores: member.Stores, Floor: 1},
			[]string{Identity}},
		"other disks": {paxos.Surveyed{Standing: paxos.Member, Store: member.Store, Floor: 1}, []string{Identity}},
		"an earlier standing": {paxos.Formed{Standing: paxos.Forming, Current: cluster, Store: member.Store},
			[]string{Identity}},
		"the current standing": {paxos.Formed{Standing: paxos.Member, Current: cluster, Store: member.Store}, nil},
		"another cluster":      {paxos.Formed{Standing: paxos.Member, Store: member.Store}, []string{Identity}},
		"the standing mute":    {paxos.Formed{Standing: paxos.Mute}, nil},
	} {
		s := newLiveCluster(t)
		s.send("acceptor1", c.m)
		t.Log(name)
		s.wantObjections(c.checkers...)
	}
}

// An acceptor may report that it is blank in the same turn in which it becomes a member. It may vote afterwards.
func TestTurnMayReportBlankAndBecomeAMember(t *testing.T) {
	s := newBlankCluster(t, Options{Live: true})
	s.turn("acceptor1", []paxos.Record{paxos.IdentityRecord{Identity: memberIdentity("acceptor1")}},
		paxos.Formed{Standing: paxos.Blank})
	s.send("acceptor1", paxos.HighestIs{Store: storeOf("acceptor1")})
	s.wantObjections()
}

// An acceptor may report that it is forming in the turn in which it becomes a member, but not in a later turn.
func TestTurnMayReportFormingAndBecomeAMember(t *testing.T) {
	s := newBlankCluster(t, Options{Live: true})
	member := memberIdentity("acceptor1")
	forming := member
	forming.Standing, forming.Stores = paxos.Forming, nil
	s.write("acceptor1", paxos.IdentityRecord{Identity: forming})
	s.turn("acceptor1", []paxos.Record{paxos.IdentityRecord{Identity: member}},
		paxos.Formed{Standing: paxos.Forming, Current: cluster, Store: member.Store},
		paxos.Formed{Standing: paxos.Member, Current: cluster, Store: member.Store},
		paxos.HighestIs{Store: member.Store})
	s.wantObjections()
	s.send("acceptor1", paxos.Formed{Standing: paxos.Forming, Current: cluster, Store: member.Store})
	s.wantObjections(Identity)
}

func TestIdentitiesMustNotContradictEachOther(t *testing.T) {
	for name, change := range map[string]func(*paxos.Identity){
		"another cluster":           func(i *paxos.Identity) { i.Cluster[3]++ },
		"another node":              func(i *paxos.Identity) { i.Node = "acceptor3" },
		"a disk that is not listed": func(i *paxos.Identity) { i.Store++ },
		"no disk":                   func(i *paxos.Identity) { i.Store = 0 },
		"another list of disks":     func(i *paxos.Identity) { i.Stores = i.Stores[:2] },
		"other acceptors":           func(i *paxos.Identity) { i.Config.Acceptors = i.Config.Acceptors[:2] },
	} {
		s := newBlankCluster(t, Options{Live: true})
		s.write("acceptor1", paxos.IdentityRecord{Identity: memberIdentity("acceptor1")})
		id := memberIdentity("acceptor2")
		change(&id)
		s.wantObjections()
		s.write("acceptor2", paxos.IdentityRecord{Identity: id})
		t.Log(name)
		s.wantObjections(Identity)
	}
}

func TestMemberMustNotWriteASecondIdentity(t *testing.T) {
	s := newLiveCluster(t)
	s.write("acceptor1", paxos.IdentityRecord{Identity: memberIdentity("acceptor1")})
	s.wantObjections(Identity)
}

func TestNodeMustSendUnderItsOwnID(t *testing.T) {
	s := newLiveCluster(t)
	s.Sent("learner1", 1, []paxos.Envelope{{From: "learner2", Message: paxos.Notify{Applied: 1}}})
	s.wantObjections(Identity)
}

// unknownRecord is a record of a kind that the judge does not know.
type unknownRecord struct{ paxos.Record }

func TestUnknownRecordKindIsReported(t *testing.T) {
	s := newLiveCluster(t)
	s.write("acceptor1", unknownRecord{paxos.PromisedRecord{}})
	s.wantObjections(Identity)
}

func TestOnlyAcceptorsMayReportAStanding(t *testing.T) {
	s := newLiveCluster(t)
	s.send("learner1", paxos.Formed{Standing: paxos.Forming})
	s.wantObjections(Identity)
}

func TestOnlyAcceptorsMayWriteRecords(t *testing.T) {
	s := newLiveCluster(t)
	s.write("learner1", paxos.PromisedRecord{Ballot: ballotOf(1, 1)})
	s.wantObjections(Identity)
}

func TestAcceptorMustNotPromiseBeforeItIsAMember(t *testing.T) {
	s := newBlankCluster(t, Options{Live: true})
	s.write("acceptor1", paxos.PromisedRecord{Ballot: ballotOf(1, 1)})
	s.wantObjections(NoVote)
}

// Each case restarts an acceptor with a disk that has lost or changed some records.
func TestDiskMustHoldAllWrittenRecordsAfterARestart(t *testing.T) {
	promised := paxos.PromisedRecord{Ballot: ballotOf(1, 1)}
	one, two := paxos.AcceptedRecord(accept(ballotOf(1, 1), 1, 1, commandValue(1, 1))),
		paxos.AcceptedRecord(accept(ballotOf(1, 1), 1, 2, commandValue(1, 2)))
	other := paxos.AcceptedRecord(accept(ballotOf(1, 1), 1, 2, commandValue(1, 3)))
	floor := paxos.FloorRecord{Floor: 2, Promise: ballotOf(1, 1)}
	for name, c := range map[string]struct {
		records  []paxos.Record
		checkers []string
	}{
		"all":                   {[]paxos.Record{promised, one, two, floor}, nil},
		"without the truncated": {[]paxos.Record{two, floor}, nil},
		"more than reported":    {[]paxos.Record{two, floor, paxos.PromisedRecord{Ballot: ballotOf(2, 2)}}, nil},
		"without a vote":        {[]paxos.Record{promised, one, floor}, []string{VoteLost}},
		"without the floor":     {[]paxos.Record{promised, one, two}, []string{BelowFloor}},
		"with another vote":     {[]paxos.Record{promised, one, other, floor}, []string{OneValuePerBallot}},
		"without any record":    {nil, []string{PromiseRegress, BelowFloor, VoteLost}},
		"with a lower promise": {[]paxos.Record{floor, paxos.AcceptedRecord(accept(ballotOf(0, 1), 1, 2,
			commandValue(1, 2)))}, []string{PromiseRegress, VoteLost}},
		"an unreported last turn": {[]paxos.Record{two, floor,
			paxos.AcceptedRecord(accept(ballotOf(1, 1), 1, 3, commandValue(1, 3)))}, nil},
	} {
		s := newLiveCluster(t)
		s.chooseValues(ballotOf(1, 1), commandValue(1, 1), commandValue(1, 2))
		s.propose(ballotOf(1, 1), 3, commandValue(1, 3))
		s.write("acceptor1", floor)
		s.restart("acceptor1")
		s.Found("acceptor1", 2, memberIdentity("acceptor1"), c.records, "")
		t.Log(name)
		s.wantObjections(c.checkers...)
	}
}

func TestVoteFoundOnDiskMayBeSent(t *testing.T) {
	s := newLiveCluster(t)
	s.elect(ballotOf(1, 1), 1, 1, 2, 3)
	s.propose(ballotOf(1, 1), 1, commandValue(1, 1))
	s.castVotes(ballotOf(1, 1), 1, commandValue(1, 1), 2)
	s.restart("acceptor1")
	s.Found("acceptor1", 2, memberIdentity("acceptor1"),
		[]paxos.Record{paxos.AcceptedRecord(accept(ballotOf(1, 1), 1, 1, commandValue(1, 1)))}, "")
	s.send("acceptor1", learnMessage("acceptor1", ballotOf(1, 1), 1, commandValue(1, 1)))
	s.apply("learner1", 1, ballotOf(1, 1), commandValue(1, 1))
	s.wantObjections()
}

// The judge assumes that slots which were truncated before the trace began are chosen.
func TestTraceMayBeginInTheMiddleOfTheLog(t *testing.T) {
	s := newBlankCluster(t, Options{})
	for _, id := range testSeeds().Acceptors {
		s.Found(id, 1, memberIdentity(id), []paxos.Record{paxos.AcceptedRecord(accept(ballotOf(1, 1), 1, 1000,
			commandValue(1, 3))), paxos.FloorRecord{Floor: 1000, Promise: ballotOf(1, 1)}}, "")
	}
	s.Installed("learner1", 1, 900)
	for at := paxos.Slot(900); at < 1000; at++ {
		s.apply("learner1", at, ballotOf(1, 1), commandValue(1, 1))
	}
	s.apply("learner1", 1000, ballotOf(1, 1), commandValue(1, 3))
	s.send(proposer(1), paxos.Heartbeat{Ballot: ballotOf(1, 1), Chosen: 1001})
	s.wantObjections()
	s.send(proposer(1), paxos.Heartbeat{Ballot: ballotOf(1, 1), Chosen: 1002})
	s.wantObjections(Watermark)
}
