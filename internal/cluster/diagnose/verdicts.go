package diagnose

import (
	"fmt"
	"slices"
	"strings"

	"paxos/internal/base/human"
	"paxos/paxos"
)

// negativeVerdict returns a negative verdict with the formatted reason.
func negativeVerdict(format string, args ...any) verdict {
	return verdict{false, "NO: " + fmt.Sprintf(format, args...)}
}

// judgeWrites decides whether writes are possible. If not, it names the first obstacle. If e.partlyUnreachable is set,
// a client service reaches a leader although some nodes do not answer paxosctl. A leader or learners that seem to be
// missing are then no obstacle.
func (e *Explanation) judgeWrites() verdict {
	leader := e.leader()
	switch {
	case e.formation.sentence != "":
		return negativeVerdict("%s", e.formation.sentence)
	case e.listConflict() != "":
		return negativeVerdict("%s", e.listConflict())
	case leader == nil && !e.partlyUnreachable:
		return negativeVerdict("%s", e.whyNoLeader())
	case leader != nil && leader.countAnswering() < e.Quorum.Needed:
		return negativeVerdict("%s leads, but %s", leader.ID, e.describeShortfall(leader.countAnswering()))
	case e.lacksRoom:
		return negativeVerdict("the disk of %s has little room left; only deletes and compaction are accepted",
			e.fullAcceptors())
	case e.stateLimitProblem != "":
		return negativeVerdict("%s", FullStateSentence)
	case len(readyIDs(e.Learners)) == 0 && !e.partlyUnreachable:
		return negativeVerdict("no learner is ready, so writes cannot be confirmed%s", reasonsNotReady(e.Learners))
	case e.areLearnersCutOff(e.Quorum.Needed):
		return negativeVerdict("%s, so writes cannot be confirmed", e.describeCutLearners())
	case len(readyIDs(e.Clients)) == 0:
		return negativeVerdict("no client service is ready%s", reasonsNotReady(e.Clients))
	case e.service.Refused:
		return negativeVerdict("%s leads, but %s", e.Leader, e.service.Sentence())
	}
	yes := fmt.Sprintf("yes, through %s, which does not answer from here", e.Leader)
	if leader != nil {
		yes = fmt.Sprintf("yes, through %s (ballot %v)", leader.ID, leader.roleState.Ballot)
	}
	if full := e.fullAcceptors(); full != "" {
		yes += fmt.Sprintf("; the disk of %s is full, which counts as a failure", full)
	}
	if full := e.BlockingLearners(nil); len(full) > 0 {
		yes += fmt.Sprintf("; the log is not truncated until %s %s room, so it will fill the acceptors' disks",
			human.List(full), human.Plural(len(full), "has", "have"))
	}
	if e.service.Obstacles != nil {
		yes += "; but " + e.service.Sentence()
	}
	return verdict{true, yes}
}

// judgeReads decides whether linearizable reads are possible. If not, it says whether stale reads are.
func (e *Explanation) judgeReads() verdict {
	stale := "; not even with --consistency stale"
	if len(readyIDs(e.Learners)) > 0 && len(readyIDs(e.Clients)) > 0 {
		stale = "; reads with --consistency stale work, from " + strings.Join(readyIDs(e.Learners), ", ")
	}
	switch {
	case e.formation.disksLost:
		return negativeVerdict("%s%s", e.formation.sentence, stale)
	case e.formation.sentence != "":
		return negativeVerdict("%s", e.formation.sentence)
	case e.partlyUnreachable && len(silentMembers(e.Learners)) == len(e.Learners):
		return verdict{false, "not known: no learner answers from here" + reasonsNotReady(e.Learners)}
	case len(readyIDs(e.Learners)) == 0:
		return negativeVerdict("no learner is ready%s", reasonsNotReady(e.Learners))
	case len(readyIDs(e.Clients)) == 0:
		return negativeVerdict("no client service is ready%s", reasonsNotReady(e.Clients))
	case e.Quorum.Voting < e.readQuorum() && e.readQuorum() != e.Quorum.Needed:
		return negativeVerdict("%d acceptors vote, and a read needs %d%s", e.Quorum.Voting, e.readQuorum(), stale)
	case e.Quorum.Voting < e.readQuorum():
		return negativeVerdict("%s%s", e.describeShortfall(e.Quorum.Voting), stale)
	case e.areLearnersCutOff(e.readQuorum()):
		return negativeVerdict("%s%s", e.describeCutLearners(), stale)
	case e.historyDispute() != "":
		return negativeVerdict("%s", e.historyDispute())
	case e.Quorum.Guessed:
		return verdict{false, fmt.Sprintf("not known: %d %s, and no proposer reports the total number of acceptors%s",
			e.Quorum.Voting,
			human.Plural(e.Quorum.Voting, "acceptor votes", "acceptors vote"), stale)}
	}
	learners := e.learnersHearing(e.readQuorum())
	yes := "yes, linearizable, from " + strings.Join(readyIDs(learners), ", ")
	if l := e.leader(); l == nil || l.countAnswering() < e.Quorum.Needed {
		// A read waits until the highest accepted slot is chosen, which may need a leader.
		if e.service.Leader == "" && !slices.ContainsFunc(learners, e.canAvoidOpenSlots) {
			return negativeVerdict("the last slot is still open, and only a leader can finish it%s", stale)
		}
		yes += ", unless the last slot is still open: only a leader can finish it"
	}
	return verdict{true, yes}
}

