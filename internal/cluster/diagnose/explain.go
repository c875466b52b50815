package diagnose

import (
	"cmp"
	"fmt"
	"slices"

	"paxos/client/api"
	"paxos/internal/base/human"
	"paxos/paxos"
)

// Explanation says why the cluster can or cannot write and read.
type Explanation struct {
	Writes    verdict       `json:"writes"`
	Reads     verdict       `json:"reads"`
	Access    accessVerdict `json:"access"`
	Leader    paxos.NodeID  `json:"leader"`
	Quorum    quorum        `json:"quorum"`
	Acceptors []Node        `json:"acceptors"`
	Proposers []Node        `json:"proposers"`
	Learners  []Node        `json:"learners"`
	Clients   []Node        `json:"clients"`
	Remedies  []Remedy      `json:"restore"`
	// Configuration is the newest configuration that a node knows to be in the log, or nil.
	Configuration *paxos.Configuration `json:"configuration,omitempty"`
	// Lists is set only if nodes were started with different lists of acceptors.
	Lists []acceptorList `json:"acceptor_lists,omitempty"`
	// Strangers lists the processes of other clusters that nodes have recently seen in gossip.
	Strangers []stranger `json:"strangers,omitempty"`
	// Usage is set by the caller of Explain; see NeedsUsage.
	Usage Usage `json:"usage,omitzero"`

	platform Platform
	// formation is set if the cluster is not initialised, or has lost its disks.
	formation        formation
	accessRemedy     string         // what must change before these nodes may form a cluster, or ""
	clusterAcceptors []paxos.NodeID // the cluster's acceptors, or nil if no node reports them reliably

	// service sums up what the client services report about their own writes.
	service           Service
	partlyUnreachable bool // a client service reaches a leader, but some running node does not answer the caller

	cuts     cuts      // the injected cuts that the nodes report
	cutSides []cutSide // the smaller side of each of them

	lacksRoom         bool   // the quorum needs an acceptor whose disk is full
	stateLimitProblem string // why a learner's state exceeds its size limit, or ""
}

// verdict says whether writes, or reads, are possible, with a sentence that explains why.
type verdict struct {
	Possible bool   `json:"possible"`
	Sentence string `json:"sentence"`
}

// quorum compares the voting acceptors with the number needed.
type quorum struct {
	Configured []paxos.NodeID `json:"configured"`
	// Guessed is set if no proposer listed the acceptors. Configured and Needed are then lower bounds.
	Guessed bool `json:"guessed"`
	Needed  int  `json:"needed"`
	// Voting counts the acceptors that claim to vote, and are not cut off. The leader may see fewer.
	Voting int `json:"voting"`
	// Tolerated is how many more acceptors may fail before writes, reads or elections stop. It is 0 if that is unknown.
	Tolerated int `json:"tolerated"`
}

// Node is a node's own report, with the platform's and the proposers' views of it.
type Node struct {
	NodeStatus
	// State is the state of the node's process according to the Platform, or "".
	State string `json:"state,omitempty"`
	// Why is the reason that the node is unusable, or "".
	Why string `json:"why,omitempty"`
	// SeenBy holds each proposer's view of an acceptor.
	SeenBy map[paxos.NodeID]api.Seen `json:"seen_by,omitempty"`
	// Cloned is the evidence that an acceptor's disk was rolled back or copied, or "".
	Cloned string `json:"cloned,omitempty"`

	roleState api.RoleState
	disk      *api.Disk // nil if the node does not report its disk
	diskLost  bool      // an acceptor's disk is not the one that became a member
	diskFull  bool      // an acceptor's disk is full
	stopped   bool      // a learner that has stopped, while its machine runs
	wrongList bool      // the node was started with a list of acceptors that is not the cluster's
	nonMember bool      // an acceptor or a learner that is not a member
}

// Remedy is one step towards restoring service. Command is "" if the step is only advice.
type Remedy struct {
	Command string `json:"command,omitempty"`
	Why     string `json:"why"`
}

