package backup

import (
	"cmp"
	"fmt"
	"slices"

	"paxos/client"
	"paxos/client/api"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/cluster/diagnose"
	"paxos/paxos"
)

// recoveryPlan is the plan of paxosctl recover, which makes a new cluster from the nodes that survive the loss of a
// quorum.
type recoveryPlan struct {
	// Cluster is the lost cluster. Configuration is its last configuration, or nil if that is unknown.
	Cluster       paxos.ClusterID      `json:"cluster"`
	Configuration *paxos.Configuration `json:"configuration"`
	// Remaining lists the acceptors that still have an intact disk of the lost cluster.
	Remaining []paxos.NodeID `json:"remaining"`
	// Source is the learner or file with the newest state. Applied is the first slot that this state lacks.
	Source  paxos.NodeID `json:"source"`
	Applied paxos.Slot   `json:"applied"`
	// Last is the last slot of the recovered state. Sources says what each source holds, and Warnings says what the
	// recovered state lacks.
	Last     paxos.Slot `json:"last_slot"`
	Sources  []string   `json:"sources"`
	Warnings []string   `json:"warnings,omitempty"`
	// Acceptors and Learners are the members of the new cluster.
	Acceptors []paxos.NodeID `json:"acceptors"`
	Learners  []paxos.NodeID `json:"learners"`
	// Doubt says why acknowledged writes may be missing. It is empty if no such write can be missing.
	Doubt string `json:"doubt"`
	// Unseen lists the acceptors whose old disks do not answer, if there are enough of them for a quorum. They may only
	// be cut off from the other nodes, and still be running the old cluster.
	Unseen []paxos.NodeID `json:"unseen_quorum,omitempty"`
	// Resumes means that an interrupted recovery created Cluster. The plan completes that cluster instead of replacing
	// it.
	Resumes bool `json:"resumes,omitempty"`

	Nodes map[paxos.NodeID]*survivor `json:"-"` // the nodes that answer
}

// survivor is a node that answers, with its decoded state.
type survivor struct {
	diagnose.NodeStatus
	State api.RoleState
}

// HasUnsaved reports whether a learner has applied slots that may not be on its disk yet.
func (s *survivor) HasUnsaved() bool {
	return s.State.CaughtUp && s.State.Applied-1 > max(s.State.Snapshot, s.State.Interim)
}

const unchangedPrefix = "nothing was changed; "

// planRecovery finds the lost cluster, and chooses the members of the new cluster. seenDisks lists the acceptors' disks
// from which the learners get answers. acceptors and without are the values of --onto and --without.
func planRecovery(nodes []diagnose.NodeStatus, seenDisks []client.SeenDisk,
	acceptors, without []paxos.NodeID) (*recoveryPlan, error) {
	acceptors = resolveMachineNames(nodes, acceptors, paxos.AcceptorRole)
	without = resolveMachineNames(nodes, without, paxos.LearnerRole)
	p := &recoveryPlan{Remaining: []paxos.NodeID{}, Nodes: map[paxos.NodeID]*survivor{}}
	for _, n := range nodes {
		if n.Health == nil || slices.Contains(without, n.ID) {
			continue
		}
		state, err := api.DecodeRoleState(n.Health.State)
		if err == nil && state.Standing != "" {
			err = new(paxos.Standing).UnmarshalText([]byte(state.Standing)) // a later release may add standings
		}
		if err == nil {
			p.Nodes[n.ID] = &survivor{NodeStatus: n, State: state}
		}
	}
	if err := p.findCluster(); err != nil {
		return nil, err
	}
	if err := p.checkRecoveryNeeded(nodes, seenDisks); err != nil {
		return nil, err
	}
	for _, id := range without {
		if !isKnown(nodes, id) {
			return nil, exit.Usagef("--without: there is no known node %s", id)
		}
	}
	if err := p.chooseLearners(nodes, without); err != nil {
		return nil, err
	}
	if err := p.chooseAcceptors(nodes, acceptors); err != nil {
		return nil, err
	}
	p.Unseen, p.Resumes = p.unseenQuorum(), p.isInterrupted()
	return p, nil
}

// unseenQuorum returns the acceptors whose old disks do not answer, if they are enough to elect a leader and choose
// values (c.Lead). An acceptor that answers with a new disk counts too, because it may run on a new host while the old
// host still runs.
func (p *recoveryPlan) unseenQuorum() []paxos.NodeID {
	c := p.Configuration
	isUnseen := func(disk paxos.StoreOf) bool {
		s := p.Nodes[disk.Acceptor]
		return s == nil || s.State.Store != disk.Store && !s.State.Damaged
	}
	if c == nil || c.Count(isUnseen) < c.Lead() {
		return nil
	}
	var ids []paxos.NodeID
	for _, disk := range c.Disks {
		if isUnseen(disk) {
			ids = append(ids, disk.Acceptor)
		}
	}
	return ids
}

