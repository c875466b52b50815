package model

import (
	"fmt"

	"paxos/acceptor"
	"paxos/learner"
	"paxos/paxos"
	"paxos/proposer"
)

// A state of the search lists two proposers, three acceptors and a learner. These constants are indexes in that list,
// and counts.
const (
	firstAcceptor = 2
	learnerIndex  = 5
	clientIndex   = 6 // not a node: the receiver of replies to clients
	numNodes      = 6
	numAcceptors  = 3
	quorum        = 2
)

const client paxos.NodeID = "c1"

// nodeNames are the node IDs, by index.
var nodeNames = [...]paxos.NodeID{"p1", "p2", "a1", "a2", "a3", "l1", client}

// The identity of the modelled cluster: its id, its first members, the hash of those members that every message
// carries, and the id of each acceptor's disk.
var (
	cluster = paxos.ClusterID{1}
	seeds   = paxos.Seeds{Acceptors: nodeNames[firstAcceptor:learnerIndex],
		Learners: nodeNames[learnerIndex:clientIndex]}
	stamp  = seeds.Stamp()
	stores = []paxos.StoreOf{{Acceptor: "a1", Store: 11}, {Acceptor: "a2", Store: 12},
		{Acceptor: "a3", Store: 13}}
)

// The roles' timeouts, in ticks. Resends are set to never, so nothing is sent again by itself.
const (
	electionTicks = 4
	surveyTicks   = 2
	never         = 1 << 30
)

// acceptorRole is a real acceptor, or a test's wrapper that plants a bug in one.
type acceptorRole interface {
	paxos.Role
	Restore(paxos.Record) error
}

// proposerRole is a real proposer, or a test's wrapper that plants a bug in one.
type proposerRole interface {
	paxos.Role
	Status() proposer.Status
}

// learnerRole is a learner together with its state machine.
type learnerRole struct {
	*learner.Learner
	machine *recordingMachine
}

// recordingMachine is a state machine that only records what it applies.
type recordingMachine struct{ entries []paxos.Entry }

// Apply implements learner.Machine.
func (a *recordingMachine) Apply(e paxos.Entry) ([]paxos.Outcome, error) {
	a.entries = append(a.entries, e)
	return make([]paxos.Outcome, len(e.Value.Commands)), nil
}

// Applied implements learner.Machine.
func (a *recordingMachine) Applied() paxos.Slot { return paxos.Slot(len(a.entries) + 1) }

// Time implements learner.Machine.
func (a *recordingMachine) Time() paxos.LogTime { return 0 }

// SnapshotDue implements learner.Machine.
func (a *recordingMachine) SnapshotDue() bool { return false }

// Freeze implements learner.Machine; no snapshot is ever due.
func (a *recordingMachine) Freeze() paxos.State {
	panic("model: a snapshot was taken, though none was due")
}

// Restore implements learner.Machine; there are no snapshots.
func (a *recordingMachine) Restore(paxos.State) error {
	return fmt.Errorf("there are no snapshots here")
}

// newRole creates the real role for the node at index, after the given number of starts.
func (w *stateSpace) newRole(index uint8, starts uint32) paxos.Role {
	switch {
	case index < firstAcceptor:
		return w.opts.newProposer(nodeNames[index], starts)
	case index < learnerIndex:
		page := 1 << 20
		if w.opts.Pages {
			page = 1
		}
		id := nodeNames[index]
		a := acceptor.New(acceptor.Config{Node: id, Seeds: seeds, Starts: paxos.Number(starts),
			Run: paxos.StartID(starts), PageBytes: page},
			paxos.Identity{Standing: paxos.Member, Cluster: cluster, Node: id, Store: paxos.StoreIn(stores, id),
				Config: seeds, Stores: stores})
		if w.opts.bug.acceptor != nil {
			return w.opts.bug.acceptor(a)
		}
		return a
	default:
		machine := &recordingMachine{}
		l := &learnerRole{learner.New(learner.Config{Node: nodeNames[index], Seeds: seeds,
			PullTicks: never, FinishTicks: never, BeatTicks: never, PageBytes: 1 << 20}, machine), machine}
		for _, id := range seeds.Acceptors {
			l.Step(paxos.Envelope{From: id, To: nodeNames[index], Cluster: cluster, Config: stamp,
				Message: paxos.Surveyed{Standing: paxos.Member, Store: paxos.StoreIn(stores, id), Stores: stores,
					Life: firstLife}})
		}
		return l
	}
}

// newProposer returns a proposer that runs at the newest cluster version, paxos.Reads.
func (o *Options) newProposer(id paxos.NodeID, starts uint32) proposerRole {
	p := proposer.New(proposer.Config{
		Node: id, Seeds: seeds, Start: paxos.StartID(starts), Seed: 1,
		ElectionTicks: electionTicks, HeartbeatTicks: 1, SurveyTicks: surveyTicks, ResendTicks: never,
		Window: o.Window, MaxBatch: 1, MaxBatchBytes: 1 << 10, MaxWaiting: 8, MaxWaitingBytes: 1 << 20,
		Version: func() paxos.Number { return paxos.Reads },
	})
	if o.bug.proposer != nil {
		return o.bug.proposer(p)
	}
	return p
}

// command returns the clients' k-th command.
func command(k uint32) paxos.Command {
	return paxos.Command{Session: 5, Sequence: paxos.Sequence(k + 1), Client: client, Body: []byte{'x' + byte(k)}}
}

// firstLife is the life that acceptors report without Options.Lives: one start, no records.
var firstLife = paxos.Life{Starts: 1, Run: 1}

// normalise strips the fields of a message that no rule depends on. ok is false if no node here uses the message.
func (o *Options) normalise(m paxos.Message) (normal paxos.Message, ok bool) {
	switch m := m.(type) {
	case paxos.Prepare, paxos.Accept, paxos.Nack, paxos.Proposed:
		return m, true
	case paxos.Heartbeat:
		m.Count = 0
		return m, o.Heartbeats
	case paxos.Surveyed:
		m.Question, m.Led, m.Silent = 0, paxos.Ballot{}, electionTicks
		o.normaliseLife(&m.Life)
		return m, true
	case paxos.Promise:
		o.normaliseLife(&m.Life)
		return m, true
	case paxos.Accepted:
		o.normaliseLife(&m.Life)
		return m, true
	case paxos.Learn:
		o.normaliseLife(&m.Life)
		return m, true
	}
	return nil, false
}

func (o *Options) normaliseLife(l *paxos.Life) {
	if !o.Lives {
		*l = firstLife
	}
}

// replaceStore returns an acceptor's message with its disk's id changed from one value to another.
func replaceStore(m paxos.Message, from, to paxos.StoreID) paxos.Message {
	switch m := m.(type) {
	case paxos.Surveyed:
		m.Store = replaceIfEqual(m.Store, from, to)
		return m
	case paxos.Promise:
		m.Store = replaceIfEqual(m.Store, from, to)
		return m
	case paxos.Accepted:
		m.Store = replaceIfEqual(m.Store, from, to)
		return m
	case paxos.Learn:
		m.Store = replaceIfEqual(m.Store, from, to)
		return m
	}
	return m
}

func replaceIfEqual(store, from, to paxos.StoreID) paxos.StoreID {
	if store == from {
		return to
	}
	return store
}
