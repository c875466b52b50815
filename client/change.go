package client

import (
	"context"
	"maps"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"paxos/client/api"
	"paxos/internal/base/codec"
	"paxos/internal/kv"
	"paxos/internal/kvjson"
	"paxos/internal/wire"
	"paxos/internal/wire/httpcall"
	"paxos/paxos"
)

// A write reaches a client service in one of two forms. As an HTTP request, it is translated into a transaction by the
// service. Over a stream, a long-lived connection that carries many binary commands, the Client must build that
// transaction itself. This file builds both forms, and makes their answers look the same. The functions of kvjson
// convert the state machine's types to the JSON types of the REST API.

// command is a write that can be sent over a stream as well as by HTTP.
type command interface {
	idempotencyKey() string
	// outcomePath returns the URL path at which the command's outcome can be looked up. It returns "" if the path must
	// be built from the command's session and sequence number.
	outcomePath() string
	appendBody(b []byte) []byte
	// setResult decodes the state machine's result. If the error is a *Problem, the command changed nothing.
	setResult(result []byte, c Command) error
	// mapProblem converts a stream's Problem (an error response) to the one that HTTP would have returned.
	mapProblem(p *Problem) *Problem
	// fillHTTP sets the method, path, headers and body with which req goes by HTTP.
	fillHTTP(req *request)
}

// ensureHTTP fills in the HTTP fields of a request that so far has only its stream form.
func (req *request) ensureHTTP() {
	if req.method == "" {
		req.command.fillHTTP(req)
	}
}

type changeKind uint8

const (
	kindPut changeKind = iota
	kindDelete
	kindSwap
	kindIncrement
	kindTxn
)

// change is a write to the store. Over a stream it is the same transaction that a client service builds from the HTTP
// request; a test in internal/frontend/rest compares the two. The fields after txn hold the parts of that transaction,
// so that a pooled change needs no allocation for them.
type change struct {
	writeOptions
	kind            changeKind
	key, old, value string
	delta           int64
	span            KeySpan
	input           Txn // the caller's transaction, for kindTxn
	answer          Written
	req             request

	txn           kv.Txn
	then          [2]kv.Op
	orElse        [1]kv.Op
	compares      [3]kv.Compare
	put           kv.Put
	del           kv.Delete
	increment     kv.Increment
	readAfterPut  kv.Range // reads the key after a put
	readOnFailure kv.Range // reads the current key if a condition fails
}

var changePool = sync.Pool{New: func() any { return new(change) }}

func newChange(kind changeKind) *change {
	ch := changePool.Get().(*change)
	ch.kind = kind
	return ch
}

// submitChange sends ch until its outcome is known or ctx ends. The caller must not use ch afterwards.
func (c *Client) submitChange(ctx context.Context, ch *change, opts []WriteOption) (Written, error) {
	ch.writeOptions.apply(opts)
	req := &ch.req
	*req = request{write: true, idempotent: ch.writeOptions.key != "", acceptsTimeout: true}
	if ch.streamable() && ch.build() {
		req.command = ch
		c.writeStreams.countCall()
	} else if err := ch.toHTTP(req); err != nil {
		return Written{}, err
	}
	err := c.writeWithKey(ctx, ch.writeOptions.key, req, &ch.answer)
	answer := ch.answer
	*ch = change{}
	changePool.Put(ch)
	return answer, err
}

// streamable reports whether the options can go over a stream. Invalid options go by HTTP, so that the service reports
// the error. So does a TTL, which only the service checks.
func (w *writeOptions) streamable() bool {
	for _, f := range w.fences {
		if f.Lock == "" || f.Token == 0 || !utf8.ValidString(f.Lock) {
			return false
		}
	}
	return w.ttl == nil && (!w.hasLease || !w.keepLease) && isHeaderSafe(w.key)
}

// isHeaderSafe reports whether text passes through an HTTP header unchanged.
func isHeaderSafe(text string) bool {
	for i := range len(text) {
		if text[i] < ' ' || text[i] == 0x7f {
			return false
		}
	}
	return utf8.ValidString(text) && strings.Trim(text, " ") == text
}

// txnConverter converts the Client's own transactions. It leaves size limits to the service.
var txnConverter = kvjson.TxnReader{KeyBytes: math.MaxInt, ValueBytes: math.MaxInt, IsLocal: true}

