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

// Install gives the learner at address the initial state of a new cluster. write must write the
// state in the format of a learner's snapshot file. Install returns [ErrConflict] if the learner
// already belongs to a cluster. After any other error the state may have been installed, and it is
// safe to retry.
func (c *Client) Install(ctx context.Context, address string, write func(io.Writer) error) (i Installed, err error) {
	return c.putState(ctx, address, "/snapshot", write)
}

// InstallRecovered is like Install, for a learner that has left its cluster. The learner keeps its
// old state until the new one is durable, and then restarts in the new cluster.
func (c *Client) InstallRecovered(ctx context.Context, address string, write func(io.Writer) error) (Installed, error) {
	return c.putState(ctx, address, "/recover", write)
}

func (c *Client) putState(ctx context.Context, address, path string, write func(io.Writer) error) (i Installed,
	err error) {
	n, err := c.node(address)
	if err != nil {
		return i, err
	}
	base := n.addresses[0]
	body, pipe := io.Pipe()
	defer func() { _ = body.Close() }()
	go func() { pipe.CloseWithError(write(pipe)) }()
	httpReq, err := http.NewRequestWithContext(ctx, http.MethodPut, base+path, body)
	if err != nil {
		return i, &callError{ErrBadRequest, err}
	}
	httpReq.Header.Set("Content-Type", "application/octet-stream")
	start := time.Now()
	response, err := n.http.Do(httpReq)
	if err != nil {
		return i, noAnswerError(base, time.Since(start), err)
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(io.LimitReader(response.Body, maxAnswerBytes))
	if err == nil && response.StatusCode != http.StatusOK {
		_, err = (&request{method: http.MethodPut, idempotent: true}).refusalError(problemOf(response, text))
		return i, err
	}
	if err == nil {
		err = json.Unmarshal(text, &i)
	}
	if err != nil {
		return i, &callError{ErrUnavailable, fmt.Errorf("%s: read the answer: %w", base, err)}
	}
	return i, nil
}

// Begin asks the acceptor at address to create a cluster from the state given to [Client.Install].
// The log continues at slot b.First and log time b.Time. It is safe to repeat. It returns
// [ErrConflict] if the acceptors' disks do not allow it.
func (c *Client) Begin(ctx context.Context, address string, b paxos.Begin) (i Initialised, err error) {
	body, err := json.Marshal(b)
	if err != nil {
		return i, &callError{ErrBadRequest, err}
	}
	return c.initialise(ctx, address, request{path: "/begin", body: body})
}
