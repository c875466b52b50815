package audit

import (
	"slices"
	"testing"

	"paxos/paxos"
)

// testCluster is a Judge for a cluster of three acceptors, with helpers that report the nodes' actions to it. Tests may
// add any proposers and learners. Each node's first process has the number 1.
type testCluster struct {
	*Judge
	t        *testing.T
	stamp    paxos.Stamp
	restarts map[paxos.NodeID]uint64 // number of restarts, by node
}

var cluster = paxos.ClusterID{7}

func testSeeds() paxos.Seeds {
	return paxos.Seeds{Acceptors: []paxos.NodeID{"acceptor1", "acceptor2", "acceptor3"},
		Learners: []paxos.NodeID{"learner1", "learner2"}}
}

// storeOf returns the id of an acceptor's disk.
func storeOf(id paxos.NodeID) paxos.StoreID { return paxos.StoreID(100 + id[len(id)-1]) }

func memberIdentity(id paxos.NodeID) paxos.Identity {
	m := paxos.Identity{Standing: paxos.Member, Cluster: cluster, Node: id, Store: storeOf(id), Config: testSeeds()}
	for _, a := range m.Config.Acceptors {
		m.Stores = append(m.Stores, paxos.StoreOf{Acceptor: a, Store: storeOf(a)})
	}
	return m
}

// newBlankCluster returns a cluster that is not initialised yet.
func newBlankCluster(t *testing.T, o Options) *testCluster {
	s := &testCluster{NewWith(testSeeds(), o), t, testSeeds().Stamp(), map[paxos.NodeID]uint64{}}
	for _, id := range testSeeds().Acceptors {
		s.Began(id, s.processID(id))
	}
	return s
}

// newLiveCluster returns an initialised cluster whose judge sees events in the order in which they happen.
func newLiveCluster(t *testing.T) *testCluster {
	s := newBlankCluster(t, Options{Live: true})
	s.makeMembers()
	return s
}

// newReplayCluster returns an initialised cluster that is judged afterwards, so the order between nodes is unknown.
func newReplayCluster(t *testing.T) *testCluster {
	s := newBlankCluster(t, Options{})
	s.makeMembers()
	return s
}

func (s *testCluster) makeMembers() {
	for _, id := range testSeeds().Acceptors {
		s.write(id, paxos.IdentityRecord{Identity: memberIdentity(id)})
	}
}

// processID returns the number of a node's current process, starting at 1.
func (s *testCluster) processID(id paxos.NodeID) uint64 { return 1 + s.restarts[id] }

func (s *testCluster) restart(id paxos.NodeID) {
	s.restarts[id]++
	s.Began(id, s.processID(id))
}

func (s *testCluster) write(id paxos.NodeID, records ...paxos.Record) { s.turn(id, records) }

func (s *testCluster) send(id paxos.NodeID, messages ...paxos.Message) { s.turn(id, nil, messages...) }

// turn reports one iteration of a node's loop, which writes records and then sends messages.
func (s *testCluster) turn(id paxos.NodeID, records []paxos.Record, messages ...paxos.Message) {
	s.Turned(id, s.processID(id), records, s.envelopes(id, messages))
}

func (s *testCluster) envelopes(id paxos.NodeID, messages []paxos.Message) (sent []paxos.Envelope) {
	for _, m := range messages {
		sent = append(sent, paxos.Envelope{From: id, To: "somebody", Cluster: cluster, Config: s.stamp, Message: m})
	}
	return sent
}

// wantObjections fails the test unless exactly these checkers have reported a violation of their rules.
func (s *testCluster) wantObjections(checkers ...string) {
	s.t.Helper()
	var got []string
	for _, o := range s.Objections() {
		if !slices.Contains(got, o.Checker) {
			got = append(got, o.Checker)
		}
	}
	slices.Sort(got)
	slices.Sort(checkers)
	if !slices.Equal(got, checkers) {
		s.t.Fatalf("violated rules = %q, want %q: %v", got, checkers, s.Objections())
	}
}

