// Package nodeclient calls the HTTP routes of one node, of any role, by its address. paxosctl, a local cluster, the web
// page and the nodes themselves use it.
//
// It is not the user's client of the store (package client), and does not pass on to another address. Its errors are
// those of package httpcall. A call without a deadline ends after httpcall.DefaultTimeout, unless it moves a stream.
package nodeclient

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"sync/atomic"
	"time"

	"paxos/client/api"
	"paxos/internal/wire/httpcall"
	"paxos/paxos"
)

// Client calls nodes. It is safe for concurrent use.
type Client struct {
	HTTP     *http.Client // supplies the connections and the credentials
	IsSecure bool         // an address without a scheme is https
	MaxBytes int64        // of an answer; 0 means httpcall.MaxAnswerBytes

	cluster atomic.Pointer[paxos.Lineage] // set by Bind
}

// Bind sends a cluster's id with all later calls, so that a node of another cluster refuses them with
// httpcall.ErrConflict. Call it before you use the addresses of gossip's members: a node of another cluster may have
// taken over the address of a dead member. The zero Lineage removes the binding.
func (c *Client) Bind(cluster paxos.Lineage) { c.cluster.Store(&cluster) }

// Close closes the idle connections. It also ends a dial, which net/http lets outlive its request.
func (c *Client) Close() { c.HTTP.CloseIdleConnections() }

// Get decodes the node's JSON at path, which may have a query, into answer.
func (c *Client) Get(ctx context.Context, address, path string, answer any) error {
	return c.Call(ctx, address, httpcall.Request{Method: http.MethodGet, Path: path}, nil, answer)
}

// Post is Call for a POST that may change the state.
func (c *Client) Post(ctx context.Context, address, path string, body, answer any) error {
	return c.Call(ctx, address, post(path), body, answer)
}

func post(path string) httpcall.Request {
	return httpcall.Request{Method: http.MethodPost, Path: path, IsWrite: true}
}

// Call sends a request with body as JSON, and decodes the node's JSON into answer. Each of the two may be nil.
func (c *Client) Call(ctx context.Context, address string, req httpcall.Request, body, answer any) error {
	question, err := json.Marshal(body)
	if err != nil {
		return httpcall.NewError(httpcall.ErrBadRequest, err)
	}
	send := func() ([]byte, error) {
		if body != nil {
			req.Body = bytes.NewReader(question)
		}
		return c.Fetch(ctx, address, req)
	}
	text, err := send()
	if httpcall.HasLoginEnded(err) { // the node has dropped that login, and will log in again
		text, err = send()
	}
	if err != nil || answer == nil {
		return err
	}
	return decode(req, address, text, answer)
}

func decode(req httpcall.Request, address string, text []byte, answer any) error {
	if err := json.Unmarshal(text, answer); err != nil {
		return req.Unreadable(address, err)
	}
	api.RestoreKeys(answer)
	return nil
}

// Fetch sends a request, and returns the body of the answer.
func (c *Client) Fetch(ctx context.Context, address string, req httpcall.Request) ([]byte, error) {
	if _, has := ctx.Deadline(); !has {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, httpcall.DefaultTimeout)
		defer cancel()
	}
	text, _, err := c.do(ctx, address, req)
	return text, err
}

// do is httpcall.Request.Do at an address. Only ctx limits its time.
func (c *Client) do(ctx context.Context, address string, req httpcall.Request) ([]byte, http.Header, error) {
	base, err := c.prepare(address, &req)
	if err != nil {
		return nil, nil, err
	}
	return req.Do(ctx, c.HTTP, base)
}

// open is httpcall.Request.Open at an address. Only ctx limits its time.
func (c *Client) open(ctx context.Context, address string, req httpcall.Request) (*http.Response, error) {
	base, err := c.prepare(address, &req)
	if err != nil {
		return nil, err
	}
	return req.Open(ctx, c.HTTP, base)
}

// prepare adds the client's settings to req, and returns the URL of an address.
func (c *Client) prepare(address string, req *httpcall.Request) (base string, err error) {
	if base, err = httpcall.BaseURL(address, c.IsSecure); err != nil {
		return "", httpcall.NewError(httpcall.ErrBadRequest, err)
	}
	req.MaxBytes = c.MaxBytes
	if cluster := c.cluster.Load(); cluster != nil && !cluster.IsZero() {
		header := http.Header{}
		maps.Copy(header, req.Header)
		header.Set(api.HeaderCluster, cluster.String())
		req.Header = header
	}
	return base, nil
}

// withDeadline returns req with a timeout that makes the node answer shortly before the deadline of ctx. Without a
// deadline, the node uses its default.
func withDeadline(ctx context.Context, req httpcall.Request) httpcall.Request {
	if deadline, has := ctx.Deadline(); has {
		req.Timeout = httpcall.NodeTimeout(time.Until(deadline))
	}
	return req
}