// canAvoidOpenSlots reports whether a learner hears a read quorum that has voted only in slots that it has applied.
func (e *Explanation) canAvoidOpenSlots(learner Node) bool {
	isAhead := func(x Node) bool { return x.roleState.Highest >= max(1, learner.roleState.Applied) }
	return len(slices.DeleteFunc(e.votersOf(learner.ID), isAhead)) >= e.readQuorum()
}

// RoleOnlyOn returns a role that works only on these machines, or "". It ignores the nodes that do not answer.
func (e *Explanation) RoleOnlyOn(machines []string) paxos.RoleName {
	needed := min(e.Quorum.Needed, len(e.votersOf("")))
	works := func(x Node) bool { return x.ready() && len(e.votersOf(x.ID)) >= needed }
	for _, list := range [][]Node{e.Learners, e.Proposers, e.Clients} {
		others := slices.DeleteFunc(slices.Clone(list), func(x Node) bool {
			return x.Health == nil || x.ID.Machine() == "" || slices.Contains(machines, x.ID.Machine())
		})
		if len(others) > 0 && !slices.ContainsFunc(others, works) && slices.ContainsFunc(list, works) {
			return others[0].Health.Role
		}
	}
	return ""
}

func readyIDs(list []Node) (ids []string) {
	for _, x := range list {
		if x.ready() {
			ids = append(ids, string(x.ID))
		}
	}
	return ids
}

func reasonsNotReady(list []Node) string {
	notReady := slices.DeleteFunc(slices.Clone(list), Node.ready)
	if len(notReady) == 0 {
		return ": there is none"
	}
	return " (" + joinReasons(notReady) + ")"
}

func joinReasons(list []Node) string {
	var texts []string
	for _, x := range list {
		texts = append(texts, fmt.Sprintf("%s: %s", x.ID, x.Why))
	}
	return strings.Join(texts, "; ")
}

// describeShortfall says that only n acceptors answer, and how many are needed.
func (e *Explanation) describeShortfall(n int) string {
	answer, need := human.Plural(n, "answers", "answer"), human.Plural(e.Quorum.Needed, "is", "are")
	for _, x := range e.Acceptors {
		if x.Health != nil && !x.votes() {
			answer += " and may vote,"
			break
		}
	}
	if e.Quorum.Guessed {
		return fmt.Sprintf("%d of the %d acceptors that are known %s and at least %d %s needed",
			n, len(e.Quorum.Configured), answer, e.Quorum.Needed, need)
	}
	return fmt.Sprintf("%d of %d acceptors %s and %d %s needed",
		n, len(e.Quorum.Configured), answer, e.Quorum.Needed, need)
}

// whyNoLeader returns the most basic reason why no proposer leads.
func (e *Explanation) whyNoLeader() string {
	mostReached, answering, held := 0, 0, 0
	var fresh []paxos.NodeID
	for _, x := range e.Proposers {
		if x.Health != nil {
			answering++
			mostReached = max(mostReached, x.countAnswering())
			if x.roleState.Fresh {
				fresh = append(fresh, x.ID)
			}
			if x.roleState.Held > 0 {
				held++
			}
		}
	}
	switch {
	case answering == 0 && e.Quorum.Voting < e.Quorum.Needed:
		return "no proposer answers, and " + e.describeShortfall(e.Quorum.Voting)
	case answering == 0:
		return "no proposer answers" + reasonsNotReady(e.Proposers)
	case e.Quorum.Voting < e.Quorum.Needed:
		return e.describeShortfall(e.Quorum.Voting)
	case e.historyDispute() != "":
		return e.historyDispute()
	case held == answering:
		return "no proposer leads: all that answer are held (POST /hold)"
	case mostReached < e.Quorum.Needed && len(fresh) > 0:
		return fmt.Sprintf("no proposer leads; %s %s only just begun to ask the acceptors, and one should be "+
			"elected any moment", human.List(fresh), human.Plural(len(fresh), "has", "have"))
	case mostReached < e.Quorum.Needed:
		return fmt.Sprintf("%d acceptors vote, but no proposer reaches more than %d of them (a quorum is %d): check "+
			"the network between them", e.Quorum.Voting, mostReached, e.Quorum.Needed)
	}
	return "no proposer leads, though a quorum of acceptors answers: one should be elected any moment"
}

func (e *Explanation) fullAcceptors() string {
	var full []paxos.NodeID
	for _, x := range e.Acceptors {
		if x.diskFull {
			full = append(full, x.ID)
		}
	}
	return human.List(full)
}
