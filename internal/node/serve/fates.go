package serve

import (
	"fmt"
	"strings"

	"paxos/paxos"
)

// OutcomeError returns the error for a submitted command, or nil if the command is applied or still pending.
// settled.Fate says what became of the command, and settled.Outcome.Verdict how the state machine treated it. key is
// the command's idempotency key, or "".
func OutcomeError(settled *paxos.Settled, key string) *Error {
	switch settled.Fate {
	case paxos.FatePending:
		return nil
	case paxos.FateNotApplied:
		e := NotAppliedError(settled.Reason, settled.Answering, settled.Needed)
		if key != "" && !strings.HasPrefix(key, paxos.CallKeyPrefix) {
			// An earlier request may have used the same key, without this node knowing.
			e.Hint += "; if it was sent before with this key, that copy may be applied: see " +
				Command{CommandName: settled.Name, Key: key}.OutcomePath()
		}
		return e
	}
	e := verdictError(settled)
	if e != nil {
		e.Command = &Command{CommandName: settled.Name, Key: key}
	}
	return e
}

// verdictError returns the error for a command that may have reached the log, or nil if it was applied.
func verdictError(settled *paxos.Settled) *Error {
	if settled.Fate == paxos.FateUnknown {
		return NewError(Unknown, "the outcome is unknown: the command may be chosen later, or never",
			"look up the outcome, or DELETE it to cancel the command if it is not yet applied; "+
				"a resend with the same Idempotency-Key is safe")
	}
	switch settled.Outcome.Verdict {
	case paxos.Applied:
		return nil
	case paxos.KeyReused:
		return NewError(KeyReused, "this idempotency key was used for something else", "use a new key for every write")
	case paxos.Expired:
		return NewError(SessionExpired,
			"the command is older than the results that the store remembers; it was not applied now",
			"an earlier copy may have taken effect: check what it should have written before you send it again")
	case paxos.Late:
		return NewError(Late, "the command arrived too late for its key to be checked; it was not applied now",
			"it had no effect; send it again (with the same key, if it had one)")
	case paxos.Burnt:
		return NewError(Burnt, "this key was burnt: no command with it will ever be applied", "use a new key")
	}
	return NewError(Confirmed, "this command was settled earlier, and its result is no longer stored", "")
}

// NotAppliedError returns the error for a command that was certainly not applied.
func NotAppliedError(reason paxos.Reason, answering, needed int) *Error {
	e := NewError(NotApplied, "", "it was not applied; send it again")
	e.Reason = reason
	switch reason {
	case paxos.NoQuorum:
		e.Detail = "no quorum: " + paxos.DescribeShortfall(answering, needed)
		e.Hint = "it was not applied; start acceptors or repair the network, then send it again"
		e.Answering, e.Needed = &answering, &needed
	case paxos.NoCluster:
		e.Detail = "no quorum of acceptors has said yet which cluster this is: " +
			paxos.DescribeShortfall(answering, needed)
		e.Hint = "it was not applied; start acceptors, or see paxosctl explain if their disks are lost; " +
			"only a new cluster needs paxosctl init (on Kubernetes scripts/run.sh)"
		e.Answering, e.Needed = &answering, &needed
	case paxos.Overloaded:
		e.Detail = "too many commands are waiting"
	case paxos.Stopping:
		e.Detail = "the leader is stopping"
	case paxos.NotLeading, paxos.SteppedDown, paxos.Preempted:
		e.Detail = "no proposer leads at the moment"
		e.Hint = "it was not applied; send it again. If this lasts, paxosctl explain says why: proposers may be held"
	case paxos.DiskFull:
		return NewError(DiskFull, "a disk that the cluster needs is almost full; it was not applied",
			`paxosctl explain, or "disk" in the nodes' /health, names the cause and the remedy; `+
				`deletes and compaction are still accepted`)
	case paxos.OldVersion:
		e.Detail = fmt.Sprintf("the cluster takes no new data until it has version %d", paxos.OldestVersion)
		e.Hint = "it was not applied; send it again. The version is raised as soon as a quorum, a proposer and a " +
			"learner run, and no learner of an earlier release does"
	case paxos.NoLearner:
		e.Detail = "no learner has reported to this client service yet"
		e.Hint = "it was not applied; start a learner, or wait for one that was just started: it loads its snapshot " +
			"first; see /gossip/nodes for a list of the nodes"
	default:
		e.Detail = "no proposer answered"
		e.Hint = "it was not applied; see /gossip/nodes for a list of the nodes"
	}
	return e
}
