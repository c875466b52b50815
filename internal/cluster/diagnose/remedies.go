package diagnose

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"paxos/internal/base/human"
	"paxos/paxos"
)

// Platform describes how the nodes are run, so that a remedy can name the right command. A remedy is a command or a
// piece of advice that paxosctl explain prints. With the zero Platform, no remedy has a command that starts a node.
type Platform struct {
	// State returns why a node's process does not run, or "".
	State func(paxos.NodeID) string
	// Start returns the command that starts nodes with the given State, or "".
	Start func(state string, ids []paxos.NodeID) string

	// Endpoints lists the addresses of the client services that the caller writes to. If no node has one of them, the
	// caller is assumed to use any client service.
	Endpoints []string

	// Local is set for a cluster on this host. It requires State, and Restart, which returns the command that restarts
	// nodes.
	Local   bool
	Restart func([]paxos.NodeID) string
	Heal    string // the command that repairs simulated network cuts

	// Kubectl returns a kubectl command line. It is set only on Kubernetes, and requires LostClaim.
	Kubectl func(args string) string
	// LostClaim reports whether a State says that the node's PersistentVolumeClaim is missing.
	LostClaim func(state string) bool
}

// suggestRemedies lists remedies, the most urgent first. e.formation has a sentence only if the cluster may not exist:
// it is not initialised, or its acceptors have lost their disks.
func (e *Explanation) suggestRemedies() {
	defer e.suggestTLS() // last, because some remedies are given only if there is no other
	e.suggestInspection()
	e.suggestForming()
	e.suggestUsers()
	e.suggestLists()
	e.suggestHeal()
	e.suggestMTU()
	e.suggestRelease()
	lists := [][]Node{e.Acceptors, e.Proposers, e.Learners, e.Clients}
	if e.formation.sentence != "" { // start the learners first: they may have all that is left of the cluster
		lists = [][]Node{e.Learners, e.Acceptors, e.Proposers, e.Clients}
	}
	for _, list := range lists {
		mustNotStart := func(x Node) bool { return x.stopped || x.BrokenInvariant() != "" }
		e.suggestStarts(e.suggestWaiting(slices.DeleteFunc(silentMembers(list), mustNotStart)))
	}
	switch {
	case e.formation.suggestInit && len(silentMembers(e.Acceptors)) > 0:
		e.addRemedy("paxosctl init", "then: it initialises the cluster, for which all acceptors must answer")
	case e.formation.suggestInit:
		e.addRemedy("",
			"if these nodes have lost their directories, do not initialise them: run paxosctl restore with all "+
				"backups and old directories (docs/operate/recovery.md)")
	case e.formation.sentence != "" && !e.formation.suggestInit && len(e.silentLearners()) > 0:
		e.addRemedy("", fmt.Sprintf("start %s first, and ask again: a learner may have the only copy of the "+
			"cluster's state, from which paxosctl recover makes a new cluster", human.List(e.silentLearners())))
	case e.formation.sentence != "" && !e.formation.suggestInit && !e.formation.disksLost:
		e.addRemedy("",
			"then ask again: a proposer and all acceptors must answer to tell whether the cluster is initialised")
	}
	for _, x := range e.Acceptors {
		switch {
		case x.wrongList, x.nonMember:
		case e.platform.Kubectl != nil && e.platform.LostClaim(x.State):
			e.addRemedy("",
				fmt.Sprintf("%s has lost its PersistentVolumeClaim: create the claim again. If a quorum of the "+
					"other acceptors answers, an empty volume is admitted automatically; otherwise bind the old "+
					"volume (docs/operate/members.md, Healing)", x.ID))
		case x.diskLost:
			e.Remedies = append(e.Remedies, e.lostDiskRemedy(x))
		case x.Cloned != "":
			e.addRemedy("", e.cloneRemedy(x))
		case x.Health != nil && x.Field("damaged") != "" && e.Configuration != nil:
			e.addRemedy("", fmt.Sprintf("%s will switch to an empty disk once a quorum of the others has answered "+
				"for --heal-after: %s", x.ID, x.Why))
		case x.Health != nil && x.Health.Status == "mute":
			e.addRemedy("", fmt.Sprintf("%s does not vote: %s", x.ID, x.Why))
		case x.diskFull && (x.disk == nil || x.disk.Why == ""): // otherwise the next loop gives the disk's reason
			e.addRemedy("paxosctl compact --keep 1",
				fmt.Sprintf("frees room on the disk of %s, after you delete unneeded "+
					"keys; deletes and compaction are still accepted", x.ID))
		}
	}
	for _, x := range slices.Concat(e.Acceptors, e.Learners) {
		if x.disk != nil && x.disk.Full {
			e.addRemedy("", fmt.Sprintf("%s has no room: %s", x.ID, describeDisk(x.disk)))
		}
	}
	e.suggestForLearners()
	e.suggestRecovery()
	if e.service.Obstacles != nil && e.leader() != nil && len(e.Remedies) == 0 && !e.lacksConnections() {
		e.addRemedy("", "check the network between the nodes, in both directions: "+e.service.Sentence())
	}
	if len(e.Remedies) == 0 {
		e.suggestLinks()
	}
}

