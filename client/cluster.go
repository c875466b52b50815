package client

import (
	"cmp"
	"net/http"

	"paxos/paxos"
)

// BindNodes makes the calls that take a node's address, such as [Client.Snapshot], name a cluster. A node of another
// cluster then refuses them with [ErrConflict]. Pass [Members.Lineage] before you use the members' addresses: a
// stranger may have taken over that of a dead member. The zero Lineage removes the binding.
func (c *Client) BindNodes(cluster paxos.Lineage) { c.nodesCluster.Store(&cluster) }

// nodesHTTP returns the HTTP client for the calls that take a node's address.
func (c *Client) nodesHTTP() *http.Client {
	cluster := c.nodesCluster.Load()
	if cluster == nil || cluster.IsZero() {
		return c.http
	}
	h := *c.http
	h.Transport = clusterTransport{cmp.Or(h.Transport, http.DefaultTransport), cluster.String()}
	return &h
}

// clusterTransport sets HeaderCluster in each request.
type clusterTransport struct {
	next    http.RoundTripper
	cluster string
}

func (t clusterTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	request = request.Clone(request.Context())
	request.Header.Set(HeaderCluster, t.cluster)
	return t.next.RoundTrip(request)
}
