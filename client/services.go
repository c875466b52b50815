package client

import (
	"context"
	"net/http"

	"paxos/internal/kv"
	"paxos/paxos"
)

// Registration is an instance of a service that is registered until a lease ends.
type Registration struct {
	Name string `json:"name"` // of the service
	// ID tells the instances on one host apart. The default is Name.
	ID string `json:"id,omitempty"`
	// Address is an IP address or a host name. The default is the address from which the instance is registered.
	Address string            `json:"address,omitempty"`
	Port    int               `json:"port"`
	Tags    []string          `json:"tags,omitempty"`
	Meta    map[string]string `json:"meta,omitempty"`
	// Lease is 0 for an instance that was registered through Consul's API.
	Lease kv.LeaseID `json:"lease,omitempty"`
	// Health is the Status and Output of a check that the caller runs itself. Register again to change them. An
	// [Instance] shows them in Checks.
	Health *HealthCheck `json:"health,omitempty"`
}

// Instance is a registered instance of a service, with its health.
type Instance struct {
	Registration
	Node string `json:"node"` // the host from which it was registered
	// Status is "passing", "warning" or "critical": the worst of its checks, or "critical" during maintenance.
	Status      string        `json:"status"`
	Maintenance string        `json:"maintenance,omitempty"` // the reason
	Checks      []HealthCheck `json:"checks,omitempty"`
}

// HealthCheck is the state of one check of an [Instance].
type HealthCheck struct {
	ID     string `json:"id"`
	Status string `json:"status"`
	Output string `json:"output,omitempty"`
}

// Services is the result of [Client.Services].
type Services struct {
	Revision  paxos.Number `json:"revision"`
	Instances []Instance   `json:"instances"` // sorted by name, node and ID
	// Warning says why the client service that answers cannot run health checks, or is empty.
	Warning string `json:"warning,omitempty"`
}

// Register registers an instance until its lease ends, in place of any instance with its ID on this host. Keep the
// lease with [Client.KeepAliveUntil], and deregister with [Client.Revoke].
func (c *Client) Register(ctx context.Context, r Registration) (i Instance, err error) {
	body, err := marshal(r)
	if err != nil {
		return i, &callError{ErrBadRequest, err}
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
