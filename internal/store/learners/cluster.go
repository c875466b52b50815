package learners

import (
	"fmt"
	"net/http"

	"paxos/internal/security/tlsnet"
)

// clusterTransport carries every request to a learner, including those that open streams. It adds this node's cluster
// to the header. It turns a refusal by a node of another cluster into an error, so that the address counts as not
// answering.
type clusterTransport struct {
	dialer tlsnet.Dialer
	next   http.RoundTripper
}

// RoundTrip implements http.RoundTripper. It changes the request's header, which no caller shares.
func (t clusterTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	t.dialer.SetCluster(request.Header)
	response, err := t.next.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	if other := response.Header.Get(tlsnet.HeaderCluster); other != "" && response.StatusCode == http.StatusConflict {
		_ = response.Body.Close()
		return nil, fmt.Errorf("a node of another cluster, %.80q, has its address", other)
	}
	return response, nil
}