// FirstCommand returns the command of the most urgent remedy that has one, or "".
func (e Explanation) FirstCommand() string {
	for _, r := range e.Remedies {
		if r.Command != "" {
			return r.Command
		}
	}
	return ""
}

// Explain judges from st whether the cluster can write and read, and lists remedies.
func Explain(st Status, platform Platform) Explanation {
	e := Explanation{platform: platform, Leader: st.Leader, Remedies: []Remedy{}, stateLimitProblem: st.FullState(),
		lacksRoom: st.LacksRoom()}
	e.service = st.Service(platform.Endpoints)
	e.partlyUnreachable = e.service.Leader != "" && st.HasUnexplainedSilence(platform.State)
	e.Strangers, e.Access = findStrangers(st), findAccess(st.Nodes)
	e.cuts = findCuts(st.Nodes)
	e.cutSides = e.cuts.sides(st.Nodes)
	e.accessRemedy = newClusterAccessRemedy(st.Nodes)
	byRole := map[paxos.RoleName]*[]Node{paxos.AcceptorRole: &e.Acceptors, paxos.ProposerRole: &e.Proposers,
		paxos.LearnerRole: &e.Learners, paxos.ClientRole: &e.Clients}
	for _, list := range byRole {
		*list = []Node{}
	}
	for _, n := range st.Nodes {
		x := Node{NodeStatus: n, stopped: st.stopReason(n.ID) != ""}
		if platform.State != nil {
			x.State = platform.State(n.ID)
		}
		if n.Health != nil {
			// Another kind of server may answer at this address.
			role, err := api.DecodeRoleState(n.Health.State)
			if x.roleState, x.disk, x.Why = role, n.Health.Disk, n.Health.Why; err != nil {
				x.Why = err.Error()
			}
		} else if x.Why = n.Problem; x.State != "" && !x.stopped {
			x.Why = x.State
		}
		if list := byRole[n.Role]; list != nil {
			*list = append(*list, x)
		}
	}
	if !e.findConfiguration() {
		e.compareLists()
	}
	e.collectViews()
	e.markClones()
	e.countQuorum()
	e.markDisks()
	e.markCuts()
	e.countFullAsFailed()
	e.checkFormation()
	if e.partlyUnreachable {
		e.Leader = cmp.Or(e.Leader, e.service.Leader)
	}
	e.Writes, e.Reads = e.judgeWrites(), e.judgeReads()
	e.suggestRemedies()
	return e
}

// collectViews attaches the proposers' views to each acceptor, and adds configured acceptors that were not found. It
// also sets Quorum.Configured.
func (e *Explanation) collectViews() {
	for _, proposer := range e.Proposers {
		for _, seen := range proposer.roleState.Acceptors {
			at := slices.IndexFunc(e.Acceptors, func(x Node) bool { return x.ID == seen.Node })
			if at < 0 && e.clusterAcceptors != nil && !slices.Contains(e.clusterAcceptors, seen.Node) {
				continue // only a proposer with a wrong list of acceptors names it
			}
			if !slices.Contains(e.Quorum.Configured, seen.Node) {
				e.Quorum.Configured = append(e.Quorum.Configured, seen.Node)
			}
			if at < 0 {
				at = len(e.Acceptors)
				const nowhere = "nobody knows where it is"
				e.Acceptors = append(e.Acceptors, Node{Why: nowhere,
					NodeStatus: NodeStatus{Target: Target{ID: seen.Node, Role: paxos.AcceptorRole}, Problem: nowhere}})
			}
			x := &e.Acceptors[at]
			if x.SeenBy == nil {
				x.SeenBy = map[paxos.NodeID]api.Seen{}
			}
			x.SeenBy[proposer.ID] = seen
		}
	}
	if e.clusterAcceptors != nil {
		e.Quorum.Configured = e.clusterAcceptors
	}
	if e.Quorum.Configured != nil {
		return
	}
	// No proposer lists the acceptors, so use the known ones. For a local cluster that is exact.
	e.Quorum.Configured, e.Quorum.Guessed = []paxos.NodeID{}, !e.platform.Local
	for _, x := range e.Acceptors {
		e.Quorum.Configured = append(e.Quorum.Configured, x.ID)
	}
}

