package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"time"

	"paxos/paxos"
)

// Membership returns the membership as the learner at address sees it.
func (c *Client) Membership(ctx context.Context, address string) (m Membership, err error) {
	return m, c.callNode(ctx, address, request{method: http.MethodGet, path: "/members", idempotent: true}, nil, &m)
}

// ChangeMembers asks the learner at address to change the members. It returns once the change is in
// the log, before it is complete. After [ErrUnknown] it is safe to repeat the same change.
func (c *Client) ChangeMembers(ctx context.Context, address string, change MemberChange) (m Membership, err error) {
	req := request{method: http.MethodPost, path: "/members", write: true, acceptsTimeout: true}
	return m, c.callNode(ctx, address, req, change, &m)
}

// Retire asks the proposer at address to hand over the leadership, if it leads, and not to campaign
// until it restarts.
func (c *Client) Retire(ctx context.Context, address string) error {
	req := request{method: http.MethodPost, path: "/retire", write: true, idempotent: true}
	return c.callNode(ctx, address, req, nil, &struct{}{})
}

// Hold keeps the proposer at address from leading for the given length of time, at most 30 minutes. It returns when the
// proposer no longer leads. A length of 0 ends the hold.
func (c *Client) Hold(ctx context.Context, address string, length time.Duration) error {
	req := request{method: http.MethodDelete, path: "/hold", write: true, idempotent: true}
	if length > 0 {
		req.method, req.query = http.MethodPost, url.Values{"for": {length.String()}}
	}
	return c.callNode(ctx, address, req, nil, &struct{}{})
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
	return n.openSnapshot(ctx, request{path: "/recover"}, never)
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
