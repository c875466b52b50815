package client

import (
	"context"
	"encoding/json"
	"net/http"

	"paxos/paxos"
)

// Membership is who votes and who learns, as a learner sees it (docs/membership.md).
type Membership struct {
	Cluster paxos.ClusterID `json:"cluster"`
	// Configuration is that of the learner's state, or the first one while that is not in the log.
	Configuration *paxos.Configuration `json:"configuration"`
	// Holders are the learners that have saved the state with it, while it is not complete.
	Holders []paxos.NodeID `json:"holders"`
	// Disks are those that answered just now, members or not.
	Disks []SeenDisk `json:"disks"`
	// Running are the learners that gossip shows, members or not.
	Running []paxos.NodeID `json:"running_learners"`
	// Warning says what is risky about the sizes of quorums, "" if nothing is.
	Warning string `json:"warning,omitempty"`
}

// SeenDisk is what an acceptor's disk says of itself.
type SeenDisk struct {
	paxos.StoreOf
	Standing paxos.Standing `json:"standing"`
	Why      string         `json:"why,omitempty"`
	// At is that of the configuration on the disk.
	At paxos.Slot `json:"at"`
}

// MemberChange names all members of the next configuration.
type MemberChange struct {
	// Base is the At of the configuration that is to be changed; 0 is whichever there is. If somebody else has changed
	// it, the change is refused.
	Base      paxos.Slot     `json:"base,omitempty"`
	Acceptors []paxos.NodeID `json:"acceptors"`
	Learners  []paxos.NodeID `json:"learners"`
	// Renew are those of Acceptors that are members already, and whose new disks are to take over.
	Renew []paxos.NodeID `json:"renew,omitempty"`
	// Read and Write are the sizes of quorums; 0 is more than half.
	Read  uint32 `json:"read,omitempty"`
	Write uint32 `json:"write,omitempty"`
	// AtOnce allows a change in which too few acceptors stay to end it without the newcomers.
	AtOnce bool `json:"at_once,omitempty"`
}

// Membership asks the learner at an address.
func (c *Client) Membership(ctx context.Context, address string) (m Membership, err error) {
	return m, c.askNode(ctx, address, ask{method: http.MethodGet, path: "/members", repeat: true}, nil, &m)
}

// ChangeMembers has the learner at an address bring a change into the log. It returns when the change is there, and
// before it is complete. After ErrUnknown the same change may be asked for again.
func (c *Client) ChangeMembers(ctx context.Context, address string, change MemberChange) (m Membership, err error) {
	return m, c.askNode(ctx, address, ask{method: http.MethodPost, path: "/members", write: true, timed: true}, change,
		&m)
}

// Retire has the proposer at an address hand over, if it leads, and stand for election no more until it starts again.
func (c *Client) Retire(ctx context.Context, address string) error {
	return c.askNode(ctx, address, ask{method: http.MethodPost, path: "/retire", write: true, repeat: true}, nil,
		&struct{}{})
}

// RecoveryStep is a step of paxosctl recover at one acceptor or learner. Both steps cannot be taken back.
type RecoveryStep struct {
	// Step is "leave": the node takes no part in its cluster any more. Or it is "join": a node that is no member puts
	// its files aside, and begins in Cluster; an acceptor with the store id Store.
	Step    string          `json:"step"`
	Cluster paxos.ClusterID `json:"cluster,omitzero"`
	Store   paxos.StoreID   `json:"store,omitzero"`
}

// Recover does a step of a recovery at the node at an address.
func (c *Client) Recover(ctx context.Context, address string, step RecoveryStep) error {
	return c.askNode(ctx, address, ask{method: http.MethodPost, path: "/recover", write: true}, step, &struct{}{})
}

// LeftState gives the state of the learner at an address, which has left its cluster. It must be closed.
func (c *Client) LeftState(ctx context.Context, address string) (*Snapshot, error) {
	n, err := c.node(address)
	if err != nil {
		return nil, err
	}
	return n.openSnapshot(ctx, "/recover")
}

// Voted gives a page of what the acceptor at an address has accepted, from a slot on.
func (c *Client) Voted(ctx context.Context, address string, from paxos.Slot) (page paxos.Voted, err error) {
	a := ask{method: http.MethodPost, path: "/catch-up", repeat: true}
	return page, c.askNode(ctx, address, a, paxos.CatchUp{First: from}, &page)
}

// askNode asks the node at an address, with a body in JSON unless that is nil.
func (c *Client) askNode(ctx context.Context, address string, a ask, body, answer any) error {
	n, err := c.node(address)
	if err != nil {
		return err
	}
	if body != nil {
		if a.body, err = json.Marshal(body); err != nil {
			return &callError{ErrBadRequest, err}
		}
	}
	return n.call(ctx, a, answer)
}