// build builds ch.txn and reports whether it is equivalent to the HTTP request.
func (ch *change) build() bool {
	noPutOptions := !ch.hasLease && !ch.keepLease && !ch.wantPrev // only a put may have all of these options
	ch.txn = kv.Txn{Fences: ch.fences, If: ch.compares[:0], Then: ch.then[:0]}
	key := kv.Span{Key: ch.key}
	switch ch.kind {
	case kindPut:
		ch.put = kv.Put{Key: ch.key, Value: ch.value, Lease: ch.lease, KeepLease: ch.keepLease, Prev: ch.wantPrev}
	case kindSwap:
		ch.put = kv.Put{Key: ch.key, Value: ch.value, KeepLease: true}
	case kindIncrement:
		ch.increment = kv.Increment{Key: ch.key, By: ch.delta}
		ch.txn.Then = append(ch.txn.Then, kv.Op{Increment: &ch.increment})
	case kindDelete:
		noPutOptions = !ch.hasLease && !ch.keepLease
		del, err := txnConverter.Delete(&DeleteOp{KeySpan: ch.span, Prev: ch.wantPrev})
		if err != nil || del.End != "" && (ch.match != matchAny || ch.mustBeAbsent) {
			return false
		}
		key, ch.del = kv.Span{Key: del.Key}, del
		ch.txn.Then = append(ch.txn.Then, kv.Op{Delete: &ch.del})
	case kindTxn:
		t, err := txnConverter.Txn(&ch.input)
		t.Fences = append(t.Fences, ch.fences...)
		ch.txn = t
		return err == nil && noPutOptions && ch.match == matchAny && !ch.mustBeAbsent
	}
	if ch.kind == kindPut || ch.kind == kindSwap {
		ch.readAfterPut = kv.Range{Span: key, KeysOnly: true}
		ch.txn.Then = append(ch.txn.Then, kv.Op{Put: &ch.put}, kv.Op{Range: &ch.readAfterPut})
	}
	ch.addConditions(key)
	return noPutOptions || ch.kind == kindPut
}

// addConditions adds the write's conditions on key to ch.txn. A missing key has the modification revision 0.
func (ch *change) addConditions(key kv.Span) {
	compares := ch.txn.If
	switch ch.match {
	case matchExists:
		compares = append(compares, kv.Compare{Span: key, Target: kv.TargetMod, Relation: kv.NotEqual})
	case matchRevision:
		compares = append(compares,
			kv.Compare{Span: key, Target: kv.TargetMod, Relation: kv.Equal, Number: ch.modRevision})
	}
	if ch.mustBeAbsent {
		compares = append(compares, kv.Compare{Span: key, Target: kv.TargetMod, Relation: kv.Equal})
	}
	if ch.kind == kindSwap {
		compares = append(compares, kv.Compare{Span: key, Target: kv.TargetValue, Relation: kv.Equal, Value: ch.old})
	}
	ch.txn.If = compares
	if len(compares) > 0 {
		ch.readOnFailure = kv.Range{Span: key}
		ch.orElse[0] = kv.Op{Range: &ch.readOnFailure}
		ch.txn.Else = ch.orElse[:]
	}
}

func (ch *change) idempotencyKey() string { return ch.writeOptions.key }

func (ch *change) appendBody(b []byte) []byte { return kv.AppendTxn(b, ch.txn) }

func (ch *change) outcomePath() string { return ch.writeOptions.outcomePath() }

// setResult implements command. It builds ch.answer from the responses to the operations that build has chosen. The
// first response has the previous keys, if they were asked for, and the last has the written key. That key is shown
// without its value after a put or a swap, which have two responses, and with it after an increment, which has one.
func (ch *change) setResult(result []byte, c Command) error {
	if ch.kind == kindPut || ch.kind == kindSwap {
		if revision, k, ok := kv.WrittenKey(result, ch.key); ok {
			key := kvjson.KeyToJSON(k, true)
			ch.answer = Written{Revision: paxos.Number(revision), Succeeded: true, Key: &key, Command: c}
			return nil
		}
	}
	r, err := kv.DecodeResult(result)
	if err != nil {
		return err
	}
	if !r.Succeeded && ch.kind != kindTxn {
		return conditionFailed(c, r.Responses)
	}
	out := Written{Revision: paxos.Number(r.Revision), Succeeded: r.Succeeded, Command: c}
	n := len(r.Responses)
	switch {
	case ch.kind == kindTxn:
		out.Responses = withoutEmpty(kvjson.ResponsesToJSON(r.Responses, kvjson.Branch(ch.txn, r.Succeeded)))
	case n == 0:
	case ch.kind == kindDelete:
		out.Deleted = paxos.Number(r.Responses[0].Count)
	case len(r.Responses[n-1].KVs) > 0:
		key := kvjson.KeyToJSON(r.Responses[n-1].KVs[0], n > 1)
		out.Key = &key
	}
	if ch.wantPrev && n > 0 {
		for _, k := range r.Responses[0].KVs {
			out.Prev = append(out.Prev, kvjson.KeyToJSON(k, false))
		}
	}
	ch.answer = out
	return nil
}

