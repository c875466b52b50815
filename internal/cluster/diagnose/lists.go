package diagnose

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"paxos/internal/base/human"
	"paxos/paxos"
)

// acceptorList is one value of --acceptors, and the nodes that were started with it. Nodes with different lists reject
// each other, so that two separate quorums cannot form.
type acceptorList struct {
	Acceptors []paxos.NodeID `json:"acceptors"`
	Nodes     []paxos.NodeID `json:"nodes"`
	// Voters is set if this is the cluster's real list, the one on the acceptors' disks.
	Voters bool `json:"voters"`
}

func (l acceptorList) summary() string { return human.List(l.Acceptors) }

// listMismatch matches the error of an acceptor whose disk has another list than its settings.
var listMismatch = regexp.MustCompile(`the disk was made for the acceptors \[(.*?)\], the configuration says \[(.*?)\]`)

// listsOf returns the list that a node was started with and the list on its disk. Either may be nil.
func listsOf(x Node) (given, onDisk []paxos.NodeID) {
	if x.Health == nil {
		return nil, nil
	}
	given = x.Health.Acceptors
	if match := listMismatch.FindStringSubmatch(x.Health.Why); match != nil {
		return idsOf(match[2]), idsOf(match[1])
	}
	if x.Role == paxos.AcceptorRole && x.Health.Fit() {
		onDisk = given // an acceptor votes only if both lists are the same
	}
	return Sorted(given), Sorted(onDisk)
}

func idsOf(words string) (ids []paxos.NodeID) {
	for word := range strings.FieldsSeq(words) {
		ids = append(ids, paxos.NodeID(word))
	}
	return Sorted(ids)
}

// Sorted returns a sorted copy of ids.
func Sorted(ids []paxos.NodeID) []paxos.NodeID {
	return slices.Sorted(slices.Values(ids))
}

// compareLists takes the list that most acceptors have on disk for the cluster's list, and marks the nodes that were
// started with another list.
func (e *Explanation) compareLists() {
	disks := map[string]int{}
	for _, x := range e.Acceptors {
		if _, onDisk := listsOf(x); onDisk != nil {
			disks[human.List(onDisk)]++
			if e.clusterAcceptors == nil || disks[human.List(onDisk)] > disks[human.List(e.clusterAcceptors)] {
				e.clusterAcceptors = onDisk
			}
		}
	}
	var lists []acceptorList
	for _, nodes := range [][]Node{e.Proposers, e.Acceptors, e.Learners, e.Clients} {
		for i := range nodes {
			x := &nodes[i]
			given, _ := listsOf(*x)
			if given == nil {
				continue
			}
			voters := slices.Equal(given, e.clusterAcceptors)
			at := slices.IndexFunc(lists, func(l acceptorList) bool { return slices.Equal(l.Acceptors, given) })
			if at < 0 {
				at, lists = len(lists), append(lists, acceptorList{Acceptors: given, Voters: voters})
			}
			lists[at].Nodes = append(lists[at].Nodes, x.ID)
			if e.clusterAcceptors != nil && !voters {
				x.wrongList = true
				x.Why = "it was started with another list of acceptors than the cluster has"
			}
		}
	}
	if len(lists) > 1 || len(lists) == 1 && e.clusterAcceptors != nil && !lists[0].Voters {
		e.Lists = lists
	}
	for i, x := range e.Acceptors {
		e.Acceptors[i].nonMember = e.clusterAcceptors != nil && !slices.Contains(e.clusterAcceptors, x.ID)
	}
}

// listConflict explains how different lists prevent an election, or returns "".
func (e *Explanation) listConflict() string {
	leader := e.leader()
	if len(e.Lists) == 0 || leader != nil && !leader.wrongList && leader.countAnswering() >= e.Quorum.Needed {
		return ""
	}
	misconfigured := 0
	for _, x := range e.Acceptors {
		if x.wrongList && !x.nonMember {
			misconfigured++
		}
	}
	hasProposer := slices.ContainsFunc(e.Proposers, func(x Node) bool { return x.Health != nil && !x.wrongList })
	hasQuorum := e.Quorum.Voting >= e.Quorum.Needed
	if e.clusterAcceptors != nil &&
		(hasQuorum && hasProposer || !hasQuorum && e.Quorum.Voting+misconfigured < e.Quorum.Needed) {
		return "" // another obstacle exists besides the lists, and is reported first
	}
	var parts []string
	for _, l := range e.Lists {
		if !l.Voters {
			parts = append(parts, fmt.Sprintf("%s with %s", human.List(l.Nodes), l.summary()))
		}
	}
	text := "nodes were started with different lists of acceptors, and refuse each other: " + strings.Join(parts, "; ")
	if e.clusterAcceptors != nil {
		text += "; the cluster has " + human.List(e.clusterAcceptors)
	}
	return text
}

// suggestLists suggests how to give all nodes the cluster's list. A wrong list loses no data.
func (e *Explanation) suggestLists() {
	var misconfigured []paxos.NodeID
	for _, l := range e.Lists {
		if !l.Voters {
			misconfigured = append(misconfigured, l.Nodes...)
		}
	}
	list := strings.ReplaceAll(human.List(e.clusterAcceptors), ", ", ",")
	switch {
	case len(e.Lists) == 0:
	case e.clusterAcceptors == nil:
		e.addRemedy("", "start all nodes with the same list of acceptors (--acceptors, PAXOS_ACCEPTORS); "+
			"no acceptor has reported yet which list is on its disk")
	case e.platform.Kubectl != nil:
		patch := `patch configmap paxos-config --type merge -p '{"data":{"PAXOS_ACCEPTORS":"` + list + `"}}'`
		e.addRemedy(e.platform.Kubectl(patch),
			"sets the list that is on the acceptors' disks; correct the ConfigMap's source too. No data is lost")
		e.addRemedy(e.platform.Kubectl("rollout restart deployment "+strings.ReplaceAll(human.List(misconfigured), ",",
			"")),
			"then: they were started with another list")
	case e.platform.Local && e.platform.State(misconfigured[0]) == "":
		e.addRemedy(e.platform.Restart(misconfigured),
			"they were started with another list of acceptors; no data is lost")
	default:
		e.addRemedy("",
			fmt.Sprintf("start %s again with --acceptors %s (PAXOS_ACCEPTORS), as on the acceptors' disks; "+
				"no data is lost, so delete nothing", human.List(misconfigured), list))
	}
	for _, x := range e.Acceptors {
		if x.nonMember && x.Health != nil && e.Configuration == nil {
			e.addRemedy("", fmt.Sprintf("%s is not an acceptor of this cluster, and is not needed", x.ID))
		}
	}
}

// listRows prints which nodes were started with which list of acceptors, if the lists differ.
func (e *Explanation) listRows(row func(...any)) {
	if len(e.Lists) == 0 {
		return
	}
	row()
	row("ACCEPTORS", "GIVEN TO")
	for _, l := range e.Lists {
		mark := ""
		if l.Voters {
			mark = " (as on the acceptors' disks)"
		}
		row(l.summary()+mark, human.List(l.Nodes))
	}
}
