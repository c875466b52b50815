package acceptor

import (
	"slices"

	"paxos/paxos"
)

// unsentVotes holds a turn's votes for the learners. Every vote carries the digest, but only some acceptors attach the
// value. The learner on this machine always gets the value: that costs no copy, and saves it the wait for a third
// machine.
type unsentVotes struct {
	node, localLearner                 paxos.NodeID // localLearner is on the same machine, or ""
	pageBytes, largeBytes, besideBytes int          // as in Config

	votes      []paxos.Vote
	withValues []paxos.Vote // the same votes, each with its value, for localLearner
}

func newUnsentVotes(cfg Config) unsentVotes {
	return unsentVotes{node: cfg.Node, localLearner: cfg.Node.Neighbour(paxos.LearnerRole),
		pageBytes: cfg.PageBytes, largeBytes: cfg.LargeBytes, besideBytes: cfg.BesideBytes}
}

// add queues votes whose ballot belongs to the configuration voters. The acceptors of that configuration take turns by
// slot to attach the value (see paxos.Set.Tells).
func (u *unsentVotes) add(votes []paxos.Vote, voters *paxos.Configuration) {
	if u.localLearner != "" {
		u.withValues = append(u.withValues, votes...)
	}
	for _, vote := range votes {
		if !voters.Tells(u.node, vote.Slot, u.isLarge(vote)) { // other acceptors send this slot's value
			vote.Value = nil
		}
		u.votes = append(u.votes, vote)
	}
}

func (u *unsentVotes) isLarge(v paxos.Vote) bool {
	return u.largeBytes > 0 && valueSize(&v) > u.largeBytes
}

// isLargeForMachine is like isLarge, for a learner that has an acceptor on its own machine. The lower limit besideBytes
// applies too, because that acceptor hands the value over in memory.
func (u *unsentVotes) isLargeForMachine(v paxos.Vote) bool {
	return u.isLarge(v) || u.besideBytes > 0 && valueSize(&v) > u.besideBytes
}

// withoutLarge returns the votes for a learner that gets large values from the acceptor on its own machine.
func (u *unsentVotes) withoutLarge(votes []paxos.Vote) []paxos.Vote {
	if !slices.ContainsFunc(votes, u.isLargeForMachine) {
		return votes
	}
	votes = slices.Clone(votes)
	for i := range votes {
		if u.isLargeForMachine(votes[i]) {
			votes[i].Value = nil
		}
	}
	return votes
}

// takePage removes the first page from a list of votes, and returns it.
func (u *unsentVotes) takePage(list *[]paxos.Vote) []paxos.Vote {
	votes, n, size := *list, 0, 0
	for n < len(votes) && (n == 0 || size+valueSize(&votes[n]) <= u.pageBytes) {
		size += valueSize(&votes[n])
		n++
	}
	*list = votes[n:]
	return votes[:n:n]
}

func valueSize(v *paxos.Vote) int {
	if v.Value == nil {
		return 0
	}
	return v.Value.Size()
}

// sendVotes sends the turn's votes to every learner, in Learn messages of up to PageBytes.
func (a *Acceptor) sendVotes() {
	u, c := &a.unsent, a.known.Configuration
	if len(u.votes) == 0 {
		return
	}
	send := func(to paxos.NodeID, votes []paxos.Vote) {
		a.send(to, paxos.Learn{Store: a.identity.Store, Life: a.life(), Votes: votes})
	}
	learners := c.ListedLearners()
	for len(u.votes) > 0 {
		page := u.takePage(&u.votes)
		for _, learner := range learners {
			switch {
			case learner == u.localLearner: // gets withValues, below
			case c.HasVoterBeside(learner): // an acceptor runs on that learner's machine
				send(learner, u.withoutLarge(page))
			default:
				send(learner, page)
			}
		}
		a.emit(paxos.Event{Kind: paxos.EventLearn, Slot: page[0].Slot, Count: len(page), Ballot: page[0].Ballot})
	}
	for len(u.withValues) > 0 && slices.Contains(learners, u.localLearner) {
		send(u.localLearner, u.takePage(&u.withValues))
	}
	u.votes, u.withValues = nil, nil
}

// handleHighest answers a quorum read with the highest accepted slot (Paxos Quorum Reads, section 3).
// The answer is never below the last truncated slot, even after a restart.
func (a *Acceptor) handleHighest(from paxos.NodeID, m paxos.Highest) {
	if !a.canVote() {
		a.nack(from, paxos.Ballot{}, 0, paxos.NotMember)
		return
	}
	reply := paxos.HighestIs{Question: m.Question, Store: a.identity.Store, Life: a.life(),
		Slot: max(a.log.highest, a.log.floor-1), Bound: a.voter.Promise.Config}
	if !from.IsLocal() {
		// A learner sends its history of the log along, and may ask the acceptor to store it; see history.go.
		if m.Keep && a.known.Configuration.ListsLearner(from) {
			a.persist(a.history.store(m.History, &a.log))
		}
		reply.History = a.history.stored.For(m.History.End())
		reply.Contradicts = a.history.contradicts(m.History, &a.log)
	}
	a.send(from, reply)
}

// handleCatchUp sends a learner one page of votes. An acceptor that cannot vote refuses. As an exception, one that has
// left the cluster (paxos.Left) still answers an operator who is recovering that cluster.
func (a *Acceptor) handleCatchUp(from paxos.NodeID, m paxos.CatchUp) {
	if !a.canVote() && (a.standing() != paxos.Left || !from.IsLocal()) {
		a.nack(from, paxos.Ballot{}, 0, paxos.NotMember)
		return
	}
	reply := a.log.page(m.First, !m.Digests)
	reply.Store, reply.Life = a.identity.Store, a.life()
	a.send(from, reply)
}
