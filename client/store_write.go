package client

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"time"
	"unicode/utf8"

	"paxos/internal/kv"
	"paxos/internal/kvjson"
	"paxos/internal/wire/httpcall"
	"paxos/paxos"
)

// WriteOption configures a write of the store. See [Key], [WithoutKey], [WithLease], [KeepLease],
// [WithTTL], [WithPrev], [WithAll], [IfRevision], [IfExists], [IfMissing] and [Fenced].
type WriteOption interface{ write(*writeOptions) }

// writeOptions holds the options of a write.
type writeOptions struct {
	key          string                                          // the idempotency key
	path         string                                          // the outcome's URL path, if the key was generated
	buf          [len("/outcome/"+paxos.CallKeyPrefix) + 26]byte // room for path; see generateKey
	isKeySet     bool                                            // Key or WithoutKey was given
	lease        LeaseID
	hasLease     bool // WithLease was given
	keepLease    bool
	ttl          *time.Duration
	keepOld      *time.Duration
	wantPrev     bool
	all          bool // WithAll was given
	match        matchKind
	modRevision  uint64 // for matchRevision
	mustBeAbsent bool
	fences       []kv.Fence
}

// matchKind is the condition in the If-Match header.
type matchKind uint8

const (
	matchAny matchKind = iota
	matchExists
	matchRevision
)

type writeOption func(*writeOptions)

func (o writeOption) write(w *writeOptions) { o(w) }

// WithoutKey sends a write without an idempotency key. If its answer is lost, the write is not
// retried and returns [ErrUnknown].
func WithoutKey() WriteOption {
	return writeOption(func(w *writeOptions) { w.key, w.isKeySet = "", true })
}

// WithLease makes a put attach the key to a lease, so that the key is deleted when the lease ends.
// A put without WithLease or [KeepLease] detaches the key.
func WithLease(lease LeaseID) WriteOption {
	return writeOption(func(w *writeOptions) { w.lease, w.hasLease = lease, true })
}

// KeepLease makes a put keep the key's current lease.
func KeepLease() WriteOption { return writeOption(func(w *writeOptions) { w.keepLease = true }) }

// WithTTL makes a put's key expire after ttl, from 1 s to a year. A later put replaces that time, or removes it unless
// it has WithTTL or [KeepLease].
func WithTTL(ttl time.Duration) WriteOption {
	return writeOption(func(w *writeOptions) { w.ttl = &ttl })
}

// WithPrev makes a put or a delete return the previous keys and values in [Written.Prev].
func WithPrev() WriteOption { return writeOption(func(w *writeOptions) { w.wantPrev = true }) }

// WithAll lets [Client.DeletePrefix] take an empty prefix, and [Client.DeleteRange] a range with an empty key. Without
// it they return [ErrBadRequest], because they might remove all keys. In a transaction, set the field All of the
// [DeleteOp] instead.
func WithAll() WriteOption { return writeOption(func(w *writeOptions) { w.all = true }) }

// IfRevision writes only if the key was last changed at revision mod. Otherwise the write returns [ErrConflict].
func IfRevision[N ~uint64](mod N) WriteOption {
	return writeOption(func(w *writeOptions) { w.match, w.modRevision = matchRevision, uint64(mod) })
}

// IfExists writes only if the key exists. Otherwise the write returns [ErrConflict].
func IfExists() WriteOption { return writeOption(func(w *writeOptions) { w.match = matchExists }) }

// IfMissing writes only if the key does not exist. Otherwise the write returns [ErrConflict].
func IfMissing() WriteOption {
	return writeOption(func(w *writeOptions) { w.mustBeAbsent = true })
}

// Fenced writes only while the named lock is held with this fencing token. Otherwise the write returns [ErrConflict],
// with a [Problem] of the kind "fenced". A write may have several fences.
func Fenced[N ~uint64](lock string, token N) WriteOption {
	return writeOption(func(w *writeOptions) {
		w.fences = append(w.fences, kv.Fence{Lock: lock, Token: kv.Revision(token)})
	})
}

// apply applies the options, and generates an idempotency key unless they set or disable it.
func (w *writeOptions) apply(opts []WriteOption) {
	for _, o := range opts {
		o.write(w)
	}
	if !w.isKeySet {
		w.generateKey()
	}
}

