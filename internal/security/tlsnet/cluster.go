package tlsnet

import (
	"net/http"

	"paxos/paxos"
)

// HeaderCluster carries the paxos.Lineage of the sender of a request. A node of another cluster refuses the request
// with 409.
const HeaderCluster = "Paxos-Cluster"

// Lineage returns the cluster of the node that dials, or zero.
func (d Dialer) Lineage() paxos.Lineage {
	if d.Cluster == nil {
		return paxos.Lineage{}
	}
	return d.Cluster()
}

// SetCluster sets HeaderCluster, or removes it while this node has no cluster. Every request to another node needs
// it: a node of another cluster may have taken over the address. With TLS, SetCluster also sets HeaderRule.
func (d Dialer) SetCluster(header http.Header) {
	if d.Policy != nil {
		rule, _ := d.Policy.Current()
		header.Set(HeaderRule, rule.String())
	}
	if own := d.Lineage(); own.IsZero() {
		header.Del(HeaderCluster)
	} else {
		header.Set(HeaderCluster, own.String())
	}
}

// Bind returns a transport that calls SetCluster for each request, and passes the request to next.
func (d Dialer) Bind(next *http.Transport) http.RoundTripper { return boundTransport{next, d} }

type boundTransport struct {
	*http.Transport // http.Client calls its CloseIdleConnections
	dialer          Dialer
}

func (t boundTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	request = request.Clone(request.Context()) // a RoundTripper must not change its request
	t.dialer.SetCluster(request.Header)
	return t.Transport.RoundTrip(request)
}
