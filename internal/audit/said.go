package audit

import "paxos/paxos"

// repeated remembers the last lists of proposals and votes that a turn has sent, so that a broadcast is checked only
// once.
type repeated struct {
	proposals *paxos.Proposal
	votes     *paxos.Vote
	count     int
}

func (r *repeated) again(m paxos.Message) bool {
	switch m := m.(type) {
	case paxos.Accept:
		if len(m.Proposals) == 0 {
			return false
		}
		again := r.proposals == &m.Proposals[0] && r.count == len(m.Proposals)
		r.proposals, r.count = &m.Proposals[0], len(m.Proposals)
		return again
	case paxos.Learn:
		if len(m.Votes) == 0 {
			return false
		}
		again := r.votes == &m.Votes[0] && r.count == len(m.Votes)
		r.votes, r.count = &m.Votes[0], len(m.Votes)
		return again
	}
	return false
}

// said checks one message. It ignores messages that make no claim.
func (j *Judge) said(p *process, e *paxos.Envelope) {
	switch m := e.Message.(type) {
	case paxos.Prepare:
		j.uses(p, m.Ballot, false)
	case paxos.Accept:
		j.saidAccept(p, m)
	case paxos.Heartbeat:
		j.uses(p, m.Ballot, false)
		j.claim(p, leaderClaim, m.Chosen)
	case paxos.Proposed:
		for i := range m.Placed {
			j.saidPlaced(p, m.Placed[i])
		}
	case paxos.Chosen:
		j.saidChosen(p, m)
	case paxos.Notify:
		j.saidNotify(p, m)
	case paxos.Configured:
		j.stated(p, m.Configuration)
	case paxos.Kept:
		j.saidKept(p, m)
	case paxos.StateIs:
		j.saidState(p, m.Slot, m.Digest)
	case paxos.SnapshotPart:
		if !j.options.UnequalSnapshots && m.Offset == 0 && !beginsRoot(m) {
			j.saidState(p, m.Slot, m.Digest)
		}
	default:
		j.saidAcceptor(p, e)
	}
}

func (j *Judge) saidAcceptor(p *process, e *paxos.Envelope) {
	a := p.disk
	if a != nil && e.At > atOf(a.identity.Configuration) {
		j.addObjection(WrittenBeforeSaid, p, 0, "speaks with the configuration of slot %d, which is not on its disk",
			e.At)
	}
	switch m := e.Message.(type) {
	case paxos.Surveyed:
		j.saidSurveyed(p, e.Cluster, m)
	case paxos.Formed:
		j.saidFormed(p, m)
	case paxos.Nack:
		if a != nil && m.Reason != paxos.NotMember {
			j.promised(p, a, m.Promise)
			j.saidFloor(p, a, m.Floor)
		}
	case paxos.Promise:
		if j.speaks(p, m.Store, "promises") {
			j.saidPromise(p, a, m)
		}
	case paxos.Accepted:
		if j.speaks(p, m.Store, "says that it accepted") {
			j.saidAccepted(p, a, m)
		}
	case paxos.Learn:
		if j.speaks(p, m.Store, "tells learners its votes") {
			j.saidLearn(p, a, m)
		}
	case paxos.Voted:
		// An acceptor that has left may still report its votes to an operator who recovers the cluster.
		if a != nil && a.standing == paxos.Left && (e.To == "" || e.To.IsLocal()) ||
			j.speaks(p, m.Store, "tells a learner its votes") {
			j.saidVoted(p, a, m)
		}
	case paxos.HighestIs:
		if j.speaks(p, m.Store, "answers a read") {
			j.saidHighest(p, a, m)
		}
	case paxos.Heard:
		if j.speaks(p, m.Store, "answers a leader") && m.Ballot.Less(a.promises[0]) {
			j.addObjection(PromiseRegress, p, 0, "hears the leader of ballot %v after the promise %v", m.Ballot,
				a.promises[0])
		}
	}
}

// The file of a root has rootMark before the offset rootMarkEnd (see internal/disk/snapshot).
const (
	rootMark    = "root"
	rootMarkEnd = 76
)

// beginsRoot reports whether m is the first part of a root. Its digest is that of one learner's file, not of the state.
func beginsRoot(m paxos.SnapshotPart) bool {
	return m.Offset == 0 && len(m.Bytes) >= rootMarkEnd &&
		string(m.Bytes[rootMarkEnd-len(rootMark):rootMarkEnd]) == rootMark
}
