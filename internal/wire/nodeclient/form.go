package nodeclient

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"time"

	"paxos/client/api"
	"paxos/internal/base/sleep"
	"paxos/internal/wire/httpcall"
	"paxos/paxos"
)

// Initialise asks an acceptor to create the cluster, which happens only once. It returns httpcall.ErrConflict if the
// acceptors' disks do not allow it.
func (c *Client) Initialise(ctx context.Context, address string) (paxos.Initialised, error) {
	return c.initialise(ctx, address, post("/init"), nil)
}

// ForceInitialise is like Initialise, but does not wait for listed learners that do not answer. Such a learner may have
// the only copy of an earlier cluster's state, and cannot join the new cluster with it.
func (c *Client) ForceInitialise(ctx context.Context, address string) (paxos.Initialised, error) {
	req := post("/init")
	req.Query = url.Values{"force": {"true"}}
	return c.initialise(ctx, address, req, nil)
}

// Begin is like Initialise, but creates the cluster from the state given to Install. The log continues at slot b.First
// and log time b.Time. It is safe to repeat.
func (c *Client) Begin(ctx context.Context, address string, b paxos.Begin) (paxos.Initialised, error) {
	return c.initialise(ctx, address, post("/begin"), b)
}

func (c *Client) initialise(ctx context.Context, address string, req httpcall.Request,
	body any) (i paxos.Initialised, err error) {
	req.OKStatus = http.StatusConflict
	if err = c.Call(ctx, address, withDeadline(ctx, req), body, &i); err == nil && i.Progress == paxos.InitRefused {
		err = req.Refusal(&api.Problem{Title: http.StatusText(req.OKStatus), Status: req.OKStatus, Detail: i.Why})
	}
	return i, err
}

// FormRequest asks one acceptor to form the cluster, as Initialise does.
type FormRequest func(ctx context.Context, address string) (paxos.Initialised, error)

// The pauses between two requests of Form, and the time limit of one.
const (
	firstFormPause     = 50 * time.Millisecond
	longestFormPause   = 200 * time.Millisecond
	formRequestTimeout = 2 * time.Second
)

// Form sends request to the acceptors in turn, until one reports that the cluster is formed, or refuses. After each
// other outcome it calls pending with the acceptors that have not answered yet, or with the request's error. An error
// of pending ends Form. If ctx ends first, Form returns ErrNotFormed.
func Form(ctx context.Context, acceptors []string, request FormRequest,
	pending func(waiting []paxos.NodeID, err error) error) (paxos.Initialised, error) {
	for try := range sleep.Tries(ctx, firstFormPause, longestFormPause) {
		requestCtx, cancel := context.WithTimeout(ctx, formRequestTimeout)
		result, err := request(requestCtx, acceptors[try%len(acceptors)])
		cancel()
		if err == nil && result.Progress != paxos.InitForming || errors.Is(err, httpcall.ErrConflict) ||
			errors.Is(err, httpcall.ErrBadRequest) || errors.Is(err, httpcall.ErrNotFound) {
			return result, err
		}
		if err := pending(result.Waiting, err); err != nil {
			return result, err
		}
	}
	return paxos.Initialised{}, ErrNotFormed
}

// ErrNotFormed means that the context of Form has ended. The acceptors may still form the cluster.
var ErrNotFormed = errors.New("the cluster is not formed yet")

// Install gives a learner the initial state of a new cluster. write must write the state in the format of a learner's
// snapshot file. Install returns httpcall.ErrConflict if the learner already belongs to a cluster. After any other
// error the state may have been installed, and it is safe to retry.
func (c *Client) Install(ctx context.Context, address string, write func(io.Writer) error) error {
	return c.putState(ctx, address, "/snapshot", write)
}

// InstallRecovered is like Install, for a learner that has left its cluster. The learner keeps its old state until the
// new one is durable, and then restarts in the new cluster.
func (c *Client) InstallRecovered(ctx context.Context, address string, write func(io.Writer) error) error {
	return c.putState(ctx, address, "/recover", write)
}

func (c *Client) putState(ctx context.Context, address, path string, write func(io.Writer) error) error {
	body, pipe := io.Pipe()
	defer func() { _ = body.Close() }()
	go func() { pipe.CloseWithError(write(pipe)) }()
	req := putBytes(path, body)
	text, _, err := c.do(ctx, address, req)
	if err != nil {
		return err
	}
	return decode(req, address, text, &api.Installed{})
}
