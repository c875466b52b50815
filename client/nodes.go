package client

import (
	"context"
	"net/http"

	"paxos/paxos"
)

// Member is a node as gossip sees it.
type Member struct {
	ID   paxos.NodeID   `json:"id"`
	Role paxos.RoleName `json:"role"`
	// REST and Gossip are the host:port addresses of its HTTP API and its gossip.
	REST   string `json:"rest"`
	Gossip string `json:"gossip"`
	// State is "alive", "suspect", "dead" or "left".
	State string `json:"state"`
	// Started is in Unix milliseconds, by the node's own clock.
	Started paxos.Number `json:"started"`
	// Leads reports whether the node claims to be the leader.
	Leads bool `json:"leads"`
	// Others are the REST addresses of other live processes with the same id.
	Others []string `json:"others,omitempty"`
}

// Members lists the nodes that Node knows through gossip.
type Members struct {
	Node    paxos.NodeID `json:"node"`
	Members []Member     `json:"members"`
	// Lineage is the cluster of the members. It is zero if Node has none yet.
	Lineage paxos.Lineage `json:"lineage,omitzero"`
}

// Members returns the cluster's nodes, as the answering service sees them.
func (c *Client) Members(ctx context.Context) (m Members, err error) {
	return m, c.call(ctx, request{method: http.MethodGet, path: "/gossip/nodes", idempotent: true}, &m)
}

// Leader asks the proposers that gossip knows, for one second at most, and returns the leader's answer. If two claim to
// lead, the higher ballot wins. If none leads, it returns [ErrUnavailable] with the answer of any proposer, or with the
// zero Leader if none answered.
func (c *Client) Leader(ctx context.Context) (Leader, error) {
	m, err := c.Members(ctx)
	if err != nil {
		return Leader{}, err
	}
	var addresses []string
	for _, n := range m.Members {
		if n.Role == paxos.ProposerRole && n.State != "left" {
			addresses = append(append(addresses, n.REST), n.Others...)
		}
	}
	return NodeClientOf(c).LeaderAmong(ctx, addresses)
}
