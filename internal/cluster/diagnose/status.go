package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"paxos/client/api"
	"paxos/internal/base/human"
	"paxos/paxos"
)

// NodeStatus is a node and its reported health.
type NodeStatus struct {
	Target
	// Health is nil for a node that does not answer; Problem says why.
	Health  *api.Health `json:"health"`
	Problem string      `json:"problem,omitempty"`

	Err error `json:"-"` // the error behind Problem
}

// Status holds the health of all nodes, and the leader found in it.
type Status struct {
	Leader paxos.NodeID `json:"leader"`
	Nodes  []NodeStatus `json:"nodes"`
}

// Examine calls ask for all nodes concurrently, and finds the leader in the answers.
func Examine(nodes []Target, ask func(Target) NodeStatus) Status {
	st := Status{Nodes: make([]NodeStatus, len(nodes))}
	var requests sync.WaitGroup
	for i, t := range nodes {
		requests.Go(func() { st.Nodes[i] = ask(t) })
	}
	requests.Wait()
	for i, n := range st.Nodes {
		if why := st.stopReason(n.ID); why != "" && n.Health == nil {
			st.Nodes[i].Problem = why
		} else if st.isOpeningDisk(n) {
			st.Nodes[i].Problem += openingDiskSuffix
		}
	}
	st.FindLeader()
	return st
}

// staleAfter is the age at which a node's answer may predate an election.
const staleAfter = 250 * time.Millisecond

// ExamineCurrent returns the status at the end of the wait for silent nodes. The other nodes may elect a leader during
// that wait, so it calls examine again for them. examine must keep the order of its nodes.
func ExamineCurrent(nodes []Target, examine func([]Target) Status) Status {
	begun := time.Now()
	st := examine(nodes)
	var answering []Target
	for i, n := range st.Nodes {
		if n.Health != nil {
			answering = append(answering, nodes[i])
		}
	}
	if len(answering) == len(nodes) || time.Since(begun) < staleAfter {
		return st
	}
	again := examine(answering).Nodes
	for i, n := range st.Nodes {
		if n.Health == nil {
			continue
		}
		if again[0].Health != nil { // the wait may have used up the caller's time
			st.Nodes[i] = again[0]
		}
		again = again[1:]
	}
	st.Leader = ""
	st.FindLeader()
	return st
}

// StatusOf returns a node's status, given the result of a request for its health.
func StatusOf(t Target, h api.Health, err error) NodeStatus {
	switch {
	case err != nil:
		return NodeStatus{Target: t, Problem: err.Error(), Err: err}
	case h.Node != t.ID:
		return NodeStatus{Target: t, Problem: fmt.Sprintf("%s answers there", h.Node)}
	}
	return NodeStatus{Target: t, Health: &h}
}

// DescribeFull says that the disks of these acceptors are full, and what that means for users.
func DescribeFull(ids []paxos.NodeID) string {
	return fmt.Sprintf("the %s of %s full: nothing can be written, only deleted and compacted",
		human.Plural(len(ids), "disk", "disks"), human.List(ids)+human.Plural(len(ids), " is", " are"))
}

