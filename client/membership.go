package client

import (
	"context"
	"encoding/json"
	"net/http"

	"paxos/paxos"
)

// Membership lists the acceptors and learners, as one learner sees them (docs/design/membership.md).
type Membership struct {
	Cluster paxos.ClusterID `json:"cluster"`
	// Configuration is the one in the learner's state, or the initial one if the log has none yet.
	Configuration *paxos.Configuration `json:"configuration"`
	// Holders are the learners that have saved a state with this configuration, while a change is incomplete.
	Holders []paxos.NodeID `json:"holders"`
	// Disks are the acceptors' disks that just answered, members or not.
	Disks []SeenDisk `json:"disks"`
	// Running are the learners that gossip shows, members or not.
	Running []paxos.NodeID `json:"running_learners"`
	// Warning describes a risk in the quorum sizes, or is empty.
	Warning string `json:"warning,omitempty"`
}

// SeenDisk is what an acceptor reports about its disk.
type SeenDisk struct {
	paxos.StoreOf
	Standing paxos.Standing `json:"standing"`
	Why      string         `json:"why,omitempty"`
	// At is the slot of the configuration on the disk.
	At paxos.Slot `json:"at"`
}

// MemberChange lists all members of the next configuration.
type MemberChange struct {
	// Base is the At of the configuration to change. The change is refused if that configuration is
	// no longer current. 0 skips the check.
	Base      paxos.Slot     `json:"base,omitempty"`
	Acceptors []paxos.NodeID `json:"acceptors"`
	Learners  []paxos.NodeID `json:"learners"`
	// Renew lists the current acceptors whose new disks replace their old ones.
	Renew []paxos.NodeID `json:"renew,omitempty"`
	// Read and Write are the quorum sizes; 0 means more than half.
	Read  uint32 `json:"read,omitempty"`
	Write uint32 `json:"write,omitempty"`
	// AtOnce allows a change that keeps too few acceptors to complete without the new ones.
	AtOnce bool `json:"at_once,omitempty"`
}

// Membership returns the membership as the learner at address sees it.
func (c *Client) Membership(ctx context.Context, address string) (m Membership, err error) {
	return m, c.callNode(ctx, address, request{method: http.MethodGet, path: "/members", idempotent: true}, nil, &m)
}

// ChangeMembers asks the learner at address to change the members. It returns once the change is in
// the log, before it is complete. After [ErrUnknown] it is safe to repeat the same change.
func (c *Client) ChangeMembers(ctx context.Context, address string, change MemberChange) (m Membership, err error) {
	req := request{method: http.MethodPost, path: "/members", write: true, timed: true}
	return m, c.callNode(ctx, address, req, change, &m)
}

// Retire asks the proposer at address to hand over the leadership, if it leads, and not to campaign
// until it restarts.
func (c *Client) Retire(ctx context.Context, address string) error {
	req := request{method: http.MethodPost, path: "/retire", write: true, idempotent: true}
	return c.callNode(ctx, address, req, nil, &struct{}{})
}

// RecoveryStep is a step of paxosctl recover at one acceptor or learner. It cannot be undone.
type RecoveryStep struct {
	// Step is "leave" or "join". With "leave", the node stops taking part in its cluster. With
	// "join", a node that is not a member sets its files aside and joins Cluster; an acceptor takes
	// the store id Store.
	Step    string          `json:"step"`
	Cluster paxos.ClusterID `json:"cluster,omitzero"`
	Store   paxos.StoreID   `json:"store,omitzero"`
}

// Recover performs a recovery step at the node at address.
func (c *Client) Recover(ctx context.Context, address string, step RecoveryStep) error {
	return c.callNode(ctx, address, request{method: http.MethodPost, path: "/recover", write: true}, step, &struct{}{})
}

// LeftState returns the state of the learner at address, which has left its cluster. The caller must close it.
func (c *Client) LeftState(ctx context.Context, address string) (*Snapshot, error) {
	n, err := c.node(address)
	if err != nil {
		return nil, err
	}
	return n.openSnapshot(ctx, "/recover")
}

// Voted returns a page of the values that the acceptor at address has accepted, starting at slot from.
func (c *Client) Voted(ctx context.Context, address string, from paxos.Slot) (page paxos.Voted, err error) {
	req := request{method: http.MethodPost, path: "/catch-up", idempotent: true}
	return page, c.callNode(ctx, address, req, paxos.CatchUp{First: from}, &page)
}

// callNode calls the node at address. It sends body as JSON unless body is nil.
func (c *Client) callNode(ctx context.Context, address string, req request, body, answer any) error {
	n, err := c.node(address)
	if err != nil {
		return err
	}
	if body != nil {
		if req.body, err = json.Marshal(body); err != nil {
			return &callError{ErrBadRequest, err}
		}
	}
	return n.call(ctx, req, answer)
}
