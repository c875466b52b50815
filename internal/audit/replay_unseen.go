package audit

import (
	"slices"

	"paxos/paxos"
)

// A trace is a file in which one process has recorded its writes and messages. Some traces may be missing, so the judge
// must allow for votes that it has not seen. A set of acceptors is a uint64 with one bit for each.

// NotJudged counts what could not be checked: it would be wrong given only the traces, but processes without a trace
// may explain it.
type NotJudged struct {
	Slots   int64 `json:"slots"`   // applied slots in which too few votes were seen
	Answers int64 `json:"answers"` // answers whose votes or outcomes were not seen
	// Watermark is the slot above which watermarks were not checked, or 0 if all were checked.
	Watermark paxos.Slot `json:"watermark,omitempty"`
}

// NotJudged returns the counts of what could not be checked.
func (j *Judge) NotJudged() NotJudged {
	_, unchecked := j.deferredResults()
	return unchecked
}

// unseenVoters returns the set of acceptors that may have cast a vote in a slot that the judge has not seen.
func (j *Judge) unseenVoters(at paxos.Slot) (set uint64) {
	for _, a := range j.acceptors {
		if a.absent || at < a.untracedBelow || a.untracedSlots[at] {
			set |= a.bit
		}
	}
	return set
}

// maybeChosen reports whether a quorum may have voted for one value in a slot, counting votes that the judge has not
// seen. If e is not nil, the ballot and the value must be e's.
func (j *Judge) maybeChosen(at paxos.Slot, e *paxos.Entry) bool {
	unseen := j.unseenVoters(at)
	if j.isAnyWriteQuorum(unseen) {
		return true
	}
	s := j.slots.find(at)
	if unseen == 0 || s == nil {
		return false
	}
	for prop := s.proposals; prop != nil; prop = prop.next {
		if j.isWriteQuorum(prop.ballot, prop.voters|unseen) &&
			(e == nil || prop.ballot == e.Ballot && equalValues(&prop.value, &e.Value)) {
			return true
		}
	}
	return false
}

// firstNotChosen returns the first slot before below that cannot be chosen, even with unseen votes. If there is no such
// slot, it returns below.
func (j *Judge) firstNotChosen(below paxos.Slot) paxos.Slot {
	var absent uint64
	for _, a := range j.acceptors {
		if a.absent {
			absent |= a.bit
		}
	}
	if j.isAnyWriteQuorum(absent) {
		return below
	}
	for at := j.chosenBelow; at < below; at++ {
		if _, chosen := j.Chosen(at); !chosen && !j.maybeChosen(at, nil) {
			return at
		}
	}
	return below
}

func (r *Replay) hasTrace(id paxos.NodeID) bool {
	return slices.ContainsFunc(r.Files, func(f TraceFile) bool { return f.Start.Node == id })
}

// Missing returns the acceptors of the configuration that have no trace.
func (r *Replay) Missing() []paxos.NodeID { return r.missing(r.seeds) }

// QuorumSeen reports whether a quorum of acceptors has traces. Otherwise no slot is known to be chosen.
func (r *Replay) QuorumSeen() bool {
	return len(r.seeds.Acceptors)-len(r.Missing()) >= r.seeds.Quorum()
}

func (r *Replay) missing(c paxos.Seeds) (ids []paxos.NodeID) {
	for _, id := range c.Acceptors {
		if !r.hasTrace(id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// Unseen is a node for which the traces of some or all processes are missing.
type Unseen struct {
	Node paxos.NodeID   `json:"node"`
	Role paxos.RoleName `json:"role"`
	// Ballots lists the ballots that a proposer's processes without a trace have used.
	Ballots []paxos.Ballot `json:"ballots,omitempty"`
}

// recordBallots records the ballots in acceptors' records. A proposer traces a ballot before it sends it, so a ballot
// that is in no proposer's trace reveals a process without a trace.
func (r *Replay) recordBallots(records []paxos.Record) {
	for _, record := range records {
		switch w := record.(type) {
		case paxos.PromisedRecord:
			r.promised[w.Ballot] = true
		case paxos.AcceptedRecord:
			r.promised[w.Ballot] = true
		}
	}
}

// Unseen returns the nodes whose traces are known to be missing: acceptors and learners of the configuration, and
// proposers whose ballots appear in acceptors' records. Client services are not checked.
func (r *Replay) Unseen() (list []Unseen) {
	for _, id := range r.Missing() {
		list = append(list, Unseen{Node: id, Role: paxos.AcceptorRole})
	}
	used := map[paxos.NodeID][]paxos.Ballot{}
	var proposers []paxos.NodeID
	for b := range r.promised {
		if r.ballots[b] == nil {
			used[b.Proposer] = append(used[b.Proposer], b)
		}
	}
	for id, ballots := range used {
		slices.SortFunc(ballots, paxos.Ballot.Compare)
		proposers = append(proposers, id)
	}
	slices.Sort(proposers)
	for _, id := range proposers {
		list = append(list, Unseen{Node: id, Role: paxos.ProposerRole, Ballots: used[id]})
	}
	for _, id := range r.seeds.Learners {
		if !r.hasTrace(id) {
			list = append(list, Unseen{Node: id, Role: paxos.LearnerRole})
		}
	}
	return list
}
