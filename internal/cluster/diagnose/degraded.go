package diagnose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"paxos/client/api"
	"paxos/internal/base/human"
	"paxos/paxos"
)

// This file handles nodes that run, but still count as failed: their disk is full, or only small packets reach them.

// LacksRoom reports whether writes are refused, because too few acceptors have disk space to form a quorum.
func (st Status) LacksRoom() bool {
	full, _ := st.FullDisks()
	if len(full) == 0 {
		return false
	}
	// Count the acceptors that answer the leader and have disk space.
	withRoom, needed := 0, 1
	for _, n := range st.Nodes {
		if n.Health == nil {
			continue
		}
		state := n.RoleState()
		if state.Contact.Full { // the leader has told this client service that the disks are full
			return true
		}
		if n.ID != st.Leader {
			continue
		}
		needed = state.Needed
		for _, seen := range state.Acceptors {
			if seen.Answering && !slices.Contains(full, seen.Node) {
				withRoom++
			}
		}
	}
	return st.Leader != "" && withRoom < needed
}

// CountsOn reports whether Quorum.Tolerated, the number of further acceptors that may fail, counts an acceptor as
// working. While there is a leader, it does not count an acceptor with a full disk, nor one that has a problem
// (Node.Why) and does not answer the leader.
func (e *Explanation) CountsOn(id paxos.NodeID) bool {
	return !slices.ContainsFunc(e.Acceptors, func(x Node) bool {
		return x.ID == id && e.leader() != nil && (x.diskFull || x.Why != "" && !x.SeenBy[e.Leader].Answering)
	})
}

// countFullAsFailed lowers Quorum.Tolerated by one for each acceptor that was counted as working, but has a full disk.
func (e *Explanation) countFullAsFailed() {
	for _, x := range e.Acceptors {
		if x.diskFull && (x.SeenBy[e.Leader].Answering || e.leader() == nil && x.votes()) {
			e.Quorum.Tolerated = max(0, e.Quorum.Tolerated-1)
		}
	}
}

// BlockingLearners returns the learners whose full disks would keep the log from being truncated, if the given machines
// stopped. Truncation needs snapshots at Configuration.Copies learners.
func (e *Explanation) BlockingLearners(machines []string) (full []paxos.NodeID) {
	if e.Configuration == nil {
		return nil
	}
	withRoom := 0
	for _, x := range e.Learners {
		switch {
		case x.nonMember || slices.Contains(machines, x.ID.Machine()):
		case x.disk != nil && x.disk.Full:
			full = append(full, x.ID)
		case x.ready():
			withRoom++
		}
	}
	if withRoom >= e.Configuration.Copies() {
		return nil
	}
	return full
}

// openingDiskSuffix is appended to the Problem of a node for which isOpeningDisk returns true.
const openingDiskSuffix = " (its machine runs: it reads its directory, or waits for room on a full disk)"

// isOpeningDisk reports whether an acceptor or a learner seems to be still opening its disk: its port is closed, but
// another node of its machine answers.
func (st Status) isOpeningDisk(n NodeStatus) bool {
	isNeighbour := func(other NodeStatus) bool { return other.Health != nil && other.ID.Machine() == n.ID.Machine() }
	return (n.Role == paxos.AcceptorRole || n.Role == paxos.LearnerRole) && n.ID.Machine() != "" &&
		errors.Is(n.Err, syscall.ECONNREFUSED) && slices.ContainsFunc(st.Nodes, isNeighbour)
}

// suggestWaiting takes the nodes that do not answer, and adds advice for each that seems to run nevertheless, or whose
// machine runs. It returns the other nodes, which need to be started.
func (e *Explanation) suggestWaiting(silent []Node) (down []Node) {
	for _, x := range silent {
		machine := x.ID.Machine()
		isNeighbour := func(n Node) bool { return n.Health != nil && n.ID.Machine() == machine }
		switch {
		case x.needsTLS():
			e.addRemedy("",
				fmt.Sprintf("%s runs with TLS, and paxosctl has none: pass --tls-ca; if the other nodes run "+
					"without TLS, restart %s without --tls-cert, --tls-key and --tls-ca",
					x.ID, cmp.Or(machine, string(x.ID))))
		case strings.Contains(x.Why, openingDiskSuffix):
			e.addRemedy("",
				fmt.Sprintf("%s returns by itself; if it does not, make room on the disk of %s", x.ID, machine))
		case machine != "" && slices.ContainsFunc(slices.Concat(e.Proposers, e.Acceptors, e.Learners, e.Clients),
			isNeighbour):
			e.addRemedy("",
				fmt.Sprintf("%s runs, but %s does not answer here: read the log of %s, and check that %s can be "+
					"reached", machine, x.ID, machine, x.Address))
		default:
			down = append(down, x)
		}
	}
	return down
}

// isIsolated reports whether a node says that gossip reaches its peers, but larger messages do not.
func (n NodeStatus) isIsolated() bool {
	return n.Health != nil && strings.Contains(n.Health.Why, paxos.IsIsolated)
}

// mayBeIsolated reports whether a node answers gossip, but not our request. The network may drop packets as large as
// its health report.
func (x Node) mayBeIsolated() bool {
	return x.Gossip == "alive" && x.State == "" && x.hasTimedOut()
}

func (x Node) hasTimedOut() bool { return errors.Is(x.Err, context.DeadlineExceeded) }

// suggestMTU advises on the nodes that gossip reaches, but larger messages or requests do not.
func (e *Explanation) suggestMTU() {
	const mtu = "check the MTU in both directions (ping -M do -s 1472 HOST), then firewalls"
	var isolated, slow []paxos.NodeID
	for _, x := range slices.Concat(e.Proposers, e.Acceptors, e.Learners, e.Clients) {
		if x.isIsolated() {
			isolated = append(isolated, x.ID)
		} else if x.mayBeIsolated() {
			slow = append(slow, x.ID)
		}
	}
	if len(isolated) > 0 {
		e.addRemedy("",
			fmt.Sprintf("only small packets seem to pass to or from %s: if that lasts, %s", human.List(isolated),
				mtu))
	}
	if len(slow) > 0 {
		e.addRemedy("",
			fmt.Sprintf("gossip hears %s, but requests get no answer in time: look for a lack of CPU, and in "+
				"the log for a lack of file descriptors. If there is neither, %s", human.List(slow), mtu))
	}
}

// needsTLS reports whether a node runs, and has refused our request because it came without TLS.
func (n NodeStatus) needsTLS() bool {
	p, ok := errors.AsType[*api.Problem](n.Err)
	return ok && p.Kind() == "needs-tls"
}