// Silent returns the nodes of a role that do not answer. The role "" means all roles.
func (st Status) Silent(role paxos.RoleName) (ids []paxos.NodeID) {
	for _, n := range st.Nodes {
		if n.Health == nil && (role == "" || role == n.Role) {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// FullDisks returns the acceptors with full disks, and a hint.
func (st Status) FullDisks() (full []paxos.NodeID, hint string) {
	hint = "delete unneeded keys with paxosctl del, then run paxosctl compact --keep 1"
	for _, n := range st.Nodes {
		if n.Full(st) {
			full = append(full, n.ID)
			if disk := n.Disk(); disk != nil && disk.Why != "" {
				hint = disk.Why
			}
		}
	}
	return full, hint
}

// FullState returns why a learner's state is over its limit, or "".
func (st Status) FullState() string {
	for _, n := range st.Nodes {
		if n.Health != nil && n.Disk() != nil && n.Disk().StateFull != "" {
			return n.Disk().StateFull
		}
	}
	return ""
}

// FullStateSentence says what a full state means for users.
const FullStateSentence = "the state has no room to grow: nothing can be written, only deleted and compacted"

// stopReason returns why a node has stopped permanently, as reported by another node of its machine, or "".
func (st Status) stopReason(id paxos.NodeID) string {
	for _, n := range st.Nodes {
		if n.Health != nil && n.Health.Stopped[id] != "" {
			return "it has stopped, while its machine runs: " + n.Health.Stopped[id]
		}
	}
	return ""
}

// Full reports whether the node is an acceptor with a full disk, by its own report or else by the leader's.
func (n NodeStatus) Full(st Status) bool {
	if n.Health == nil || n.Role != paxos.AcceptorRole {
		return false
	}
	if disk := n.Disk(); disk != nil {
		return disk.Full
	}
	for _, other := range st.Nodes {
		if other.ID == st.Leader && other.Health != nil {
			return slices.ContainsFunc(other.RoleState().Acceptors, func(seen api.Seen) bool {
				return seen.Node == n.ID && seen.Answering && seen.Full
			})
		}
	}
	return false
}

// Disk returns the node's report of its disk, or nil.
func (n NodeStatus) Disk() *api.Disk { return n.Health.Disk }

// RoleState returns the state of the node's role. Fields that are missing or cannot be decoded are zero.
func (n NodeStatus) RoleState() (s api.RoleState) {
	if n.Health != nil {
		s, _ = api.DecodeRoleState(n.Health.State) // another kind of server may answer
	}
	return s
}

// HasSnapshot reports whether a learner has saved a snapshot.
func (n NodeStatus) HasSnapshot() bool { return n.RoleState().Snapshot > 0 }

// FindLeader sets Leader to the proposer that claims to lead.
func (st *Status) FindLeader() {
	var best paxos.Ballot
	for _, n := range st.Nodes {
		// A leader that was cut off may not have noticed yet, so the highest ballot wins.
		if n.Health != nil && Leads(*n.Health) && !n.RoleState().Ballot.Less(best) {
			st.Leader, best = n.ID, n.RoleState().Ballot
		}
	}
}

// Field returns a field of the role's state by its JSON name, or "".
func (n NodeStatus) Field(name string) string {
	state, _ := n.Health.State.(map[string]any)
	if v, ok := state[name]; ok && v != nil {
		return fmt.Sprint(v)
	}
	return ""
}

// Watermark returns the node's applied or chosen watermark, or "-" if it has neither.
func (n NodeStatus) Watermark() string {
	return cmp.Or(n.Field("applied_watermark"), n.Field("chosen_watermark"), "-")
}

// Summary returns a one-line description of a node. The node must have answered.
func (n NodeStatus) Summary() string {
	// If a machine cannot serve, only the row of its client service shows the reason.
	if n.Health.Why != "" && (!n.Health.Fit() || n.Role == paxos.ClientRole) {
		return n.Health.Why
	}
	switch n.Role {
	case paxos.ProposerRole:
		if Leads(*n.Health) {
			in := ""
			if c := n.Health.Configuration; c != nil && c.Number > 0 {
				in = fmt.Sprintf(" in configuration %d", c.Number)
			}
			state := n.RoleState()
			return fmt.Sprintf("leads with ballot %v%s; %s", state.Ballot, in,
				paxos.DescribeShortfall(state.Answering, state.Needed))
		}
		return "follows " + cmp.Or(n.Field("leader"), "nobody")
	case paxos.AcceptorRole:
		return fmt.Sprintf("%s, %s slots accepted, highest %s", n.Field("standing"), n.Field("accepted"),
			n.Field("highest"))
	case paxos.ClientRole:
		words := fmt.Sprintf("%s pending, sends to %s", n.Field("pending"), cmp.Or(n.Field("leader"), "whoever leads"))
		for _, l := range n.Health.Listeners {
			words += "; " + DescribeListener(l)
		}
		if n.Health.Discovery != "" {
			words += "; service discovery has trouble, which paxosctl explain names"
		}
		return words
	}
	return "applies"
}

// DescribeListener says where an API listens, or why it does not.
func DescribeListener(l api.Listener) string {
	switch {
	case l.Error == "":
		return l.API + " at " + l.Address
	case PortTaken(l):
		return fmt.Sprintf("no %s API: %s is taken", l.API, l.Address)
	}
	return fmt.Sprintf("no %s API: %s", l.API, l.Error)
}

// PortTaken reports whether a listener failed because its address is in use.
func PortTaken(l api.Listener) bool { return strings.HasSuffix(l.Error, syscall.EADDRINUSE.Error()) }

// AllBlank reports whether every node answers and none belongs to a cluster. A silent node may hold state, and then
// init would be wrong advice.
func AllBlank(nodes []Target, health func(Target) (api.Health, error)) bool {
	hasAcceptor := slices.ContainsFunc(nodes, func(n Target) bool { return n.Role == paxos.AcceptorRole })
	return hasAcceptor && !slices.ContainsFunc(nodes, func(n Target) bool {
		h, err := health(n)
		return err != nil || h.Status == "mute" || !(&NodeStatus{Health: &h}).ClusterID().IsZero()
	})
}

// AnswerTimeout is how long a node may take to report its health.
const AnswerTimeout = 2 * time.Second

// Leads reports whether h is the health of a proposer that claims to lead.
func Leads(h api.Health) bool {
	state, _ := h.State.(map[string]any)
	leading, _ := state["leading"].(bool)
	return h.Role == paxos.ProposerRole && leading
}

// Newer returns the configuration that was changed in the later slot (At). Either may be nil.
func Newer(a, b *paxos.Configuration) *paxos.Configuration {
	if a == nil || b != nil && b.At > a.At {
		return b
	}
	return a
}

// ClusterID returns the cluster of a node or its disk, or zero if it is blank.
func (n *NodeStatus) ClusterID() paxos.ClusterID {
	if d := n.Health.Disk; n.Health.Cluster.IsZero() && d != nil && d.Cluster != nil {
		return *d.Cluster
	}
	return n.Health.Cluster
}

// Target is a node and its address.
type Target struct {
	ID      paxos.NodeID   `json:"node"`
	Role    paxos.RoleName `json:"role"`
	Address string         `json:"address"`
	// Gossip is the node's state according to gossip, such as "alive", or "" if gossip does not know the node.
	Gossip string `json:"gossip,omitempty"`
}

var roleOrder = []paxos.RoleName{paxos.ProposerRole, paxos.AcceptorRole, paxos.LearnerRole, paxos.ClientRole}

// Compare orders targets by role, then by id. Shorter ids come first, so acceptor2 precedes acceptor10.
func (t Target) Compare(o Target) int {
	return cmp.Or(cmp.Compare(slices.Index(roleOrder, t.Role), slices.Index(roleOrder, o.Role)),
		cmp.Compare(len(t.ID), len(o.ID)), cmp.Compare(t.ID, o.ID))
}
