package client

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"paxos/paxos"
)

// Installed answers Install: the learner has the state, on its disk.
type Installed struct {
	Learner paxos.NodeID    `json:"learner"`
	Cluster paxos.ClusterID `json:"cluster"`
	// Slot is the last one whose effects are in the state, Digest that of the snapshot.
	Slot   paxos.Slot   `json:"slot"`
	Digest paxos.Digest `json:"digest"`
}

// Install gives the learner at an address the state with which a new cluster begins.
// write writes it, in the form of a learner's snapshot file. The learner takes it only
// while it belongs to no cluster: else the error is ErrConflict. With any error but that
// it may have the state all the same; it may be given again.
func (c *Client) Install(ctx context.Context, address string, write func(io.Writer) error) (i Installed, err error) {
	n, err := c.node(address)
	if err != nil {
		return i, err
	}
	base := n.addresses[0]
	body, to := io.Pipe()
	defer func() { _ = body.Close() }()
	go func() { to.CloseWithError(write(to)) }()
	request, err := http.NewRequestWithContext(ctx, http.MethodPut, base+"/snapshot", body)
	if err != nil {
		return i, &callError{ErrBadRequest, err}
	}
	request.Header.Set("Content-Type", "application/octet-stream")
	begun := time.Now()
	response, err := c.http.Do(request)
	if err != nil {
		return i, &callError{ErrUnavailable, NoAnswer(base, time.Since(begun), err)}
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(io.LimitReader(response.Body, answerLimit))
	if err == nil && response.StatusCode != http.StatusOK {
		_, err = (&ask{method: http.MethodPut, repeat: true}).refused(problemOf(response, text))
		return i, err
	}
	if err == nil {
		err = json.Unmarshal(text, &i)
	}
	if err != nil {
		return i, &callError{ErrUnavailable, fmt.Errorf("%s: the answer cannot be read: %w", base, err)}
	}
	return i, nil
}

// Begin asks the acceptor at an address to make the cluster whose state learners were
// given: the log goes on with slot First, and its time from Time. It may be asked again
// and again. ErrConflict: the acceptors' disks do not allow it.
func (c *Client) Begin(ctx context.Context, address string, b paxos.Begin) (i Initialised, err error) {
	body, err := json.Marshal(b)
	if err != nil {
		return i, &callError{ErrBadRequest, err}
	}
	return c.initialise(ctx, address, ask{path: "/begin", body: body})
}
