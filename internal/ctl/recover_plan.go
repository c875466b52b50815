package ctl

import (
	"cmp"
	"fmt"
	"slices"

	"paxos/client"
	"paxos/paxos"
)

// recoveryPlan is what paxosctl recover would do.
type recoveryPlan struct {
	// Cluster is the one that is lost, and Configuration its last, nil if nobody knows it.
	Cluster       paxos.ClusterID      `json:"cluster"`
	Configuration *paxos.Configuration `json:"configuration"`
	// Remaining are the acceptors that still have a whole disk of it.
	Remaining []paxos.NodeID `json:"remaining"`
	// Source is the learner that has applied most, and Applied the first slot that it has not.
	Source  paxos.NodeID `json:"source"`
	Applied paxos.Slot   `json:"applied"`
	// Acceptors and Learners are those of the new cluster.
	Acceptors []paxos.NodeID `json:"acceptors"`
	Learners  []paxos.NodeID `json:"learners"`
	// Doubt says why acknowledged writes may be missing, "" if none can be.
	Doubt string `json:"doubt"`

	nodes map[paxos.NodeID]*survivor // all that answer
}

// survivor is a node that answers, with what its state says.
type survivor struct {
	nodeStatus
	state struct {
		Standing      paxos.Standing       `json:"standing"`
		Store         paxos.StoreID        `json:"store"`
		Applied       paxos.Slot           `json:"applied_watermark"`
		CaughtUp      bool                 `json:"caught_up"`
		Configuration *paxos.Configuration `json:"configuration"`
		Seen          []client.Seen        `json:"acceptors"`
		Clones        []paxos.Clone        `json:"clones"`
	}
}

const notRecovered = "nothing was changed; "

// planRecovery finds the cluster that is lost, and who makes the new one. heard are the disks that answer learners.
func planRecovery(nodes []nodeStatus, heard []client.SeenDisk, acceptors, without []paxos.NodeID) (*recoveryPlan,
	error) {
	p := &recoveryPlan{Remaining: []paxos.NodeID{}, nodes: map[paxos.NodeID]*survivor{}}
	for _, n := range nodes {
		s := &survivor{nodeStatus: n}
		if n.Health != nil && stateOf(n.Health.State, &s.state) == nil && !slices.Contains(without, n.ID) {
			p.nodes[n.ID] = s
		}
	}
	for _, id := range without {
		known := func(n nodeStatus) bool {
			return n.ID == id || n.Health != nil && n.Health.Configuration != nil &&
				n.Health.Configuration.ListsLearner(id)
		}
		if !slices.ContainsFunc(nodes, known) {
			return nil, usage("--without: nobody knows a node %s", id)
		}
	}
	if err := p.findCluster(); err != nil {
		return nil, err
	}
	if err := p.refuseWorking(heard); err != nil {
		return nil, err
	}
	if err := p.chooseLearners(nodes, without); err != nil {
		return nil, err
	}
	return p, p.chooseAcceptors(nodes, acceptors)
}

// of lists the nodes of a role that answer, by id.
func (p *recoveryPlan) of(role paxos.RoleName) (list []*survivor) {
	for _, s := range p.nodes {
		if s.Role == role {
			list = append(list, s)
		}
	}
	slices.SortFunc(list, func(a, b *survivor) int { return cmp.Compare(a.ID, b.ID) })
	return list
}

// findCluster takes the cluster of the learner that has applied most. After a recovery that ended early that is the new
// one, whose slots are higher.
func (p *recoveryPlan) findCluster() error {
	learners := p.of(paxos.LearnerRole)
	if len(learners) == 0 {
		return failed(ExitUnavailable, notRecovered+"start one with its directory; else only paxosctl restore is left",
			"no learner answers that is not given up")
	}
	source := slices.MaxFunc(learners, func(a, b *survivor) int {
		return cmp.Compare(a.state.Applied, b.state.Applied)
	})
	p.Source, p.Applied, p.Cluster = source.ID, source.state.Applied, source.belongsTo()
	for _, s := range slices.Concat(p.of(paxos.AcceptorRole), learners) {
		if p.Applied == 1 && (s.state.Configuration != nil || p.Cluster.IsZero()) {
			p.Cluster = s.belongsTo() // only disks know of it
		}
	}
	if p.Cluster.IsZero() {
		return failed(ExitNotFound, notRecovered+"paxosctl init makes a cluster, and paxosctl restore one of a backup",
			"no acceptor or learner belongs to a cluster")
	}
	for _, s := range p.nodes {
		if s.belongsTo() == p.Cluster {
			p.Configuration = newer(newer(p.Configuration, s.Health.Configuration), s.state.Configuration)
		}
	}
	for _, s := range slices.Concat(p.of(paxos.AcceptorRole), learners) {
		own, holds := s.belongsTo(), s.state.Applied > 1 || s.state.Standing == paxos.Member
		switch {
		case own == p.Cluster && (s.state.Standing == paxos.Member || s.state.Standing == paxos.Left):
			p.Remaining = append(p.Remaining, s.ID)
		case own != p.Cluster && holds && (p.Configuration == nil || !p.Configuration.Replaces(own)):
			return failed(ExitConflict, notRecovered+"stop the nodes that are not meant, or name them in --without",
				"%s belongs to cluster %s, and %s to cluster %s", s.ID, own, p.Source, p.Cluster)
		}
	}
	return nil
}

