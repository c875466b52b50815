package diagnose

import (
	"fmt"
	"slices"
	"strings"

	"paxos/paxos"
)

// Service sums up what the client services report about their own writes. Their view is more reliable than an outside
// observer's, because the observer may reach different nodes.
type Service struct {
	// Leader is the leader that a client service reaches, or "" if none does.
	Leader paxos.NodeID
	// Obstacles has one entry, "id: reason", for each client service at which writes fail.
	Obstacles []string
	// Refused is set if writes fail at all client services that the caller uses.
	Refused bool
}

// Service collects the client services' reports. The caller is assumed to use the services at endpoints, or any service
// if no node has one of these addresses.
func (st Status) Service(endpoints []string) (s Service) {
	named := func(n NodeStatus) bool {
		return n.Role == paxos.ClientRole && slices.ContainsFunc(endpoints, func(endpoint string) bool {
			return endpoint == n.Address || strings.HasSuffix(strings.TrimSuffix(endpoint, "/"), "//"+n.Address)
		})
	}
	usesAll, usable := !slices.ContainsFunc(st.Nodes, named), false
	for _, n := range st.Nodes {
		if n.Role != paxos.ClientRole || n.Health == nil {
			continue
		}
		used := usesAll || named(n)
		if serving := n.Health.Serving; serving != nil && !*serving {
			s.Obstacles = append(s.Obstacles, fmt.Sprintf("%s: %s", n.ID, n.Health.Why))
			s.Refused = s.Refused || used
			continue
		}
		usable = usable || used
		if used && n.Health.Leader != "" && !st.deniesLeading(n.Health.Leader) {
			s.Leader = n.Health.Leader
		}
	}
	s.Refused = s.Refused && !usable
	return s
}

// heardWithinTicks is how recently an acceptor must have heard a leader to show that it lives: a few heartbeats.
const heardWithinTicks = 25

// deniesLeading reports whether the nodes contradict that id leads. A client service remembers a leader for seconds
// after it has stepped down or died. If id is silent, they contradict it if no proposer hears a quorum, and no acceptor
// hears id.
func (st Status) deniesLeading(id paxos.NodeID) bool {
	witnesses := slices.DeleteFunc(slices.Clone(st.Nodes),
		func(n NodeStatus) bool { return n.Role != paxos.ProposerRole || n.Health == nil })
	if i := slices.IndexFunc(witnesses, func(n NodeStatus) bool { return n.ID == id }); i >= 0 {
		return !Leads(*witnesses[i].Health)
	}
	isHeard := slices.ContainsFunc(st.Nodes, func(n NodeStatus) bool {
		if n.Role != paxos.AcceptorRole || n.Health == nil {
			return false
		}
		state := n.RoleState()
		return state.Led.Proposer == id && state.Silent < heardWithinTicks
	})
	return !isHeard && len(witnesses) > 0 && !slices.ContainsFunc(witnesses, func(n NodeStatus) bool {
		x := Node{NodeStatus: n, roleState: n.RoleState()}
		return x.countAnswering() >= x.roleState.Needed
	})
}

// Sentence names the client services at which writes fail.
func (s Service) Sentence() string { return "writes fail at " + strings.Join(s.Obstacles, "; at ") }

// HasUnexplainedSilence reports whether a node does not answer although the platform does not know it to be stopped.
// The network may then hide a working cluster from the observer. state is Platform.State, and may be nil.
func (st Status) HasUnexplainedSilence(state func(paxos.NodeID) string) bool {
	return slices.ContainsFunc(st.Silent(""), func(id paxos.NodeID) bool { return state == nil || state(id) == "" })
}
