package audit

import (
	"fmt"

	"paxos/paxos"
)

// Options configure a Judge.
type Options struct {
	// Live promises that each message is reported as sent before its effects are reported. Otherwise the reports are in
	// order only within one process, and between the processes of one acceptor. Rules that need the full order are then
	// checked at the end, by Objections.
	Live bool
	// Snapshots is how many learners must have a slot in a snapshot before acceptors may truncate it. With 0, the judge
	// checks only that truncated slots are chosen. It needs Live. In a cluster of five or more machines, the judge may
	// require more learners than this, unless the number is 1 (see requiredCopies).
	Snapshots int
	// Absent lists acceptors whose records are not reported, although they may have voted. The judge does not object to
	// anything that their votes could explain.
	Absent []paxos.NodeID
	// UnequalSnapshots says that equal states may write different snapshots, so only checkpoints are compared.
	UnequalSnapshots bool
}

// Judge receives reports of what the processes of one cluster write and send, and records an objection when one
// violates a rule. It checks each report at once, and keeps them all. It is not safe for concurrent use.
type Judge struct {
	seeds   paxos.Seeds
	options Options

	nodes     map[paxos.NodeID]*node
	latest    *node       // caches the last lookup in nodes
	acceptors []*acceptor // the disks that any configuration lists; a disk's index is its bit in a set of disks
	disks     map[paxos.StoreOf]*acceptor
	configurations
	firstMember *paxos.Identity // the first member's identity that was written

	slots slots
	// firstTracked is the first slot whose votes the judge has seen. Earlier slots were chosen and truncated before the
	// judge began. chosenBelow is the first slot that is not known to be chosen.
	firstTracked, chosenBelow paxos.Slot
	logStart                  restoredStart
	ballots                   map[paxos.Ballot]*ballotUse
	appliedAt                 map[paxos.CommandName]logPosition // where each command took effect
	states                    map[paxos.Slot]stateDigest
	snapshotReports           map[paxos.NodeID]paxos.Kept
	claims                    map[claimKind]claim // deferred claims that slots are chosen
	deferredAcks              []deferredAck
	deferredOutcomes          []deferredOutcome
	pageVotes                 []sentVote // scratch space for checkPage

	counts     Counts
	notJudged  NotJudged
	objections []Objection
}

// node holds all processes that have run under one id.
type node struct {
	id        paxos.NodeID
	acceptor  *acceptor // the disk of its latest process, or nil
	processes map[uint64]*process
	latest    *process
}

// process is one run of a node.
type process struct {
	node        *node
	id          uint64
	disk        *acceptor  // nil unless it is an acceptor's
	lastBallot  *ballotUse // the last ballot it used
	nextToApply paxos.Slot // it has applied, or restored, all slots below this one
}

// MaxAcceptors is the maximum number of disks in all configurations together.
const MaxAcceptors = 64

// NewWith returns a judge. It panics if c has more than MaxAcceptors.
func NewWith(c paxos.Seeds, o Options) *Judge {
	if len(c.Acceptors) > MaxAcceptors {
		panic(fmt.Sprintf("audit: %d acceptors, at most %d are judged", len(c.Acceptors), MaxAcceptors))
	}
	j := &Judge{
		seeds: c, options: o, firstTracked: 1, chosenBelow: 1, disks: map[paxos.StoreOf]*acceptor{},
		configurations: configurations{map[paxos.Number]*voters{}, map[paxos.Slot]*paxos.Configuration{}},
		nodes:          map[paxos.NodeID]*node{}, ballots: map[paxos.Ballot]*ballotUse{},
		appliedAt: map[paxos.CommandName]logPosition{},
		states:    map[paxos.Slot]stateDigest{}, snapshotReports: map[paxos.NodeID]paxos.Kept{},
		claims: map[claimKind]claim{},
	}
	for _, id := range c.Acceptors {
		j.nodes[id] = &node{id: id, acceptor: newAcceptor(id), processes: map[uint64]*process{}}
	}
	return j
}

// process returns a node's process with the given number, and creates it if it is new.
func (j *Judge) process(id paxos.NodeID, number uint64) *process {
	n := j.latest
	if n == nil || n.id != id {
		if n = j.nodes[id]; n == nil {
			n = &node{id: id, processes: map[uint64]*process{}}
			j.nodes[id] = n
		}
		j.latest = n
	}
	if n.latest == nil || n.latest.id != number {
		if n.latest = n.processes[number]; n.latest == nil {
			j.counts.Processes++
			n.latest = &process{node: n, id: number, disk: n.acceptor, nextToApply: 1}
			n.processes[number] = n.latest
		}
	}
	return n.latest
}

// Began tells the judge that a process has started. Its number must be unique for the node. The judge assumes that an
// acceptor's disk is as the previous process left it, unless Found is called.
func (j *Judge) Began(node paxos.NodeID, process uint64) {
	p := j.process(node, process)
	if a := p.disk; a != nil {
		a.standing = a.identity.Standing
		a.endTurn()
	}
}

// Wrote tells the judge that all records of one turn are durable.
func (j *Judge) Wrote(node paxos.NodeID, process uint64, records []paxos.Record) {
	p := j.process(node, process)
	if p.disk == nil {
		if len(records) > 0 {
			j.addObjection(Identity, p, 0, "is not an acceptor but writes %d records", len(records))
		}
		return
	}
	for _, r := range records {
		j.counts.Records++
		j.checkRecord(p, p.disk, r)
	}
}

// Sent reports all messages that a turn sends, and ends the turn. Call it after Wrote, and after reporting what the
// turn has applied.
func (j *Judge) Sent(node paxos.NodeID, process uint64, sent []paxos.Envelope) {
	p := j.process(node, process)
	var seen broadcastFilter
	for i := range sent {
		j.counts.Envelopes++
		if sent[i].From != node && sent[i].Message.Kind() != paxos.KindLocal {
			j.addObjection(Identity, p, 0, "speaks as %s", sent[i].From)
		}
		if !seen.isRepeat(sent[i].Message) {
			j.checkMessage(p, &sent[i])
		}
	}
	if a := p.disk; a != nil {
		a.endTurn()
	}
}

// Turned tells the judge of a whole turn: it calls Wrote if there are records, and then Sent.
func (j *Judge) Turned(node paxos.NodeID, process uint64, records []paxos.Record, sent []paxos.Envelope) {
	if len(records) > 0 {
		j.Wrote(node, process, records)
	}
	j.Sent(node, process, sent)
}

// Chosen returns the value that the judge has seen chosen in a slot, and whether there is one.
func (j *Judge) Chosen(slot paxos.Slot) (paxos.Value, bool) {
	if s := j.slots.find(slot); s != nil && s.chosen != nil {
		return s.chosen.value, true
	}
	return paxos.Value{}, false
}

// ChosenBelow returns the first slot that is not known to be chosen.
func (j *Judge) ChosenBelow() paxos.Slot { return j.chosenBelow }
