package kv

import (
	"fmt"

	"paxos/internal/base/codec"
	"paxos/internal/rsm"
	"paxos/paxos"
)

// ErrFormat is wrapped by every error for a malformed result, state or operand of a command.
var ErrFormat = rsm.ErrFormat

const resultVersion = 1

// The flags in the second byte of an encoded result.
const (
	hasFailure = 1 << iota
	hasSucceeded
	hasLease
	hasPlace
)

// EncodeResult encodes a result. Equal results have equal bytes.
func EncodeResult(r Result) []byte { return appendResult(nil, r) }

func appendResult(b []byte, r Result) []byte {
	flags := byte(0)
	mark := func(bit byte, on bool) {
		if on {
			flags |= bit
		}
	}
	mark(hasFailure, r.Failure != nil)
	mark(hasSucceeded, r.Succeeded)
	mark(hasLease, r.Lease != nil)
	mark(hasPlace, r.Place != nil)
	b = codec.PutUint(append(b, resultVersion, flags), r.Revision)
	if r.Failure != nil {
		b = codec.PutBytes(codec.PutBytes(b, r.Failure.Code), r.Failure.Detail)
	}
	if l := r.Lease; l != nil {
		b = codec.PutUint(codec.PutUint(codec.PutUint(codec.PutID(b, l.ID), l.TTL), l.Due), l.Renewal)
		b = codec.PutList(b, l.Keys, codec.PutBytes[string])
	}
	if p := r.Place; p != nil {
		b = codec.PutID(codec.PutUint(codec.PutBytes(codec.PutBytes(b, p.Name), p.Key), p.Token), p.Lease)
		b = codec.PutUint(codec.PutBytes(b, p.Value), p.Ahead)
	}
	return codec.PutList(b, r.Responses, putResponse)
}

// HasFailure reports whether the binary form of a result has a failure.
func HasFailure(b []byte) bool { return len(b) > 1 && b[1]&hasFailure != 0 }

// DecodeResult is the inverse of EncodeResult, and consumes all of b. Its error wraps ErrFormat.
func DecodeResult(b []byte) (Result, error) {
	r := codec.NewReader(b)
	if v := r.Enum(255, "version"); !r.Failed() && v != resultVersion {
		return Result{}, fmt.Errorf("%w: a result of version %d", ErrFormat, v)
	}
	flags := r.Enum(hasFailure|hasSucceeded|hasLease|hasPlace, "flags")
	res := Result{Revision: Revision(r.Uint("revision")), Succeeded: flags&hasSucceeded != 0}
	if flags&hasFailure != 0 {
		res.Failure = &Failure{r.String("code"), r.String("detail")}
	}
	if flags&hasLease != 0 {
		res.Lease = &LeaseInfo{ID: LeaseID(r.ID("lease"))}
		res.Lease.TTL, res.Lease.Due = paxos.LogTime(r.Uint("time to live")), paxos.LogTime(r.Uint("due time"))
		res.Lease.Renewal = r.Uint("renewal")
		res.Lease.Keys = codec.ReadList(&r, 1, "keys", func(r *codec.Reader) string { return r.String("key") })
	}
	if flags&hasPlace != 0 {
		res.Place = &Place{r.String("name"), r.String("key"), Revision(r.Uint("token")), LeaseID(r.ID("lease")),
			r.String("value"), r.Int("ahead")}
	}
	res.Responses = readResponses(&r, 1)
	if err := r.End(ErrFormat); err != nil {
		return Result{}, err
	}
	return res, nil
}

func putResponse(b []byte, r Response) []byte {
	b = codec.PutList(b, r.KVs, putKeyValue)
	b = codec.PutBool(codec.PutUint(b, r.Count), r.More)
	b = codec.PutBool(b, r.Txn != nil)
	if r.Txn != nil {
		b = codec.PutList(codec.PutBool(b, r.Txn.Succeeded), r.Txn.Responses, putResponse)
	}
	return b
}

func readResponses(r *codec.Reader, depth int) []Response {
	if depth > MaxDepth {
		r.Fail("responses are nested too deep")
		return nil
	}
	return codec.ReadList(r, 4, "responses", func(r *codec.Reader) Response {
		res := Response{KVs: codec.ReadList(r, 13, "keys", readKeyValue), Count: r.Int("count"), More: r.Bool("more")}
		if r.Bool("transaction") {
			res.Txn = &TxnResponse{Succeeded: r.Bool("succeeded")}
			res.Txn.Responses = readResponses(r, depth+1)
		}
		return res
	})
}

func putKeyValue(b []byte, kv KeyValue) []byte {
	b = codec.PutBytes(codec.PutBytes(b, kv.Key), kv.Value)
	return codec.PutID(codec.PutUint(codec.PutUint(codec.PutUint(b, kv.Create), kv.Mod), kv.Version), kv.Lease)
}

func readKeyValue(r *codec.Reader) KeyValue {
	return KeyValue{r.String("key"), r.String("value"), Revision(r.Uint("create revision")),
		Revision(r.Uint("mod revision")), r.Uint("version"), LeaseID(r.ID("lease"))}
}
