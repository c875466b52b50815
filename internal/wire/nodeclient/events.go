package nodeclient

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"paxos/client/api"
	"paxos/internal/wire/httpcall"
	"paxos/paxos"
)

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
		q.Set("since", strconv.FormatUint(e.Since, 10))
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
	Start  string      `json:"start"`
	State  any         `json:"state"`
	Events []api.Event `json:"events"`
	// Last is the Since for the next page. Lost counts the selected events that were no longer kept.
	Last paxos.Number `json:"last"`
	Lost paxos.Number `json:"lost"`
}

// Events returns protocol events and the internal state of a node of any role.
func (c *Client) Events(ctx context.Context, address string, which Events) (l Log, err error) {
	req := httpcall.Request{Method: http.MethodGet, Path: "/view-logs", Query: which.query()}
	return l, c.Call(ctx, address, req, nil, &l)
}

// Follow yields the past events of a node that match the selection, then new ones as they happen. When ctx ends or the
// node goes away, it yields an error and stops.
func (c *Client) Follow(ctx context.Context, address string, which Events) iter.Seq2[api.Event, error] {
	return func(yield func(api.Event, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		if err := c.follow(ctx, address, which, yield); httpcall.IsCertificateRefused(err) {
			yield(api.Event{}, err)
		} else if err != nil {
			yield(api.Event{}, httpcall.NewError(httpcall.ErrUnavailable, httpcall.Cause(err)))
		}
	}
}

func (c *Client) follow(ctx context.Context, address string, which Events, yield func(api.Event, error) bool) error {
	req := httpcall.Request{Method: http.MethodGet, Path: "/view-logs", Query: which.query()}
	req.Query.Set("follow", "1")
	response, err := c.open(ctx, address, req)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	for lines := bufio.NewReader(response.Body); ; {
		line, err := lines.ReadBytes('\n')
		if err != nil {
			return errors.Join(ctx.Err(), err)
		}
		var e api.Event
		if err := json.Unmarshal(line, &e); err != nil {
			return fmt.Errorf("%s: decode an event: %w", address, err)
		}
		if !yield(e, nil) {
			return nil
		}
	}
}