// suggestForming adds the steps that lead to paxosctl init, if the cluster is not initialised.
func (e *Explanation) suggestForming() {
	if e.formation.suggestInit && e.accessRemedy != "" {
		e.addRemedy("", e.accessRemedy)
	}
	if e.formation.restoreUnfinished {
		e.addRemedy("", "if paxosctl restore was interrupted, repeat that command; otherwise:")
	}
	if e.formation.suggestInit && len(silentMembers(e.Acceptors)) == 0 {
		e.addRemedy("paxosctl init", "initialises the cluster")
	}
}

// suggestLinks names the voting acceptors that answer us, but not the leader.
func (e *Explanation) suggestLinks() {
	leader := e.leader()
	if leader == nil {
		return
	}
	for _, x := range e.Acceptors {
		seen := x.SeenBy[leader.ID]
		if x.votes() && !x.nonMember && !seen.Answering && seen.SilentMillis >= recentMillis {
			e.addRemedy("", fmt.Sprintf("%s runs, but %s does not hear it: if that lasts, check firewalls and the MTU "+
				"between them", x.ID, leader.ID))
		}
	}
}

// snapshotsOnDisk is how many snapshots a learner's volume must hold: two that it keeps, and one that it writes.
const snapshotsOnDisk = 3

// suggestForLearners advises on learners that have stopped, are fetching a snapshot, have a damaged state (Lost), lack
// truncated slots (Behind), are slowed by their disk (Braked), or have too small a volume.
func (e *Explanation) suggestForLearners() {
	if e.stateLimitProblem != "" {
		e.addRemedy("", e.stateLimitProblem)
	}
	for _, x := range e.Learners {
		if x.stopped && x.BrokenInvariant() == "" {
			e.addRemedy("", fmt.Sprintf("remove the cause, and restart %s: %s: %s", x.ID.Machine(), x.ID, x.Why))
		}
		e.suggestForLostValues(x)
		if x.roleState.Fetched > 0 {
			e.addRemedy("", fmt.Sprintf("wait for %s: it has fetched %d %% of a snapshot", x.ID, x.roleState.Fetched))
		} else if x.roleState.Lost > 0 {
			e.addRemedy("",
				fmt.Sprintf("keep the directory of %s: a file of its state is damaged or missing, and its log "+
					"names it. It needs a running learner with an intact state. If there is none, put the file back "+
					"and restart it, or follow docs/operate/recovery.md", x.ID))
		} else if x.roleState.Behind > 0 {
			e.addRemedy("", fmt.Sprintf("%s lacks slots that the acceptors have truncated: it needs a snapshot from a "+
				"running learner, or its own former directory", x.ID))
		}
		if x.roleState.Braked && e.service.Obstacles != nil {
			e.addRemedy("",
				fmt.Sprintf("%s waits until its disk has saved the earlier values: if that lasts, write less, "+
					"or give it a faster disk", x.ID))
		}
		if d := x.disk; d != nil && !d.Full && d.Size > 0 && d.Size < snapshotsOnDisk*d.State {
			e.addRemedy("",
				fmt.Sprintf("give %s a larger volume: it has %s, and snapshots need three times the state of %s",
					x.ID, human.Bytes(d.Size), human.Bytes(d.State)))
		}
	}
}

// silentMembers returns the members that do not answer.
func silentMembers(list []Node) (found []Node) {
	return slices.DeleteFunc(slices.Clone(list), func(x Node) bool { return x.Health != nil || x.nonMember })
}

// addRemedy appends a remedy. command is "" for mere advice.
func (e *Explanation) addRemedy(command, why string) {
	e.Remedies = append(e.Remedies, Remedy{command, why})
}