// markClones marks acceptors that a proposer or learner rejects as clones. A clone does not know that it is one.
func (e *Explanation) markClones() {
	for i := range e.Acceptors {
		x := &e.Acceptors[i]
		for _, proposer := range e.Proposers {
			x.Cloned = cmp.Or(x.Cloned, x.SeenBy[proposer.ID].Cloned)
		}
		for _, learner := range e.Learners {
			for _, c := range learner.roleState.Clones {
				if c.Node == x.ID {
					x.Cloned = cmp.Or(x.Cloned, c.Why)
				}
			}
		}
		if x.Cloned != "" && x.Health != nil {
			x.Why = "its disk was rolled back or copied"
		}
	}
}

// votes reports whether an acceptor claims to vote and is not a clone.
func (x Node) votes() bool { return x.ready() && x.Cloned == "" }

func (x Node) ready() bool { return x.Health != nil && x.Health.Fit() && !x.isIsolated() }

// markDisks marks lost and full disks. A member's disk is lost if the acceptor now runs on a disk that is blank,
// forming or waiting to join. If an acceptor does not report how full its disk is, markDisks uses the leader's view:
// the views of other proposers may be out of date.
func (e *Explanation) markDisks() {
	leader := e.leader()
	for i := range e.Acceptors {
		x := &e.Acceptors[i]
		blank := x.Health != nil && x.Health.Status == "mute" &&
			(x.roleState.Standing == "blank" || x.roleState.Standing == "forming")
		x.diskLost = !x.nonMember &&
			(blank || x.roleState.Standing == "waiting" && slices.Contains(e.Quorum.Configured, x.ID))
		if leader != nil {
			seen := x.SeenBy[leader.ID]
			x.diskFull = seen.Full && seen.Answering
		}
		if x.disk != nil {
			x.diskFull = x.disk.Full
		}
		if x.diskFull && x.disk != nil && x.Why == "" {
			x.Why = describeDisk(x.disk)
		}
	}
}

// countQuorum sets Quorum.Needed, Voting and Tolerated. A leader needs a write quorum. Without a leader, a proposer
// needs enough acceptors for both phases.
func (e *Explanation) countQuorum() {
	e.Quorum.Needed = len(e.Quorum.Configured)/2 + 1
	for _, proposer := range e.Proposers {
		if proposer.roleState.Needed > 0 && e.clusterAcceptors == nil {
			e.Quorum.Needed = proposer.roleState.Needed
		}
	}
	if e.Configuration != nil {
		if e.Quorum.Needed = e.activeConfiguration().Lead(); e.leader() != nil {
			e.Quorum.Needed = int(e.activeConfiguration().Write)
		}
	}
	e.Quorum.Voting = e.countVoting()
	answering := e.Quorum.Voting
	if l := e.leader(); l != nil {
		answering = l.countAnswering()
	}
	if !e.Quorum.Guessed {
		e.Quorum.Tolerated = max(0, answering-max(e.Quorum.Needed, e.readQuorum()))
	}
}

// countAnswering returns how many voting acceptors answer a proposer. Only a leader's own count is current.
func (x Node) countAnswering() int {
	if x.roleState.Leading {
		return x.roleState.Answering
	}
	n := 0
	for _, seen := range x.roleState.Acceptors {
		if seen.Answering {
			n++
		}
	}
	return n
}

func (e *Explanation) leader() *Node {
	for i, x := range e.Proposers {
		if x.ID == e.Leader && x.Health != nil && x.roleState.Leading {
			return &e.Proposers[i]
		}
	}
	return nil
}

func describeDisk(d *api.Disk) string {
	return cmp.Or(d.Why, fmt.Sprintf("%s of %s are free at %s", human.Bytes(d.Free), human.Bytes(d.Size), d.Path))
}