// generateKey makes an idempotency key in the form of a ULID (github.com/ulid/spec): the time in
// milliseconds and 80 random bits. The bits come from the system, so that the processes of a cloned
// virtual machine generate different keys. The key shares one allocation with its outcome path.
func (w *writeOptions) generateKey() {
	const letters, root = "0123456789ABCDEFGHJKMNPQRSTVWXYZ", "/outcome/"
	const timeStart, randomStart = len(root) + len(paxos.CallKeyPrefix), len(root) + len(paxos.CallKeyPrefix) + 10
	text := append(append(w.buf[:0], root...), paxos.CallKeyPrefix...)[:len(w.buf)]
	now := uint64(time.Now().UnixMilli())
	for i := randomStart - 1; i >= timeStart; i-- {
		text[i] = letters[now%32]
		now /= 32
	}
	_, _ = rand.Read(text[randomStart:]) // it never fails
	for i, b := range text[randomStart:] {
		text[randomStart+i] = letters[b%32]
	}
	w.path = string(text)
	w.key = w.path[len(root):]
}

// outcomePath returns "" if the write has no idempotency key.
func (w *writeOptions) outcomePath() string {
	if w.path != "" || w.key == "" {
		return w.path
	}
	return outcomePath(w.key)
}

func writeRequest(method, path string, body []byte, opts []WriteOption) request {
	var w writeOptions
	w.apply(opts)
	req := request{method: method, path: path, body: body, write: true, idempotent: w.key != "", acceptsTimeout: true}
	w.addTo(&req)
	return req
}

func (w *writeOptions) addTo(req *request) {
	req.header, req.query = http.Header{}, url.Values{}
	if w.key != "" {
		req.header.Set("Idempotency-Key", w.key)
	}
	if w.hasLease {
		req.query.Set("lease", w.lease.String())
	}
	if w.keepLease {
		req.query.Set("keep_lease", "")
	}
	if w.ttl != nil {
		req.query.Set("ttl", w.ttl.String())
	}
	if w.keepOld != nil {
		req.query.Set("keep_old", w.keepOld.String())
	}
	if w.wantPrev {
		req.query.Set("prev", "")
	}
	switch w.match {
	case matchExists:
		req.header.Set("If-Match", "*")
	case matchRevision:
		req.header.Set("If-Match", `"`+number(w.modRevision)+`"`)
	}
	if w.mustBeAbsent {
		req.header.Set("If-None-Match", "*")
	}
	for _, f := range w.fences {
		req.header.Add(HeaderFence, url.PathEscape(f.Lock)+":"+number(f.Token))
	}
}

// write sends a write until its outcome is known or ctx ends.
func (c *Client) write(ctx context.Context, req request, answer any) error {
	return c.writeWithKey(ctx, req.header.Get("Idempotency-Key"), &req, answer)
}

func (c *Client) writeWithKey(ctx context.Context, key string, req *request, answer any) error {
	if !utf8.ValidString(key) {
		return httpcall.NewError(ErrBadRequest, errors.New("idempotency keys must be UTF-8 text"))
	}
	err := c.retryLoop(ctx, req, answer)
	if err != nil && key != "" {
		return &keyedError{err, key}
	}
	return err
}

// Put sets a key to a value. Both may hold any bytes, but the key must not be empty. On success the
// write is applied and on the disks of a quorum of acceptors.
//
// If an answer is lost or the cluster is unavailable, Put retries until ctx ends; the write still
// takes effect at most once. If time runs out, Put returns [ErrUnavailable] if every attempt was
// refused, and [ErrUnknown] otherwise. All writes of the store behave this way.
func (c *Client) Put(ctx context.Context, key, value string, opts ...WriteOption) (w Written, err error) {
	if err := checkKey(key); err != nil {
		return w, err
	}
	ch := newChange(kindPut)
	ch.key, ch.value = key, value
	return c.submitChange(ctx, ch, opts)
}

// Create is like [Client.Put], but returns [ErrConflict] if the key exists.
func (c *Client) Create(ctx context.Context, key, value string, opts ...WriteOption) (Written, error) {
	return c.Put(ctx, key, value, append(slices.Clip(opts), IfMissing())...)
}

// Delete removes a key. A missing key is not an error: [Written.Deleted] is then 0.
func (c *Client) Delete(ctx context.Context, key string, opts ...WriteOption) (Written, error) {
	return c.DeleteRange(ctx, One(key), opts...)
}

