package client

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"paxos/internal/base/human"
	"paxos/internal/base/silence"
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

// node returns a Client for one node of any role, which shares c's connections.
func (c *Client) node(address string) (*Client, error) {
	base, err := c.baseURL(address)
	if err != nil {
		return nil, &callError{ErrBadRequest, err}
	}
	return &Client{addresses: []string{base}, http: c.nodesHTTP(), tlsConfig: c.tlsConfig}, nil
}

func (c *Client) get(ctx context.Context, address, path string, answer any) error {
	req := request{method: http.MethodGet, path: path, idempotent: true}
	return c.callNode(ctx, address, req, nil, answer)
}

// Health returns the health of the node at address, of any role.
func (c *Client) Health(ctx context.Context, address string) (h Health, err error) {
	return h, c.get(ctx, address, "/health", &h)
}

// LeaderOf returns what the proposer at address knows about the leader.
func (c *Client) LeaderOf(ctx context.Context, address string) (l Leader, err error) {
	return l, c.get(ctx, address, "/leader", &l)
}

// Leader calls [Client.LeaderAmong] with the proposers that gossip knows.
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
	return c.LeaderAmong(ctx, addresses)
}

// LeaderAmong asks the proposers at the addresses concurrently, for one second at most, and returns
// the leader's answer. If two claim to lead, the higher ballot wins. If none leads, it returns
// [ErrUnavailable] with the answer of any proposer, or with the zero Leader if none answered.
func (c *Client) LeaderAmong(ctx context.Context, addresses []string) (Leader, error) {
	type reply struct {
		leader Leader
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
	var best Leader
	var reasons []string
	var failure error
	for range addresses {
		switch r := <-replies; {
		case r.err != nil:
			reasons, failure = append(reasons, cause(r.err)), silence.Pick(failure, r.err)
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
	if best.Node == "" && isCertificateRefused(failure) {
		return best, failure
	}
	if len(reasons) == 0 {
		reasons = []string{"no proposer is known"}
	}
	return best, &callError{ErrUnavailable, fmt.Errorf("no proposer leads: %s", strings.Join(reasons, "; "))}
}

// Initialised says how far [Client.Initialise] has got in creating the cluster.
type Initialised struct {
	// Progress is "forming" (call again), "done", or "already" (the cluster existed, and nothing changed).
	Progress string          `json:"progress"`
	Cluster  paxos.ClusterID `json:"current"`
	// Waiting are the acceptors that have not answered yet.
	Waiting []paxos.NodeID `json:"waiting"`
	// Why says why the cluster cannot be initialised.
	Why string `json:"why"`
}

// Initialise asks the acceptor at address to create the cluster, which happens only once. It
// returns [ErrConflict], with the reason in Why, if the acceptors' disks do not allow it.
func (c *Client) Initialise(ctx context.Context, address string) (i Initialised, err error) {
	return c.initialise(ctx, address, request{path: "/init"})
}

// ForceInitialise is like Initialise, but does not wait for listed learners that do not answer. Such a learner may have
// the only copy of an earlier cluster's state, and cannot join the new cluster with it.
func (c *Client) ForceInitialise(ctx context.Context, address string) (Initialised, error) {
	return c.initialise(ctx, address, request{path: "/init", query: url.Values{"force": {"true"}}})
}

func (c *Client) initialise(ctx context.Context, address string, req request) (i Initialised, err error) {
	n, err := c.node(address)
	if err != nil {
		return i, err
	}
	req.method, req.okStatus = http.MethodPost, http.StatusConflict
	req.write, req.idempotent, req.acceptsTimeout = true, true, true
	if err = n.call(ctx, req, &i); err == nil && i.Progress == "refused" {
		err = &callError{ErrConflict, &Problem{Title: http.StatusText(req.okStatus), Status: req.okStatus,
			Detail: i.Why}}
	}
	return i, err
}

// Events selects a node's protocol events. The zero value selects the last 100.
type Events struct {
	// Since selects the events after this number, oldest first. 0 selects the newest events.
	Since uint64
	// FromStart selects the oldest events that are kept, if Since is 0.
	FromStart bool
	// Limit is the most events to return, from 1 to 10,000; 0 means 100.
	Limit int
	// Kinds selects events by kind; empty means all.
	Kinds []string
}

func (e Events) query() url.Values {
	q := url.Values{}
	if e.Since > 0 || e.FromStart {
		q.Set("since", number(e.Since))
	}
	if e.Limit > 0 {
		q.Set("limit", strconv.Itoa(e.Limit))
	}
	if len(e.Kinds) > 0 {
		q.Set("kind", strings.Join(e.Kinds, ","))
	}
	return q
}

// Log is a page of a node's protocol events.
type Log struct {
	Node paxos.NodeID   `json:"node"`
	Role paxos.RoleName `json:"role"`
	// Start equals Health.Start. It changes at every restart, when event numbers start again from 1.
	Start  string  `json:"start"`
	State  any     `json:"state"`
	Events []Event `json:"events"`
	// Last is the Since for the next page. Lost counts the selected events that were no longer kept.
	Last paxos.Number `json:"last"`
	Lost paxos.Number `json:"lost"`
}

// Events returns protocol events and the internal state of the node at address, of any role.
func (c *Client) Events(ctx context.Context, address string, which Events) (l Log, err error) {
	req := request{method: http.MethodGet, path: "/view-logs", query: which.query(), idempotent: true}
	return l, c.callNode(ctx, address, req, nil, &l)
}

// Chosen returns up to limit log entries that the learner at address has applied, starting at slot
// from. If that slot is truncated, the error holds a [*Problem] of the kind "truncated".
func (c *Client) Chosen(ctx context.Context, address string, from paxos.Slot, limit int) (page paxos.Chosen, err error) {
	q := url.Values{"from": {number(uint64(from))}, "limit": {strconv.Itoa(limit)}}
	req := request{method: http.MethodGet, path: "/chosen", query: q, idempotent: true}
	return page, c.callNode(ctx, address, req, nil, &page)
}

// Follow yields the past events of the node at address that match the selection, then new ones as they happen. When ctx
// ends or the node goes away, it yields an error and stops.
func (c *Client) Follow(ctx context.Context, address string, which Events) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		if err := c.follow(ctx, address, which, yield); silence.CertRejected(err) {
			yield(Event{}, &callError{ErrDenied, err})
		} else if err != nil {
			yield(Event{}, &callError{ErrUnavailable, err})
		}
	}
}

func (c *Client) follow(ctx context.Context, address string, which Events, yield func(Event, error) bool) error {
	base, err := c.baseURL(address)
	if err != nil {
		return err
	}
	query := which.query()
	query.Set("follow", "1")
	start := time.Now()
	response, err := c.send(ctx, base, &request{method: http.MethodGet, path: "/view-logs", query: query}, 0)
	if err != nil {
		return silence.Describe(base, time.Since(start), err)
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode >= 300 {
		text, _ := io.ReadAll(io.LimitReader(response.Body, 1<<20))
		return problemOf(response, text)
	}
	for lines := bufio.NewReader(response.Body); ; {
		line, err := lines.ReadBytes('\n')
		if err != nil {
			return errors.Join(ctx.Err(), err)
		}
		var e Event
		if err := json.Unmarshal(line, &e); err != nil {
			return fmt.Errorf("%s: decode an event: %w", base, err)
		}
		if !yield(e, nil) {
			return nil
		}
	}
}

// ClusterVersion returns the cluster's version as the learner at address knows it.
func (c *Client) ClusterVersion(ctx context.Context, address string) (v ClusterVersion, err error) {
	h, err := c.Health(ctx, address)
	if err != nil {
		return v, err
	}
	if h.ClusterVersion == nil {
		return v, fmt.Errorf("%w: %s is not a learner", ErrBadRequest, address)
	}
	return *h.ClusterVersion, nil
}

// RaiseVersion asks the learner at address to raise the cluster's version now. It returns
// [ErrConflict], and names the nodes, if some do not support the next version.
func (c *Client) RaiseVersion(ctx context.Context, address string) (v ClusterVersion, err error) {
	req := request{method: http.MethodPost, path: "/version", write: true, idempotent: true, acceptsTimeout: true}
	return v, c.callNode(ctx, address, req, nil, &v)
}
