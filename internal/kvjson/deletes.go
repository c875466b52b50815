package kvjson

import (
	"errors"
	"math"

	"paxos/client/api"
	"paxos/internal/kv"
)

var errNeedsAll = errors.New(`the prefix or the start of the range is empty, so this may delete all keys: ` +
	`is a variable not set? To confirm it, add &all to the URL, "all":true to the JSON, --all to paxosctl del, ` +
	`or client.WithAll in Go`)

// CheckDelete refuses to delete a range without a lower bound, unless the caller has said all. An unset variable
// results in such a range, and whatever its end is, it may hold all keys.
//
// Every delete of the store's own API passes this guard before it becomes a command. The state machine cannot have the
// guard, because it gets the same command from old logs, and from the APIs of etcd and Consul.
func CheckDelete(span kv.Span, all bool) error {
	first := kv.Prefix("\x00") // this prefix also starts at the first key, but it is not empty
	if !all && span.Key == first.Key && (span.End == "\x00" || span.End > first.End) {
		return errNeedsAll
	}
	return nil
}

// CheckDeletes applies [CheckDelete] to the deletes of a transaction and of its nested ones. It ignores all other
// faults, so that the Go client can call it for any transaction.
func CheckDeletes(t *api.Txn) error { return checkDeletes(t, 1) }

func checkDeletes(t *api.Txn, depth int) (err error) {
	unlimited := TxnReader{KeyBytes: math.MaxInt}
	for _, ops := range [][]api.Operation{t.Then, t.Else} {
		for _, o := range ops {
			if o.Delete != nil {
				_, err = unlimited.Delete(o.Delete)
			} else if o.Txn != nil && depth < kv.MaxDepth {
				err = checkDeletes(o.Txn, depth+1)
			}
			if errors.Is(err, errNeedsAll) {
				return err
			}
		}
	}
	return nil
}

// Delete converts a delete, and applies [CheckDelete] to it.
func (r *TxnReader) Delete(in *api.DeleteOp) (kv.Delete, error) {
	span, err := r.Span(in.KeySpan)
	switch {
	case err != nil:
	case in.All && span.End == "":
		err = errors.New("all requires prefix or end")
	default:
		err = CheckDelete(span, in.All && !r.IsLocal)
	}
	return kv.Delete{Span: span, Prev: in.Prev}, err
}
