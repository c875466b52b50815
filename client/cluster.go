package client

import (
	"cmp"
	"net/http"

	"paxos/paxos"
)

// WithCluster sends a cluster's id with every request. A node of another cluster refuses the request with
// [ErrConflict]. A restore or a recovery changes a cluster's id. The zero id turns the check off.
func WithCluster(id paxos.ClusterID) Option { return func(c *Client) { c.cluster = id } }

// BindNodes sends a cluster's id with the calls that take a node's address, such as [Client.Snapshot]. A node of
// another cluster then refuses them with [ErrConflict]. Pass [Members.Lineage] before you use the members' addresses: a
// node of another cluster may have taken over the address of a dead member. The zero Lineage removes the binding.
func (c *Client) BindNodes(cluster paxos.Lineage) { c.nodesCluster.Store(&cluster) }

// nodesHTTP returns the HTTP client for the calls that take a node's address.
func (c *Client) nodesHTTP() *http.Client {
	if cluster := c.nodesCluster.Load(); cluster != nil {
		return bind(c.http, *cluster)
	}
	return c.http
}

// bind returns a copy of base whose requests carry the cluster's id. If cluster is zero, it returns base.
func bind(base *http.Client, cluster paxos.Lineage) *http.Client {
	if cluster.IsZero() {
		return base
	}
	h := *base
	h.Transport = clusterTransport{cmp.Or(h.Transport, http.DefaultTransport), cluster.String()}
	return &h
}

// clusterTransport sets HeaderCluster in each request that lacks it, so BindNodes overrides WithCluster.
type clusterTransport struct {
	next    http.RoundTripper
	cluster string
}

func (t clusterTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.Header.Get(HeaderCluster) == "" {
		request = request.Clone(request.Context())
		request.Header.Set(HeaderCluster, t.cluster)
	}
	return t.next.RoundTrip(request)
}

func (t clusterTransport) CloseIdleConnections() {
	(&http.Client{Transport: t.next}).CloseIdleConnections()
}
