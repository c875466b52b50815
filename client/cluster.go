package client

import (
	"cmp"
	"net/http"

	"paxos/internal/wire/nodeclient"
	"paxos/paxos"
)

// WithCluster sends a cluster's id with every request. A node of another cluster refuses the request with
// [ErrConflict]. A restore or a recovery changes a cluster's id. The zero id turns the check off.
func WithCluster(id paxos.ClusterID) Option { return func(c *Client) { c.cluster = id } }

// NodeClientOf returns a client for single nodes that shares c's connections and credentials. It serves this module's
// own programs, such as paxosctl, and may change in any release.
func NodeClientOf(c *Client) *nodeclient.Client {
	return &nodeclient.Client{HTTP: c.http, IsSecure: c.tlsConfig != nil}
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

// clusterTransport sets HeaderCluster in each request that lacks it, so a node client's binding wins.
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
