package scene

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"

	"paxos/internal/cluster/local"
	"paxos/paxos"
)

// proposal is a POST /propose whose body is held back. Its connection is already open, so a paused proposer reads the
// value as soon as it resumes, without a handshake. Unlike a client service, a proposal never retries at the next
// leader.
type proposal struct {
	body   *io.PipeWriter
	rest   []byte
	cancel context.CancelFunc
}

// openProposal connects to a proposer of a local cluster. The caller must close the proposal.
func openProposal(ctx context.Context, faults *local.Faults, to paxos.NodeID, value string) (*proposal, error) {
	cluster, err := faults.Cluster()
	if err != nil {
		return nil, err
	}
	operator, err := cluster.NodeClient()
	if err != nil {
		return nil, err
	}
	node, _ := cluster.Node(to) // without an address the request fails
	scheme := "http://"
	if operator.IsSecure {
		scheme = "https://"
	}
	body, _ := json.Marshal(map[string]string{"value": value}) // strings always encode
	reader, writer := io.Pipe()
	request, err := http.NewRequest(http.MethodPost, scheme+node.Address+"/propose", reader)
	if err != nil {
		return nil, err
	}
	request.ContentLength = int64(len(body))
	if faults.Authorization != "" {
		request.Header.Set("Authorization", faults.Authorization)
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	go func() { // the scene reads the outcome from the nodes' events
		if response, err := operator.HTTP.Transport.RoundTrip(request.WithContext(ctx)); err == nil {
			_ = response.Body.Close()
		}
	}()
	if _, err := writer.Write(body[:1]); err != nil { // returns once the connection is open
		cancel()
		return nil, fmt.Errorf("connect to %s: %w", to, err)
	}
	return &proposal{writer, body[1:], cancel}, nil
}

// send completes the request.
func (p *proposal) send() {
	_, _ = p.body.Write(p.rest) // after a failure the events show no Accept
	_ = p.body.Close()
}

// close ends the request. Without send, the proposer never sees the value.
func (p *proposal) close() {
	p.cancel()
	_ = p.body.Close()
}
