package client

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"paxos/internal/wire/httpcall"
	"paxos/paxos"
)

// paxosctl restore and import use the calls in this file. Programs do not need them.

// RestoreCommand is one command of [Client.PutBack]. It writes keys from a backup or from another store into this
// store.
type RestoreCommand struct {
	Restore        RestoreOp `json:"restore"`
	IdempotencyKey string    `json:"key,omitempty"`
}

// RestoreResult is the outcome of a [RestoreCommand].
type RestoreResult struct {
	Revision uint64
	Err      error
	// WasRepeated reports that the command was sent more than once. An earlier copy may be the cause of an ErrConflict.
	WasRepeated bool
}

// putBackTimeout is the time limit of one attempt, which may have megabytes of commands.
const putBackTimeout = 10 * time.Second

// PutBack submits restore commands in their order, and returns an outcome for each. Each command needs a condition or
// an idempotency key, because the list is repeated if its answer is lost.
func (c *Client) PutBack(ctx context.Context, commands []RestoreCommand) ([]RestoreResult, error) {
	body, err := marshal(map[string]any{"commands": commands})
	if err != nil {
		return nil, err
	}
	var list struct {
		Answers []struct {
			Written struct{ Revision paxos.Number }
			Problem *Problem
		}
	}
	req := request{method: http.MethodPost, path: "/kv", body: body, write: true, idempotent: true,
		acceptsTimeout: true, attemptTimeout: putBackTimeout}
	if err := c.retryLoop(ctx, &req, &list); err != nil {
		return nil, err
	}
	if len(list.Answers) != len(commands) {
		return nil, httpcall.NewError(ErrUnknown,
			fmt.Errorf("%d commands got %d answers", len(commands), len(list.Answers)))
	}
	results := make([]RestoreResult, len(commands))
	for i, a := range list.Answers {
		results[i] = RestoreResult{Revision: uint64(a.Written.Revision), WasRepeated: req.attempts > 1}
		if a.Problem != nil {
			_, results[i].Err = req.refusalError(a.Problem)
		}
	}
	return results, nil
}

// RaiseRevision raises the store's revision, to prepare an import from another store. Only root may call it.
func (c *Client) RaiseRevision(ctx context.Context, r RevisionRaise, opts ...WriteOption) (w Written, err error) {
	return w, c.postJSON(ctx, "/revision", r, opts, &w)
}

// GrantAs is [Client.Grant] with a chosen id. It returns [ErrConflict] if that lease exists.
func (c *Client) GrantAs(ctx context.Context, id LeaseID, ttl time.Duration, opts ...WriteOption) error {
	return c.postJSON(ctx, "/lease", map[string]any{"lease": id, "ttl_ms": ttl.Milliseconds()}, opts, &Leased{})
}

// LastChanges returns up to limit of the newest changes to a span in the store's history, and who made them.
func (c *Client) LastChanges(ctx context.Context, span KeySpan, limit int) (list KeyChanges, err error) {
	req, err := c.spanRequest(span, nil)
	if err != nil {
		return list, err
	}
	req.path = "/changes" + req.path[len("/kv"):]
	req.query.Set("limit", strconv.Itoa(limit))
	return list, c.retry(ctx, req, &list)
}
