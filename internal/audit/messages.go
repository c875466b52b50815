package audit

import "paxos/paxos"

// broadcastFilter remembers the last lists of proposals and votes that a turn has sent, so that a broadcast is checked
// only once.
type broadcastFilter struct {
	proposals *paxos.Proposal
	votes     *paxos.Vote
	count     int
}

// isRepeat reports whether m shares its list with the previous message of its kind, and remembers m's list.
func (r *broadcastFilter) isRepeat(m paxos.Message) bool {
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

// checkMessage checks one message that process p has sent. It ignores messages that assert nothing.
func (j *Judge) checkMessage(p *process, e *paxos.Envelope) {
	switch m := e.Message.(type) {
	case paxos.Prepare:
		j.checkBallotUse(p, m.Ballot, false)
	case paxos.Accept:
		j.checkAccept(p, m)
	case paxos.Heartbeat:
		j.checkBallotUse(p, m.Ballot, false)
		j.checkClaim(p, leaderClaim, m.Chosen)
	case paxos.Proposed:
		for i := range m.Placed {
			j.checkAck(p, m.Placed[i])
		}
	case paxos.Chosen:
		j.checkChosenPage(p, m)
	case paxos.Notify:
		j.checkNotify(p, m)
	case paxos.Configured:
		j.checkConfiguration(p, m.Configuration)
	case paxos.Kept:
		j.checkSnapshotReport(p, m)
	case paxos.StateIs:
		j.checkStateDigest(p, m.Slot, m.Digest)
	case paxos.SnapshotPart:
		if !j.options.UnequalSnapshots && m.Offset == 0 && !isFirstRootPart(m) {
			j.checkStateDigest(p, m.Slot, m.Digest)
		}
	default:
		j.checkAcceptorMessage(p, e)
	}
}

// checkAcceptorMessage checks an acceptor's message against what the acceptor has written to its disk. For a sender
// that is not an acceptor, p.disk is nil, and checkVoter objects to any message that only a voter may send.
func (j *Judge) checkAcceptorMessage(p *process, e *paxos.Envelope) {
	a := p.disk
	if a != nil && e.At > configurationSlot(a.identity.Configuration) {
		j.addObjection(WrittenBeforeSaid, p, 0, "speaks with the configuration of slot %d, which is not on its disk",
			e.At)
	}
	switch m := e.Message.(type) {
	case paxos.Surveyed:
		j.checkSurveyed(p, e.Cluster, m)
	case paxos.Formed:
		j.checkFormed(p, m)
	case paxos.Nack:
		if a != nil && m.Reason != paxos.NotMember {
			j.checkSentPromise(p, a, m.Promise)
			j.checkSentFloor(p, a, m.Floor)
		}
	case paxos.Promise:
		if j.checkVoter(p, m.Store, "promises") {
			j.checkPromise(p, a, m)
		}
	case paxos.Accepted:
		if j.checkVoter(p, m.Store, "says that it accepted") {
			j.checkAccepted(p, a, m)
		}
	case paxos.Learn:
		if j.checkVoter(p, m.Store, "tells learners its votes") {
			j.checkLearn(p, a, m)
		}
	case paxos.Voted:
		// An acceptor that has left may still report its votes to an operator who recovers the cluster.
		if a != nil && a.standing == paxos.Left && (e.To == "" || e.To.IsLocal()) ||
			j.checkVoter(p, m.Store, "tells a learner its votes") {
			j.checkVoted(p, a, m)
		}
	case paxos.HighestIs:
		if j.checkVoter(p, m.Store, "answers a read") {
			j.checkHighest(p, a, m)
		}
	case paxos.Heard:
		if j.checkVoter(p, m.Store, "answers a leader") && m.Ballot.Less(a.promises[0]) {
			j.addObjection(PromiseRegress, p, 0, "hears the leader of ballot %v after the promise %v", m.Ballot,
				a.promises[0])
		}
	}
}

// A root is the snapshot file of a learner whose values are on disk. In such a file, rootMark ends at the offset
// rootMarkEnd (see internal/disk/snapshot).
const (
	rootMark    = "root"
	rootMarkEnd = 76
)

// isFirstRootPart reports whether m is the first part of a root. A root's digest covers one learner's file, not the
// state, so it may differ between learners.
func isFirstRootPart(m paxos.SnapshotPart) bool {
	return m.Offset == 0 && len(m.Bytes) >= rootMarkEnd &&
		string(m.Bytes[rootMarkEnd-len(rootMark):rootMarkEnd]) == rootMark
}