// refuseWorking refuses while enough disks answer anybody to elect a leader.
func (p *recoveryPlan) refuseWorking(heard []client.SeenDisk) error {
	c := p.Configuration
	if c == nil {
		return nil
	}
	votes := func(disk paxos.StoreOf) bool {
		answers := slices.ContainsFunc(heard, func(d client.SeenDisk) bool {
			return d.StoreOf == disk && d.Standing == paxos.Member
		})
		for _, s := range p.nodes {
			if s.belongsTo() != p.Cluster {
				continue
			}
			if slices.ContainsFunc(s.state.Clones, func(c paxos.Clone) bool { return c.Node == disk.Acceptor }) {
				return false
			}
			own := s.ID == disk.Acceptor && s.state.Store == disk.Store
			answers = answers || own && (s.state.Standing == paxos.Member || s.state.Standing == paxos.Waiting) ||
				c.Complete() && slices.ContainsFunc(s.state.Seen, func(seen client.Seen) bool {
					return seen.Node == disk.Acceptor && seen.Answering
				})
		}
		return answers
	}
	if n := c.Count(votes); n >= c.Lead() && (c.Since != 0 || c.Before.Count(votes) >= c.Before.Lead()) {
		hint := "lost disks are replaced by themselves; paxosctl explain says what is missing"
		for _, id := range c.Acceptors() {
			if s := p.nodes[id]; s != nil && c.Replaces(s.belongsTo()) { // a recovery ended before its last step
				hint = fmt.Sprintf("%s still has a disk of the lost cluster: start it with a new data directory", id)
			}
		}
		return failed(ExitConflict, notRecovered+hint,
			"the cluster needs no recovery: %d of its %d disks answer, and %d are enough", n, len(c.Disks), c.Lead())
	}
	return nil
}

// chooseLearners takes all of the configuration that answer, and says whether they can lack an acknowledged write.
func (p *recoveryPlan) chooseLearners(nodes []nodeStatus, without []paxos.NodeID) error {
	listed := idsOfRole(nodes, paxos.LearnerRole)
	if p.Configuration != nil {
		listed = p.Configuration.ListedLearners()
	}
	var restarted, absent []paxos.NodeID
	for _, id := range paxos.Union(listed, []paxos.NodeID{p.Source}) {
		switch s := p.nodes[id]; {
		case slices.Contains(without, id):
			absent = append(absent, id)
			continue
		case s == nil:
			return failed(ExitUnavailable, notRecovered+"start it, or give up what only it has: --without "+string(id),
				"%s does not answer, and may have applied more than the others", id)
		case !s.state.CaughtUp:
			restarted = append(restarted, id)
		}
		p.Learners = append(p.Learners, id)
	}
	switch {
	case len(absent) > 0:
		p.Doubt = fmt.Sprintf("%s may have applied more", joined(absent))
	case len(restarted) > 0:
		p.Doubt = fmt.Sprintf("%s %s started after the loss, and may have known more before", joined(restarted),
			oneOrMany(restarted, "was", "were"))
	}
	return nil
}

// chooseAcceptors takes those that are named, or those of the configuration.
func (p *recoveryPlan) chooseAcceptors(nodes []nodeStatus, named []paxos.NodeID) error {
	switch p.Acceptors = sorted(paxos.Union(named)); {
	case len(named) > 0:
	case p.Configuration != nil:
		p.Acceptors = p.Configuration.Acceptors()
	default:
		p.Acceptors = idsOfRole(nodes, paxos.AcceptorRole)
	}
	const others = ", or name those that are to vote: --onto ID,ID,ID"
	if len(p.Acceptors) == 0 || len(p.Acceptors) > paxos.MaxMembers {
		return failed(ExitUnavailable, notRecovered+"start some"+others, "%d acceptors cannot make a cluster",
			len(p.Acceptors))
	}
	for _, id := range p.Acceptors {
		switch s := p.nodes[id]; {
		case s == nil:
			return failed(ExitUnavailable, notRecovered+"start it, with a new data directory if its own is lost"+others,
				"%s does not answer", id)
		case s.Role != paxos.AcceptorRole:
			return usage("--onto: %s is a %s", id, s.Role)
		case s.state.Standing == paxos.Mute && s.field("damaged") == "":
			return failed(ExitConflict, notRecovered+"start it with a new data directory, and keep this one"+others,
				"the disk of %s is whole and not its own, so it is not put aside: %s", id, s.Health.Why)
		}
	}
	return nil
}

func idsOfRole(nodes []nodeStatus, role paxos.RoleName) (ids []paxos.NodeID) {
	for _, n := range nodes {
		if n.Role == role && n.Gossip != "left" {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// missing says what a state that ends with this slot may lack.
func (p *recoveryPlan) missing(last string) string {
	if p.Doubt == "" {
		return "no write that a client service acknowledged: every learner has run since before the loss. A value " +
			"that only a proposer confirmed, at /propose, may be missing"
	}
	return fmt.Sprintf("ALL THAT WAS WRITTEN AFTER %s, acknowledged or not: %s", last, p.Doubt)
}
