package client

import (
	"context"
	"net/http"

	"paxos/internal/wire/httpcall"
)

// Register adds an instance of a service to the catalog until its lease ends. It replaces any instance with the same ID
// on this host. Keep the lease with [Client.KeepAliveUntil], and deregister with [Client.Revoke].
func (c *Client) Register(ctx context.Context, r Registration) (i Instance, err error) {
	body, err := marshal(r)
	if err != nil {
		return i, httpcall.NewError(ErrBadRequest, err)
	}
	req := writeRequest(http.MethodPost, "/services", body, []WriteOption{WithoutKey()})
	req.idempotent = true // a second registration changes nothing
	err = c.write(ctx, req, &i)
	return i, err
}

// Services returns the instances of a service, or of all services if name is "". It takes a [Consistency].
//
// Unless after is 0, Services first waits for a change after that revision. It waits for at most half of the time that
// ctx leaves, so it may return the same instances again.
func (c *Client) Services(ctx context.Context, name string, after uint64, opts ...ReadOption) (s Services, err error) {
	req := c.readRequest("/services", opts)
	req.query.Set("name", name)
	req.query.Set("after", number(after))
	err = c.retry(ctx, req, &s)
	return s, err
}