// DeletePrefix removes the keys that begin with prefix, in one revision. An empty prefix needs [WithAll].
func (c *Client) DeletePrefix(ctx context.Context, prefix string, opts ...WriteOption) (Written, error) {
	return c.DeleteRange(ctx, Prefix(prefix), opts...)
}

// DeleteRange removes the keys of a span, in one revision. A span without a lower bound needs [WithAll].
func (c *Client) DeleteRange(ctx context.Context, span KeySpan, opts ...WriteOption) (w Written, err error) {
	if _, _, err := pathAndQuery(span); err != nil {
		return w, err
	}
	ch := newChange(kindDelete)
	ch.key, ch.span = span.Key, span
	return c.submitChange(ctx, ch, opts)
}

// Swap sets a key to value if its current value is old. If the key differs or is missing, Swap
// returns [ErrConflict], and [Problem.Current] holds the key if it exists.
func (c *Client) Swap(ctx context.Context, key, old, value string, opts ...WriteOption) (w Written, err error) {
	if err := checkKey(key); err != nil {
		return w, err
	}
	ch := newChange(kindSwap)
	ch.key, ch.old, ch.value = key, old, value
	return c.submitChange(ctx, ch, opts)
}

// Increment adds by to a key whose value is a decimal int64, and returns the sum in [Written.Key].
// A missing key counts as 0. It returns [ErrConflict] if the value is not such a number or the sum
// overflows.
func (c *Client) Increment(ctx context.Context, key string, by int64, opts ...WriteOption) (w Written, err error) {
	if err := checkKey(key); err != nil {
		return w, err
	}
	ch := newChange(kindIncrement)
	ch.key, ch.delta = key, by
	return c.submitChange(ctx, ch, opts)
}

// Append adds item, encoded as JSON, to a key whose value is a JSON array, and returns the new
// length in [Written.Count]. A missing key counts as []. It returns [ErrConflict] if the value is
// not an array.
func (c *Client) Append(ctx context.Context, key string, item any, opts ...WriteOption) (w Written, err error) {
	path, err := keyPath(key)
	if err != nil {
		return w, err
	}
	err = c.postJSON(ctx, path, map[string]any{"append": item}, opts, &w)
	return w, err
}

func (c *Client) postJSON(ctx context.Context, path string, in any, opts []WriteOption, answer any) error {
	return c.sendJSON(ctx, http.MethodPost, path, in, opts, answer)
}

func (c *Client) sendJSON(ctx context.Context, method, path string, in any, opts []WriteOption, answer any) error {
	body, err := marshal(in)
	if err != nil {
		return httpcall.NewError(ErrBadRequest, err)
	}
	return c.write(ctx, writeRequest(method, path, body, opts), answer)
}

// Txn executes a transaction atomically, in one revision. A failed condition is not an error: Else
// is executed, and [Written.Succeeded] is false. [Written.Responses] has one result per executed
// operation.
func (c *Client) Txn(ctx context.Context, txn Txn, opts ...WriteOption) (w Written, err error) {
	ch := newChange(kindTxn)
	ch.input = txn
	return c.submitChange(ctx, ch, opts)
}

// TxnJSON is like [Client.Txn], but takes the JSON body of POST /txn.
func (c *Client) TxnJSON(ctx context.Context, txn json.RawMessage, opts ...WriteOption) (w Written, err error) {
	var decoded Txn
	_ = json.Unmarshal(txn, &decoded) // the service explains what is malformed
	if err := kvjson.CheckDeletes(&decoded); err != nil {
		return w, httpcall.NewError(ErrBadRequest, err)
	}
	err = c.write(ctx, writeRequest(http.MethodPost, "/txn", txn, opts), &w)
	return w, err
}

// RevisionBefore finds the revision that lies n revisions before the current one, to read at it or to
// [Client.Compact] to it. Do not subtract n yourself: an import from etcd makes the store skip revisions.
func (c *Client) RevisionBefore(ctx context.Context, n uint64, opts ...ReadOption) (r PastRevision, err error) {
	req := c.readRequest("/revision", opts)
	req.query.Set("back", number(n))
	err = c.retry(ctx, req, &r)
	return r, err
}

// Compact discards the history before a revision. Reads and watches of older revisions then return
// [ErrCompacted], and so does Compact if that history is already discarded. Current keys are not
// affected.
func (c *Client) Compact(ctx context.Context, revision uint64, opts ...WriteOption) (r Compacted, err error) {
	err = c.postJSON(ctx, "/compact", map[string]string{"revision": number(revision)}, opts, &r)
	return r, err
}
