package diagnose

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"paxos/client/api"
	"paxos/internal/base/human"
	"paxos/internal/cluster/membership"
	"paxos/paxos"
)

// A change of members has three stages. The new configuration is written to the log (At is that slot, and 0 before). It
// begins when its first value is applied (Since is that slot, and 0 before). It is complete when learners have saved a
// snapshot that includes that value. Until then, Before is the previous configuration.

// findConfiguration finds the newest configuration in the log, and marks the nodes that it does not list. It reports
// whether there is such a configuration. If so, the nodes' initial lists of acceptors do not matter.
func (e *Explanation) findConfiguration() bool {
	for _, x := range slices.Concat(e.Proposers, e.Acceptors, e.Learners, e.Clients) {
		// A mute acceptor may know the configuration of another cluster.
		if h := x.Health; h != nil && h.Status != "mute" && h.Configuration != nil && h.Configuration.At > 0 {
			e.Configuration = Newer(e.Configuration, x.Health.Configuration)
		}
	}
	c := e.Configuration
	if c == nil {
		return false
	}
	e.clusterAcceptors = e.activeConfiguration().Acceptors()
	for i, x := range e.Acceptors {
		e.Acceptors[i].nonMember = !c.ListsAcceptor(x.ID)
	}
	for i, x := range e.Learners {
		e.Learners[i].nonMember = !c.ListsLearner(x.ID)
	}
	isRemoved := func(x Node) bool { return x.nonMember && x.Health == nil }
	e.Acceptors, e.Learners = slices.DeleteFunc(e.Acceptors, isRemoved), slices.DeleteFunc(e.Learners, isRemoved)
	return true
}

// activeConfiguration returns the newest configuration, or the previous one if the newest has not begun.
func (e *Explanation) activeConfiguration() *paxos.Configuration {
	if c := e.Configuration; c.Since == 0 {
		return c.Before
	}
	return e.Configuration
}

// readQuorum returns the size of the quorum of phase 1 in the active configuration.
func (e *Explanation) readQuorum() int {
	if e.Configuration == nil {
		return e.Quorum.Needed
	}
	return int(e.activeConfiguration().Read)
}

// lostDiskRemedy returns the remedy for an acceptor that runs with a blank disk in place of its own.
func (e *Explanation) lostDiskRemedy(x Node) Remedy {
	disk := "its own disk"
	if e.platform.Kubectl != nil {
		disk = "the volume that its PersistentVolumeClaim had"
	}
	lost := fmt.Sprintf("%s has lost its disk, and may have forgotten promises and votes", x.ID)
	switch {
	case e.Configuration != nil && e.Quorum.Voting >= e.activeConfiguration().Lead():
		return Remedy{"paxosctl member replace " + string(x.ID),
			lost + ". This command admits its new disk now, instead of after --heal-after"}
	case e.Configuration == nil && e.Quorum.Voting >= e.Quorum.Needed:
		return Remedy{"", lost + ". Its new disk is admitted automatically" + e.quorumWithout()}
	}
	return Remedy{"", fmt.Sprintf("%s. Put back %s, not an older copy of it%s",
		lost, disk, e.quorumWithout())}
}

// suggestRecovery suggests paxosctl recover if the disks that may be intact are too few to elect a leader, if no
// learner can apply further slots, or if a recovery was begun and has not ended. A disk may be intact if its acceptor
// votes, does not answer, or was only started with the wrong list of acceptors.
func (e *Explanation) suggestRecovery() {
	needed, intactDisks := e.Quorum.Needed, 0
	if e.Configuration != nil {
		needed = e.activeConfiguration().Lead()
	}
	for _, x := range e.Acceptors {
		if slices.Contains(e.Quorum.Configured, x.ID) && (x.Health == nil || x.votes() || x.wrongList) {
			intactDisks++
		}
	}
	awaitsRecovery := func(x Node) bool {
		recoveryEnded := isLeftOver(e.Configuration, x.NodeStatus) && intactDisks >= needed
		return x.Health != nil && x.Health.Status == "left" && !recoveryEnded
	}
	switch {
	case slices.ContainsFunc(e.Learners, awaitsRecovery):
		e.addRemedy("paxosctl recover", "a recovery was begun, and has not ended")
	case intactDisks < needed && !e.Quorum.Guessed && (e.formation.disksLost || e.formation.sentence == ""):
		e.suggestRecoverySteps("if the disks are gone for good")
	case len(e.Learners) > 0 && !slices.ContainsFunc(e.Learners, canProgress):
		e.suggestRecoverySteps("no learner can go on by itself")
	default:
		e.suggestRejoining()
	}
}

