package diagnose

import (
	"fmt"
	"slices"
	"strings"

	"paxos/paxos"
)

// Service is what the client services say of their own writes. Each one knows that better than an observer, who may
// reach nodes that it does not, or the other way round.
type Service struct {
	// Leader is the leader that a client service reaches, or "" if none does.
	Leader paxos.NodeID
	// Obstacles says why writes fail, for each client service at which they do.
	Obstacles []string
	// Refused is set if writes fail at all client services that the caller uses.
	Refused bool
}

// Service collects the judgements of the client services. The caller uses those at the endpoints, or any if no node
// has one of these addresses.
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
		if used && n.Health.Leader != "" {
			s.Leader = n.Health.Leader
		}
	}
	s.Refused = s.Refused && !usable
	return s
}

// Sentence names the client services at which writes fail.
func (s Service) Sentence() string { return "writes fail at " + strings.Join(s.Obstacles, "; at ") }

// Hidden reports whether a node is silent although, for all that the platform knows, it runs. Then the network may hide
// a working cluster from the observer. State is as in Platform, and may be nil.
func (st Status) Hidden(state func(paxos.NodeID) string) bool {
	return slices.ContainsFunc(st.Silent(""), func(id paxos.NodeID) bool { return state == nil || state(id) == "" })
}