// ballotOf returns proposer p's ballot with the given number. Its start id is 1, unless start sets another.
func ballotOf(number int, p int, start ...int) paxos.Ballot {
	ballot := paxos.Ballot{Number: paxos.Number(number), Proposer: proposer(p), Start: 1}
	for _, n := range start {
		ballot.Start = paxos.StartID(n)
	}
	return ballot
}

func proposer(p int) paxos.NodeID { return paxos.NodeID("proposer" + string(rune('0'+p))) }

func acceptorN(n int) paxos.NodeID { return testSeeds().Acceptors[n-1] }

// commandValue returns a value with one command of a session.
func commandValue(session, sequence int) paxos.Value {
	return paxos.Value{Time: 5, Commands: []paxos.Command{{Session: paxos.SessionID(session), Sequence: paxos.Sequence(sequence), Client: "client1", Body: []byte{byte(sequence)}}}}
}

func accept(ballot paxos.Ballot, chosen, slot paxos.Slot, v paxos.Value) paxos.Accept {
	return paxos.Accept{Ballot: ballot, Chosen: chosen, Proposals: []paxos.Proposal{{Slot: slot, Value: v}}}
}

// promise makes the acceptors with these numbers promise a ballot, and report no votes.
func (s *testCluster) promise(ballot paxos.Ballot, first paxos.Slot, acceptors ...int) {
	for _, n := range acceptors {
		id := acceptorN(n)
		s.turn(id, []paxos.Record{paxos.PromisedRecord{Ballot: ballot}},
			paxos.Promise{Ballot: ballot, Store: storeOf(id), First: first, Next: first, Floor: 1, Chosen: 1})
	}
}

// elect makes a proposer win an election in which the acceptors with these numbers report no votes.
func (s *testCluster) elect(ballot paxos.Ballot, first paxos.Slot, acceptors ...int) {
	s.send(ballot.Proposer, paxos.Prepare{Ballot: ballot, First: first})
	s.promise(ballot, first, acceptors...)
}

// propose makes the ballot's proposer send an Accept. Use castVotes to make acceptors vote for it.
func (s *testCluster) propose(ballot paxos.Ballot, slot paxos.Slot, v paxos.Value) {
	s.send(ballot.Proposer, accept(ballot, 1, slot, v))
}

// castVotes makes the acceptors with these numbers write and send a vote.
func (s *testCluster) castVotes(ballot paxos.Ballot, slot paxos.Slot, v paxos.Value, acceptors ...int) {
	for _, n := range acceptors {
		id := acceptorN(n)
		s.turn(id, []paxos.Record{paxos.AcceptedRecord(accept(ballot, 1, slot, v))},
			paxos.Accepted{Ballot: ballot, Store: storeOf(id), Slots: []paxos.Slot{slot}},
			learnMessage(id, ballot, slot, v))
	}
}

func learnMessage(id paxos.NodeID, ballot paxos.Ballot, slot paxos.Slot, v paxos.Value) paxos.Learn {
	return paxos.Learn{Store: storeOf(id), Votes: []paxos.Vote{{Slot: slot, Ballot: ballot, Digest: v.Digest(), Value: &v}}}
}

// chooseValues gets values chosen in the slots from 1 on, under one ballot.
func (s *testCluster) chooseValues(ballot paxos.Ballot, values ...paxos.Value) {
	s.elect(ballot, 1, 1, 2, 3)
	for i, v := range values {
		s.propose(ballot, paxos.Slot(i+1), v)
		s.castVotes(ballot, paxos.Slot(i+1), v, 1, 2)
	}
}

// apply makes a learner apply a value, with the outcomes that a correct learner returns.
func (s *testCluster) apply(id paxos.NodeID, slot paxos.Slot, ballot paxos.Ballot, v paxos.Value) {
	s.Applied(id, s.processID(id), paxos.Entry{Slot: slot, Ballot: ballot, Value: v}, outcomes(slot, v))
}

func outcomes(slot paxos.Slot, v paxos.Value) (list []paxos.Outcome) {
	for i, c := range v.Commands {
		list = append(list, paxos.Outcome{Session: c.Session, Sequence: c.Sequence, Slot: slot, Position: uint32(i), Result: []byte("ok")})
	}
	return list
}