// conditionFailed returns the problem with which /kv answers a failed condition. read holds the current key.
func conditionFailed(c Command, read []kv.Response) *Problem {
	p := &Problem{Type: api.ProblemPrefix + "condition-failed", Title: http.StatusText(http.StatusPreconditionFailed),
		Status: http.StatusPreconditionFailed,
		Detail: "the key is not as the request demands",
		Hint:   "nothing was changed; the field current shows the key, if it exists"}
	if len(read) > 0 && len(read[0].KVs) > 0 {
		current := kvjson.KeyToJSON(read[0].KVs[0], false)
		p.Current = &current
	}
	p.Session, p.Sequence, p.Key, p.Outcome = &c.Session, &c.Sequence, c.IdempotencyKey, c.Outcome
	return p
}

func (ch *change) mapProblem(p *Problem) *Problem {
	// Only the read in the Else branch can make the result that large, so a condition failed.
	if p.Kind() == "result-too-large" && ch.kind != kindTxn && len(ch.txn.If) > 0 && !ch.wantPrev &&
		p.Session != nil && p.Sequence != nil {
		return conditionFailed(Command{Session: *p.Session, Sequence: *p.Sequence, IdempotencyKey: p.Key, Outcome: p.Outcome}, nil)
	}
	return p
}

func (ch *change) fillHTTP(req *request) {
	if err := ch.toHTTP(req); err != nil {
		// Every change that build accepts has an HTTP form.
		panic("client: " + err.Error())
	}
}

// toHTTP fills in the method, path, headers and body of the equivalent HTTP request.
func (ch *change) toHTTP(req *request) (err error) {
	ch.addTo(req)
	var text any
	switch ch.kind {
	case kindPut:
		req.method, req.path, req.body = http.MethodPut, "/kv/"+escapeKey(ch.key), []byte(ch.value)
		req.header.Set("Content-Type", "application/octet-stream")
		return nil
	case kindDelete:
		return ch.deleteToHTTP(req)
	case kindSwap:
		in := map[string]any{}
		textOrBytes(in, "old", ch.old)
		textOrBytes(in, "new", ch.value)
		req.path, text = "/kv/"+escapeKey(ch.key), map[string]any{"swap": in}
	case kindIncrement:
		req.path, text = "/kv/"+escapeKey(ch.key), map[string]any{"increment": strconv.FormatInt(ch.delta, 10)}
	case kindTxn:
		if err := kvjson.CheckDeletes(&ch.input); err != nil {
			return httpcall.NewError(ErrBadRequest, err)
		}
		req.path, text = "/txn", ch.input.Shown()
	}
	req.method = http.MethodPost
	if req.body, err = marshal(text); err != nil {
		return httpcall.NewError(ErrBadRequest, err)
	}
	return nil
}

// deleteToHTTP is toHTTP for a delete. It refuses an unconfirmed delete of all keys without asking the service, and
// sends the word all only where it is needed.
func (ch *change) deleteToHTTP(req *request) error {
	if span, err := txnConverter.Span(ch.span); err == nil {
		if err = kvjson.CheckDelete(span, false); err != nil && !ch.all {
			return httpcall.NewError(ErrBadRequest, err)
		} else if err != nil {
			req.query.Set("all", "")
		}
	}
	path, query, err := pathAndQuery(ch.span)
	req.method, req.path = http.MethodDelete, path
	maps.Copy(req.query, query)
	return err
}

// textOrBytes stores value in a JSON object: under name if it is UTF-8, and otherwise under name_base64.
func textOrBytes(in map[string]any, name, value string) {
	if utf8.ValidString(value) {
		in[name] = value
	} else {
		in[name+"_base64"] = []byte(value)
	}
}

func outcomePath(key string) string { return "/outcome/" + url.PathEscape(key) }

// outcomeAndToken returns the path of a command's outcome, and a session token for reads that must
// see the command. If path is empty, it builds one from the command's session and sequence number.
func outcomeAndToken(path string, applied wire.Applied) (outcome, token string) {
	var buf [80]byte
	b := buf[:0]
	if path == "" {
		b = codec.AppendHex(append(b, "/outcome/"...), uint64(applied.Name.Session))
		b = strconv.AppendUint(append(b, '/'), uint64(applied.Name.Sequence), 10)
	}
	n := len(b)
	text := string(codec.AppendHex(b, uint64(applied.Slot)))
	if path == "" {
		path = text[:n]
	}
	return path, text[n:]
}

// withoutEmpty sets empty lists to nil, so that the answers equal those decoded from JSON.
func withoutEmpty(answers []OpAnswer) []OpAnswer {
	if len(answers) == 0 {
		return nil
	}
	for i := range answers {
		a := &answers[i]
		if len(a.Keys) == 0 {
			a.Keys = nil
		}
		if len(a.Prev) == 0 {
			a.Prev = nil
		}
		if a.Txn != nil && withoutEmpty(a.Txn.Responses) == nil {
			a.Txn.Responses = []OpAnswer{}
		}
	}
	return answers
}