// canProgress reports whether a learner can apply more slots, or may do so once it runs. If roleState.Behind is not 0,
// the learner lacks slots that the acceptors have truncated, and progresses only if it is fetching a snapshot.
func canProgress(x Node) bool {
	return !x.nonMember && (x.Health == nil || x.roleState.Fetched > 0 || x.roleState.Behind == 0)
}

// suggestRecoverySteps adds the steps of docs/operate/recovery.md. condition says when to follow them.
func (e *Explanation) suggestRecoverySteps(condition string) {
	e.addRemedy("", condition+", follow the steps of docs/operate/recovery.md:")
	e.addRemedy("", "1. save what the running learners have: paxosctl backup --stale FILE")
	e.addRemedy("", "2. delete nothing: keep every data directory and every backup")
	e.addRemedy("", "3. start the nodes that are down, on new directories if theirs are lost; do not run paxosctl init")
	e.addRemedy("", "4. ask paxosctl explain again; if the cluster still does not serve:")
	e.addRemedy("paxosctl recover",
		"5. add all backups and old directories as arguments; it only prints a plan, and the "+
			"next command")
}

// suggestForLostValues advises on values that a learner has lost, and that no other learner has sent to it.
func (e *Explanation) suggestForLostValues(x Node) {
	var d api.Disk
	if x.disk != nil {
		d = *x.disk
	}
	keys, first := "its log names them", "KEY"
	if len(d.LostKeys) > 0 {
		keys = strings.Join(d.LostKeys, ", ")
		if key, err := strconv.Unquote(d.LostKeys[0]); err == nil {
			first = human.Quote(key)
		}
	}
	restore := "paxosctl restore --exact --prefix " + first + " SOURCE..."
	if x.roleState.LacksValue {
		waitsToo := func(y Node) bool { return y.roleState.LacksValue && y.roleState.Applied == x.roleState.Applied }
		if e.Learners[slices.IndexFunc(e.Learners, waitsToo)].ID != x.ID {
			return // an earlier learner got the same advice
		}
		e.addRemedy("", fmt.Sprintf("start all learners: %s cannot apply slot %d without a value that is damaged there",
			x.ID, x.roleState.Applied))
		e.addRemedy("", "if no learner has the value, name backups, archives or data directories in "+restore)
		e.addRemedy("", "if no source has it either, paxosctl recover --skip-lost-values gives the key up: see "+
			"docs/operate/recovery.md")
	} else if d.LostValues > 0 {
		e.addRemedy("",
			fmt.Sprintf("%s has lost the values of %s: %s. Start all learners. If none has a copy, use %s for "+
				"each key. Or write or delete it without asking for its previous value; then run paxosctl compact, or "+
				"backups fail", x.ID, human.Count(d.LostValues, "key"), keys, restore))
	}
}

// DescribeConfiguration describes c in one line, including how far its change of members has progressed.
func DescribeConfiguration(c *paxos.Configuration) string {
	text := fmt.Sprintf("configuration %d: %s", c.Number, membership.Describe(&c.Set))
	switch {
	case c.At == 0:
		return text + "; it cannot change before it is in the log (paxosctl version)"
	case c.Since == 0:
		return text + "; it has not begun: a leader needs a quorum of the old acceptors and of the new"
	case !c.Complete():
		return text + "; it is not complete: the learners have not saved the state yet"
	}
	return text
}