// suggestStarts suggests how to start silent nodes.
func (e *Explanation) suggestStarts(down []Node) {
	byCommand := e.platform.groupByCommand(down)
	for _, command := range slices.Sorted(maps.Keys(byCommand)) {
		why := joinReasons(byCommand[command])
		switch at := slices.IndexFunc(e.Remedies, func(r Remedy) bool { return r.Command == command }); {
		case command == "" && e.platform.Start == nil:
			if slices.ContainsFunc(byCommand[command], Node.hasTimedOut) {
				why += ". A node that runs, but gives no answer in time, is cut off or lacks CPU"
			}
			e.addRemedy("", "start "+why)
		case command == "" && e.platform.Kubectl != nil:
			e.addRemedy("",
				"ready according to Kubernetes, but silent: do the NetworkPolicies let the API server's proxy "+
					"reach them? "+why)
		case command == "":
			e.addRemedy("", "running, and no answer: "+why)
		case at >= 0:
			e.Remedies[at].Why += "; " + why
		default:
			e.addRemedy(command, why)
		}
	}
}

// groupByCommand groups silent nodes by the command that starts them. Nodes without a command have the key "".
func (p Platform) groupByCommand(down []Node) map[string][]Node {
	groups, byCommand := map[string][]Node{}, map[string][]Node{}
	for i, x := range down {
		group := x.State
		if p.Kubectl != nil && x.State != "scaled to zero" {
			group = fmt.Sprint(i) // each pod may need a different command
		}
		if p.Start == nil && !strings.Contains(x.Why, x.Address) {
			x.Why = fmt.Sprintf("%s (at %s)", x.Why, x.Address)
		}
		groups[group] = append(groups[group], x)
	}
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		list := groups[group]
		var ids []paxos.NodeID
		for _, x := range list {
			ids = append(ids, x.ID)
		}
		command := ""
		if p.Start != nil {
			command = p.Start(list[0].State, ids)
		}
		byCommand[command] = append(byCommand[command], list...)
	}
	return byCommand
}

// cloneRemedy advises on a disk that was rolled back or copied. It can never vote again, because nobody knows what it
// forgot.
func (e *Explanation) cloneRemedy(x Node) string {
	if x.Cloned == paxos.OtherHistory {
		return fmt.Sprintf("%s does not count, because %s: old copies of disks were put back. Keep its directory, "+
			"which may have the only copy of some writes, and start it with a new one (%s)%s",
			x.ID, x.Cloned, historyPage, e.quorumWithout())
	}
	return fmt.Sprintf("%s's disk was rolled back or copied: %s. It may have forgotten what it promised or accepted, "+
		"so its votes are refused. It begins anew once the others have worked without it for --heal-after. To be "+
		"faster, start it with a new data directory, and keep the old one until it votes%s",
		x.ID, x.Cloned, e.quorumWithout())
}

// quorumWithout returns a clause for the remedy of a failed acceptor, which says whether the others form a quorum.
func (e *Explanation) quorumWithout() string {
	switch {
	case e.Quorum.Guessed:
		return ""
	case e.Quorum.Voting >= e.Quorum.Needed:
		return fmt.Sprintf("; without it the others go on, and %d of them may fail", e.Quorum.Tolerated)
	case e.Quorum.Voting+len(silentMembers(e.Acceptors)) >= e.Quorum.Needed:
		return "; without it the others may be a quorum once those that are silent answer"
	}
	return "; without it the others are not a quorum"
}

// suggestRelease names the proposers that POST /hold keeps from leading.
func (e *Explanation) suggestRelease() {
	for _, x := range e.Proposers {
		if x.roleState.Held > 0 {
			e.addRemedy("",
				fmt.Sprintf("%s is held, and does not campaign for another %d s: DELETE /hold at %s ends that",
					x.ID, x.roleState.Held/1000+1, x.Address))
		}
	}
}

// OpenNodes names the nodes that serve callers without a certificate, while other nodes require one. It returns "" if
// the nodes agree.
func OpenNodes(list []NodeStatus) string {
	nodes := map[bool][]paxos.NodeID{}
	for _, n := range list {
		if n.Health != nil {
			nodes[n.Health.NeedsCertificate] = append(nodes[n.Health.NeedsCertificate], n.ID)
		}
	}
	if len(nodes[true]) == 0 || len(nodes[false]) == 0 {
		return ""
	}
	return fmt.Sprintf("callers need a certificate at %s, but not at %s: start all nodes with --tls-require "+
		"certificates", human.List(nodes[true]), human.List(nodes[false]))
}
