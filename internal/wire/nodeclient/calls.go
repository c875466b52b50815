package nodeclient

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"paxos/client/api"
	"paxos/internal/base/human"
	"paxos/internal/base/silence"
	"paxos/internal/wire/httpcall"
)

// Health returns the health of a node of any role.
func (c *Client) Health(ctx context.Context, address string) (h api.Health, err error) {
	return h, c.Get(ctx, address, "/health", &h)
}

// SlowRequests returns the latest slow requests at a client service or a learner. Only root may call it.
func (c *Client) SlowRequests(ctx context.Context, address string) (s api.SlowRequests, err error) {
	return s, c.Get(ctx, address, "/slow", &s)
}

// LowerTLS lowers the cluster's TLS requirement to the node's --tls-require. It needs an operator's certificate. A node
// with a stricter flag raises the requirement again.
func (c *Client) LowerTLS(ctx context.Context, address string) error {
	return c.Post(ctx, address, "/lower-tls", nil, &struct{}{})
}

// ClusterVersion returns the cluster's version as a learner knows it.
func (c *Client) ClusterVersion(ctx context.Context, address string) (v api.ClusterVersion, err error) {
	h, err := c.Health(ctx, address)
	if err != nil {
		return v, err
	}
	if h.ClusterVersion == nil {
		return v, fmt.Errorf("%w: %s is not a learner", httpcall.ErrBadRequest, address)
	}
	return *h.ClusterVersion, nil
}

// RaiseVersion asks a learner to raise the cluster's version now. It returns httpcall.ErrConflict, and names the nodes,
// if some do not support the next version.
func (c *Client) RaiseVersion(ctx context.Context, address string) (v api.ClusterVersion, err error) {
	return v, c.Call(ctx, address, withDeadline(ctx, post("/version")), nil, &v)
}

// Membership returns the membership as a learner sees it.
func (c *Client) Membership(ctx context.Context, address string) (m api.Membership, err error) {
	return m, c.Get(ctx, address, "/members", &m)
}

// ChangeMembers asks a learner to change the members. It returns once the change is in the log, before it is complete.
// After httpcall.ErrUnknown it is safe to repeat the same change.
func (c *Client) ChangeMembers(ctx context.Context, address string, change api.MemberChange) (m api.Membership,
	err error) {
	return m, c.Call(ctx, address, withDeadline(ctx, post("/members")), change, &m)
}

// Losses returns the values that a learner has lost. With TLS it needs an operator's certificate.
func (c *Client) Losses(ctx context.Context, address string) (l api.Losses, err error) {
	return l, c.Get(ctx, address, "/repair", &l)
}

// SupplyValue sends a lost value to a learner, which recognises the value by its hash. It needs no quorum, and changes
// no key. It returns httpcall.ErrNotFound if the learner has not lost such a value.
func (c *Client) SupplyValue(ctx context.Context, address, value string) error {
	text, err := c.Fetch(ctx, address, putBytes("/repair", strings.NewReader(value)))
	if err != nil {
		return err
	}
	return decode(httpcall.Request{}, address, text, &struct{}{})
}

// putBytes returns a PUT that is safe to repeat, so its failure is never httpcall.ErrUnknown.
func putBytes(path string, body io.Reader) httpcall.Request {
	return httpcall.Request{Method: http.MethodPut, Path: path, Body: body,
		Header: http.Header{"Content-Type": {"application/octet-stream"}}}
}

// Recover performs a recovery step at a node.
func (c *Client) Recover(ctx context.Context, address string, step api.RecoveryStep) error {
	return c.Post(ctx, address, "/recover", step, &struct{}{})
}

// Retire asks a proposer to hand over the leadership, if it leads, and not to campaign until it restarts.
func (c *Client) Retire(ctx context.Context, address string) error {
	return c.Post(ctx, address, "/retire", nil, &struct{}{})
}

// Hold keeps a proposer from leading for the given length of time, at most 30 minutes. It returns when the proposer no
// longer leads. A length of 0 ends the hold.
func (c *Client) Hold(ctx context.Context, address string, length time.Duration) error {
	req := httpcall.Request{Method: http.MethodDelete, Path: "/hold", IsWrite: true}
	if length > 0 {
		req.Method, req.Query = http.MethodPost, url.Values{"for": {length.String()}}
	}
	return c.Call(ctx, address, req, nil, &struct{}{})
}

// LeaderOf returns what a proposer knows about the leader.
func (c *Client) LeaderOf(ctx context.Context, address string) (l api.Leader, err error) {
	return l, c.Get(ctx, address, "/leader", &l)
}

// leaderTimeout is how long a proposer may take to say whether it leads.
const leaderTimeout = time.Second

// LeaderAmong asks the proposers at the addresses concurrently, for one second at most, and returns
// the leader's answer. If two claim to lead, the higher ballot wins. If none leads, it returns
// httpcall.ErrUnavailable with the answer of any proposer, or with the zero Leader if none answered.
func (c *Client) LeaderAmong(ctx context.Context, addresses []string) (api.Leader, error) {
	type reply struct {
		leader api.Leader
		err    error
	}
	replies := make(chan reply, len(addresses))
	for _, a := range addresses {
		go func() {
			attemptCtx, cancel := context.WithTimeout(ctx, leaderTimeout)
			defer cancel()
			l, err := c.LeaderOf(attemptCtx, a)
			replies <- reply{l, err}
		}()
	}
	var best api.Leader
	var reasons []string
	var failure error
	for range addresses {
		switch r := <-replies; {
		case r.err != nil:
			reasons, failure = append(reasons, httpcall.Cause(r.err).Error()), silence.Pick(failure, r.err)
		case r.leader.Leading && (!best.Leading || best.Ballot.Less(r.leader.Ballot)):
			best = r.leader
		default:
			if best.Node == "" {
				best = r.leader
			}
			reasons = append(reasons, fmt.Sprintf("%s hears %s of %d needed",
				r.leader.Node, human.Count(r.leader.Answering, "acceptor"), r.leader.Needed))
		}
	}
	if best.Leading {
		return best, nil
	}
	if best.Node == "" && httpcall.IsCertificateRefused(failure) {
		return best, failure
	}
	if len(reasons) == 0 {
		reasons = []string{"no proposer is known"}
	}
	return best, httpcall.NewError(httpcall.ErrUnavailable,
		fmt.Errorf("no proposer leads: %s", strings.Join(reasons, "; ")))
}