// isKnown reports whether id is one of the nodes, or a learner in the configuration of any node.
func isKnown(nodes []diagnose.NodeStatus, id paxos.NodeID) bool {
	return slices.ContainsFunc(nodes, func(n diagnose.NodeStatus) bool {
		return n.ID == id || n.Health != nil && n.Health.Configuration != nil && n.Health.Configuration.ListsLearner(id)
	})
}

// resolveMachineNames replaces each machine's name with the id of its node of this role.
func resolveMachineNames(nodes []diagnose.NodeStatus, names []paxos.NodeID, role paxos.RoleName) (ids []paxos.NodeID) {
	for _, name := range names {
		if id := paxos.NodeOf(string(name), role); !isKnown(nodes, name) && isKnown(nodes, id) {
			name = id
		}
		ids = append(ids, name)
	}
	return ids
}

// WithRole returns the answering nodes of a role, sorted by id.
func (p *recoveryPlan) WithRole(role paxos.RoleName) (list []*survivor) {
	for _, s := range p.Nodes {
		if s.Role == role {
			list = append(list, s)
		}
	}
	slices.SortFunc(list, func(a, b *survivor) int { return cmp.Compare(a.ID, b.ID) })
	return list
}

// findCluster picks the cluster of the learner that has applied the most slots. After an interrupted recovery that is
// the new cluster, because its slots are higher.
func (p *recoveryPlan) findCluster() error {
	learners := p.WithRole(paxos.LearnerRole)
	if len(learners) == 0 {
		return exit.Errorf(exit.Unavailable,
			unchangedPrefix+"start a learner with its data directory, or use paxosctl restore",
			"no learner answers, apart from those in --without")
	}
	source := slices.MaxFunc(learners, func(a, b *survivor) int {
		return cmp.Compare(a.State.Applied, b.State.Applied)
	})
	p.Source, p.Applied, p.Cluster = source.ID, source.State.Applied, source.ClusterID()
	for _, s := range slices.Concat(p.WithRole(paxos.AcceptorRole), learners) {
		if p.Applied == 1 && (s.State.Configuration != nil || p.Cluster.IsZero()) {
			p.Cluster = s.ClusterID() // no learner has applied a slot, so use the cluster on a node's disk
		}
	}
	if p.Cluster.IsZero() {
		return exit.Errorf(exit.NotFound,
			unchangedPrefix+"create a cluster with paxosctl init, or from a backup with paxosctl restore",
			"no acceptor or learner belongs to a cluster")
	}
	for _, s := range p.Nodes {
		if s.ClusterID() == p.Cluster {
			p.Configuration = diagnose.Newer(diagnose.Newer(p.Configuration, s.Health.Configuration),
				s.State.Configuration)
		}
	}
	for _, s := range slices.Concat(p.WithRole(paxos.AcceptorRole), learners) {
		nodeCluster, hasData := s.ClusterID(), s.State.Applied > 1 || s.State.HasStanding(paxos.Member)
		switch {
		case nodeCluster == p.Cluster && s.State.HasStanding(paxos.Member, paxos.Left):
			p.Remaining = append(p.Remaining, s.ID)
		case nodeCluster != p.Cluster && hasData && (p.Configuration == nil || !p.Configuration.Replaces(nodeCluster)):
			return exit.Errorf(exit.Conflict,
				unchangedPrefix+"stop the nodes of the wrong cluster, or name them in --without",
				"%s belongs to cluster %s, and %s to cluster %s", s.ID, nodeCluster, p.Source, p.Cluster)
		}
	}
	return nil
}

// checkRecoveryNeeded returns an error if the cluster needs no recovery: enough acceptors answer some node to elect a
// leader, and a learner can follow that leader. A disk counts if a learner hears it, if it answers paxosctl itself, or
// if a proposer hears it and no change of members is under way. It does not count if any node takes it for a clone. A
// configuration that has not begun (Since is 0) also needs a quorum of the previous one.
func (p *recoveryPlan) checkRecoveryNeeded(nodes []diagnose.NodeStatus, seenDisks []client.SeenDisk) error {
	c := p.Configuration
	if c == nil || p.learnersAreStuck() {
		return nil
	}
	canVote := func(disk paxos.StoreOf) bool {
		answers := slices.ContainsFunc(seenDisks, func(d client.SeenDisk) bool {
			return d.StoreOf == disk && d.Standing == paxos.Member
		})
		for _, s := range p.Nodes {
			if s.ClusterID() != p.Cluster {
				continue
			}
			if slices.ContainsFunc(s.State.Clones, func(c paxos.Clone) bool { return c.Node == disk.Acceptor }) {
				return false
			}
			own := s.ID == disk.Acceptor && s.State.Store == disk.Store
			answers = answers || own && s.State.HasStanding(paxos.Member, paxos.Waiting) ||
				c.Complete() && slices.ContainsFunc(s.State.Acceptors, func(seen client.Seen) bool {
					return seen.Node == disk.Acceptor && seen.Answering
				})
		}
		return answers
	}
	if n := c.Count(canVote); n >= c.Lead() && (c.Since != 0 || c.Before.Count(canVote) >= c.Before.Lead()) {
		hint := cmp.Or(diagnose.LeftOverRemedy(c, nodes),
			"lost disks are replaced automatically; paxosctl explain says what is missing")
		return exit.Errorf(exit.Conflict, unchangedPrefix+hint,
			"the cluster needs no recovery: %d of its %d disks answer, and %d are enough", n, len(c.Disks), c.Lead())
	}
	return nil
}

