//go:build linux

package foreign

import (
	"fmt"
	"slices"

	"go.etcd.io/etcd/tests/v3/robustness/model"

	"paxos/internal/base/codec"
	"paxos/internal/kv"
	"paxos/paxos"
)

// The second byte of a command's body is its opcode. Opcodes are stored in logs on disk, so they never change.
var (
	opTxn = kv.Encode(kv.Txn{})[1]
	// kv.Flat is a transaction from the front ends for etcd and Consul.
	opFlat    = kv.Encode(kv.Flat{})[1]
	opGrant   = kv.Encode(kv.Grant{})[1]
	opRevoke  = kv.Encode(kv.Revoke{})[1]
	opCompact = kv.Encode(kv.Compact{})[1]
	opBundle  = kv.Encode(kv.Bundle{})[1]
)

// persistedRequests converts the cluster's log to requests for the validators of etcd's robustness tests. It uses a
// state machine only to find duplicate commands and the ids of leases. etcd's model decides the effect of each request.
func persistedRequests(log []paxos.Entry) (requests []model.EtcdRequest, _ error) {
	machine := kv.New()
	for _, entry := range log {
		outcomes, err := machine.Apply(entry)
		if err != nil {
			return nil, err
		}
		for i, o := range outcomes {
			if o.Verdict != paxos.Applied || o.Slot != entry.Slot || int(o.Position) != i {
				continue
			}
			more, err := requestsOf(entry.Value.Commands[i].Body, o.Result)
			if err != nil {
				return nil, fmt.Errorf("slot %d: %w", entry.Slot, err)
			}
			requests = append(requests, more...)
		}
	}
	return requests, nil
}

// requestsOf converts a command. Commands about sessions, versions and members yield no request.
func requestsOf(body, result []byte) (requests []model.EtcdRequest, err error) {
	r := codec.NewReader(body[2:])
	var request model.EtcdRequest
	switch body[1] {
	case opBundle:
		for range r.Length(2, "parts") {
			r.Bytes("idempotency key")
			part, err := requestsOf(r.Bytes("command"), nil)
			if err != nil {
				return nil, err
			}
			requests = append(requests, part...)
		}
		return requests, r.End(kv.ErrFormat)
	case opTxn, opFlat: // they have the same operands
		var flat kv.Flat
		flat, err = kv.DecodeFlat(slices.Concat([]byte{body[0], opFlat}, body[2:]))
		request.Type, request.Txn = model.Txn, txnOf(flat.Txn)
	case opGrant:
		granted, err := kv.DecodeResult(result)
		if err != nil || granted.Failure != nil {
			return nil, err
		}
		request.Type, request.LeaseGrant = model.LeaseGrant, &model.LeaseGrantRequest{LeaseID: int64(granted.Lease.ID)}
	case opRevoke:
		request.Type, request.LeaseRevoke = model.LeaseRevoke, &model.LeaseRevokeRequest{LeaseID: int64(r.ID("lease"))}
	case opCompact:
		request.Type, request.Compact = model.Compact, &model.CompactRequest{Revision: int64(r.Uint("revision"))}
	default:
		return nil, nil
	}
	return []model.EtcdRequest{request}, err
}

// txnOf converts a transaction. The traffic of etcd's tests compares only versions and mod revisions, and only for
// equality.
func txnOf(t kv.Txn) *model.TxnRequest {
	txn := &model.TxnRequest{OperationsOnSuccess: operationsOf(t.Then), OperationsOnFailure: operationsOf(t.Else)}
	for _, c := range t.If {
		condition := model.EtcdCondition{Key: c.Key, ExpectedRevision: int64(c.Number)}
		if c.Target == kv.TargetVersion {
			condition = model.EtcdCondition{Key: c.Key, ExpectedVersion: int64(c.Number)}
		}
		txn.Conditions = append(txn.Conditions, condition)
	}
	return txn
}

func operationsOf(ops []kv.Op) []model.EtcdOperation {
	list := make([]model.EtcdOperation, len(ops))
	for i, op := range ops {
		switch to := &list[i]; {
		case op.Put != nil:
			value := model.ToValueOrHash(op.Put.Value)
			to.Type = model.PutOperation
			to.Put = model.PutOptions{Key: op.Put.Key, Value: value, LeaseID: int64(op.Put.Lease)}
		case op.Delete != nil:
			to.Type, to.Delete = model.DeleteOperation, model.DeleteOptions{Key: op.Delete.Key}
		default:
			r := op.Range
			to.Type = model.RangeOperation
			to.Range = model.RangeOptions{Start: r.Key, End: r.End, Limit: int64(r.Limit), KeysOnly: r.KeysOnly}
		}
	}
	return list
}
