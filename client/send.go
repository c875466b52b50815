package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"unicode/utf8"

	"paxos/internal/kv"
	"paxos/internal/wire/httpcall"
	"paxos/paxos"
)

// SendOption configures [Client.Send]. See [Key] and [NoWait].
type SendOption interface{ send(*sendOptions) }

type sendOption func(*sendOptions)

func (o sendOption) send(s *sendOptions) { o(s) }

type sendOptions struct {
	key    string
	noWait bool
}

// KeyOption is both a [SendOption] and a [WriteOption]. See [Key].
type KeyOption string

func (k KeyOption) send(s *sendOptions)   { s.key = string(k) }
func (k KeyOption) write(w *writeOptions) { w.key, w.isKeySet = string(k), true }

// Key sets the idempotency key of a send or a write. However often it is sent under that key,
// through any service, it takes effect once and returns the first result. Use a new key for each
// write: reusing one for a different write returns [ErrConflict].
//
// Writes of the store generate a key by default. Set one to be able to repeat a write after your
// process restarts. The cluster remembers a key for 24 hours of log time, or for 10 minutes if it
// begins with [paxos.CallKeyPrefix].
func Key(key string) KeyOption { return KeyOption(key) }

// NoWait makes Send return, with Status "pending", as soon as the service has the value. The
// service keeps trying for up to a minute. Use [Client.Outcome] or [Client.OutcomeOf] to learn the
// result.
func NoWait() SendOption { return sendOption(func(s *sendOptions) { s.noWait = true }) }

// Send appends a value to the log. The value is any UTF-8 string, and may be empty. On success it
// is chosen, applied, and on the disks of a quorum of acceptors, in the returned slot.
//
// Without a [Key], a lost connection returns [ErrUnknown] at once. With one, Send first tries the
// other services.
func (c *Client) Send(ctx context.Context, value string, opts ...SendOption) (Sent, error) {
	var s sendOptions
	for _, o := range opts {
		o.send(&s)
	}
	if !utf8.ValidString(value) || !utf8.ValidString(s.key) {
		return Sent{}, httpcall.NewError(ErrBadRequest, errors.New("values and keys must be UTF-8 text"))
	}
	w := &sendCommand{value: value, key: s.key}
	req := request{write: true, idempotent: s.key != "", acceptsTimeout: !s.noWait}
	if !s.noWait && isHeaderSafe(s.key) {
		req.command = w
		c.writeStreams.countCall()
	} else {
		w.fillHTTP(&req)
	}
	if s.noWait {
		req.query = url.Values{"wait": {"none"}}
	}
	err := c.call(ctx, req, &w.sent)
	return w.sent, err
}

// sendCommand implements the interface command for Send, so that the value can go over a stream or by HTTP.
type sendCommand struct {
	value, key string
	sent       Sent
}

func (w *sendCommand) idempotencyKey() string { return w.key }

func (w *sendCommand) appendBody(b []byte) []byte { return append(b, kv.Append(w.value)...) }

func (w *sendCommand) outcomePath() string {
	if w.key == "" {
		return ""
	}
	return outcomePath(w.key)
}

func (w *sendCommand) setResult(result []byte, c Command) error {
	r, err := kv.DecodeResult(result)
	if err != nil {
		return err
	}
	w.sent = Sent{Slot: c.Slot, Position: c.Position, Session: c.Session, Sequence: c.Sequence, Key: w.key, Status: "applied",
		Outcome: c.Outcome, Client: c.Client, Revision: paxos.Number(r.Revision), SessionToken: c.SessionToken}
	return nil
}

func (w *sendCommand) mapProblem(p *Problem) *Problem { return p }

func (w *sendCommand) fillHTTP(req *request) {
	body, err := marshal(struct {
		Value string `json:"value"`
		Key   string `json:"key,omitempty"`
	}{w.value, w.key})
	if err != nil {
		panic("client: encode a value as JSON: " + err.Error())
	}
	req.method, req.path, req.body = http.MethodPost, "/send", body
}

func marshal(v any) ([]byte, error) {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	err := enc.Encode(v)
	return b.Bytes(), err
}

// Outcome returns the outcome of the command with the idempotency key, as far as one learner has
// applied the log. A command whose Status is "not-seen" may still be applied later.
func (c *Client) Outcome(ctx context.Context, key string) (o Outcome, err error) {
	return o, c.call(ctx, request{method: http.MethodGet, path: outcomePath(key), idempotent: true}, &o)
}

// OutcomeOf is like [Client.Outcome], but identifies the command by session and sequence. [Sent]
// has them, and so does the [Problem] of an [ErrUnknown].
func (c *Client) OutcomeOf(ctx context.Context, session paxos.SessionID, sequence paxos.Sequence) (o Outcome, err error) {
	return o, c.call(ctx, request{method: http.MethodGet, path: commandPath(session, sequence), idempotent: true}, &o)
}

// Burn ensures that no command with the idempotency key is applied from now on. The returned Status
// is "burnt", or "applied" if the command was already applied; Burn does not undo it.
func (c *Client) Burn(ctx context.Context, key string) (o Outcome, err error) {
	return o, c.call(ctx, burnRequest(outcomePath(key)), &o)
}

// burn is Burn with retries.
func (c *Client) burn(ctx context.Context, key string) (o Outcome, err error) {
	return o, c.retry(ctx, burnRequest(outcomePath(key)), &o)
}

func burnRequest(path string) request {
	return request{method: http.MethodDelete, path: path, write: true, idempotent: true, acceptsTimeout: true}
}

// BurnOf is like [Client.Burn], but identifies the command by session and sequence.
func (c *Client) BurnOf(ctx context.Context, session paxos.SessionID, sequence paxos.Sequence) (o Outcome, err error) {
	return o, c.call(ctx, burnRequest(commandPath(session, sequence)), &o)
}

func commandPath(session paxos.SessionID, sequence paxos.Sequence) string {
	return fmt.Sprintf("/outcome/%v/%d", session, sequence)
}