// learnersAreStuck reports whether no learner can make progress, however many acceptors vote. A learner is stuck if it
// waits for a lost value, or has no readable state from which the remaining log continues.
func (p *recoveryPlan) learnersAreStuck() bool {
	floor := paxos.Slot(0)
	for _, id := range p.Remaining {
		floor = max(floor, p.Nodes[id].State.Floor)
	}
	learners := p.WithRole(paxos.LearnerRole)
	return !slices.ContainsFunc(learners, func(s *survivor) bool {
		return !s.State.LacksValue && s.State.Applied >= floor
	})
}

// chooseLearners picks the configured learners, and sets Doubt if they may lack an acknowledged write. That is so if
// one is left out by --without, or has not caught up since it restarted.
func (p *recoveryPlan) chooseLearners(nodes []diagnose.NodeStatus, without []paxos.NodeID) error {
	listed := idsOfRole(nodes, paxos.LearnerRole)
	if p.Configuration != nil {
		listed = p.Configuration.ListedLearners()
	}
	var restarted, absent []paxos.NodeID
	for _, id := range paxos.Union(listed, []paxos.NodeID{p.Source}) {
		switch s := p.Nodes[id]; {
		case slices.Contains(without, id):
			absent = append(absent, id)
			continue
		case s == nil:
			return exit.Errorf(exit.Unavailable,
				unchangedPrefix+"start it, or accept losing the writes that only it has: --without "+string(id),
				"%s does not answer, and may have applied more than the others", id)
		case !s.State.CaughtUp:
			restarted = append(restarted, id)
		}
		p.Learners = append(p.Learners, id)
	}
	switch {
	case len(absent) > 0:
		p.Doubt = fmt.Sprintf("%s may have applied more", human.List(absent))
	case len(restarted) > 0:
		p.Doubt = fmt.Sprintf("%s %s started after the loss, and may have lost writes in the restart",
			human.List(restarted), human.Plural(len(restarted), "was", "were"))
	}
	return nil
}

func (p *recoveryPlan) chooseAcceptors(nodes []diagnose.NodeStatus, named []paxos.NodeID) error {
	switch p.Acceptors = diagnose.Sorted(paxos.Union(named)); {
	case len(named) > 0:
	case p.Configuration != nil:
		p.Acceptors = p.Configuration.Acceptors()
	default:
		p.Acceptors = idsOfRole(nodes, paxos.AcceptorRole)
	}
	const ontoHint = ", or name the new acceptors: --onto ID,ID,ID"
	if len(p.Acceptors) == 0 || len(p.Acceptors) > paxos.MaxMembers {
		return exit.Errorf(exit.Unavailable, unchangedPrefix+"start some acceptors"+ontoHint,
			"a cluster needs 1 to %d acceptors, not %d", paxos.MaxMembers, len(p.Acceptors))
	}
	for _, id := range p.Acceptors {
		switch s := p.Nodes[id]; {
		case s == nil:
			return exit.Errorf(exit.Unavailable,
				unchangedPrefix+"start it; if its data directory is lost, give it a new one"+ontoHint,
				"%s does not answer", id)
		case s.Role != paxos.AcceptorRole:
			return exit.Usagef("--onto: %s is a %s", id, s.Role)
		case s.State.HasStanding(paxos.Mute) && !s.State.Damaged:
			return exit.Errorf(exit.Conflict,
				unchangedPrefix+"start it with a new data directory, and keep the old one"+ontoHint,
				"the disk of %s is intact but belongs elsewhere, so it is left untouched: %s", id, s.Health.Why)
		}
	}
	return nil
}

func idsOfRole(nodes []diagnose.NodeStatus, role paxos.RoleName) (ids []paxos.NodeID) {
	for _, n := range nodes {
		if n.Role == role && n.Gossip != "left" {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// Missing describes the writes that the recovered state may lack. It is complete up to the given revision, which is 0
// if it is not known.
func (p *recoveryPlan) Missing(revision paxos.Number) string {
	if p.Resumes {
		return "what the plan of the interrupted run has named"
	}
	if p.Doubt == "" {
		return "no write that a client service acknowledged: every learner has run since before the loss. A value " +
			"that only a proposer confirmed, at /propose, may be missing"
	}
	last := "THAT STATE"
	if revision != 0 {
		last = fmt.Sprint("REVISION ", revision)
	}
	return fmt.Sprintf("ALL THAT WAS WRITTEN AFTER %s, acknowledged or not: %s", last, p.Doubt)
}
