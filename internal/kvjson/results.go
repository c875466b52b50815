package kvjson

import (
	"unicode/utf8"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/paxos"
)

// KeyToJSON converts a key of the state machine to its JSON form. If omitValue is true, it omits the value.
func KeyToJSON(k kv.KeyValue, omitValue bool) api.KV {
	out := api.KV{Key: k.Key, KeyBase64: api.BinaryKey(k.Key), Create: paxos.Number(k.Create), Mod: paxos.Number(k.Mod),
		Version: paxos.Number(k.Version)}
	if k.Lease != 0 {
		lease := k.Lease
		out.Lease = &lease
	}
	switch {
	case omitValue:
	case utf8.ValidString(k.Value):
		value := k.Value
		out.Value = &value
	default:
		out.ValueBase64 = []byte(k.Value)
	}
	return out
}

// KeysToJSON applies [KeyToJSON] to a list.
func KeysToJSON(list []kv.KeyValue, omitValue bool) []api.KV {
	out := make([]api.KV, len(list))
	for i, k := range list {
		out[i] = KeyToJSON(k, omitValue)
	}
	return out
}

// ResponsesToJSON converts the responses to the operations ops to their JSON form. If ops is nil, as for a stored
// outcome, all returned keys go into OpAnswer.Keys.
func ResponsesToJSON(list []kv.Response, ops []kv.Op) []api.OpAnswer {
	out := make([]api.OpAnswer, len(list))
	for i, r := range list {
		var op kv.Op
		if i < len(ops) {
			op = ops[i]
		}
		a := &out[i]
		switch {
		case r.Txn != nil:
			a.Txn = &api.TxnAnswer{Succeeded: r.Txn.Succeeded}
			var inner []kv.Op
			if op.Txn != nil {
				inner = Branch(*op.Txn, r.Txn.Succeeded)
			}
			a.Txn.Responses = ResponsesToJSON(r.Txn.Responses, inner)
		case op.Put != nil:
			a.Prev = KeysToJSON(r.KVs, false)
		case op.Delete != nil:
			a.Prev, a.Deleted = KeysToJSON(r.KVs, false), paxos.Number(r.Count)
		case (op.Increment != nil || op.Append != nil) && len(r.KVs) > 0:
			key := KeyToJSON(r.KVs[0], op.Append != nil)
			a.Key, a.Count = &key, paxos.Number(r.Count)
		default:
			omitValue := op.Range != nil && op.Range.KeysOnly
			if op.Range == nil && r.More && len(r.KVs) == 1 && r.KVs[0].Value == "" {
				omitValue = true // this is usually an append's response, in which More says that the value is left out
			}
			a.Keys, a.Count, a.More = KeysToJSON(r.KVs, omitValue), paxos.Number(r.Count), r.More
		}
	}
	return out
}

// Branch returns the operations that t executed: Then if it succeeded, and Else otherwise.
func Branch(t kv.Txn, succeeded bool) []kv.Op {
	if succeeded {
		return t.Then
	}
	return t.Else
}

// KeyChangeOf converts a group of changes to its JSON form.
func KeyChangeOf(g kv.ChangeGroup) api.KeyChange {
	c := api.KeyChange{Revision: paxos.Number(g.Revision), Type: "put", Key: g.Key, Keys: g.Keys, User: g.User,
		Expired: g.IsExpiry}
	if g.Type == kv.DeleteEvent {
		c.Type = "delete"
	}
	if !utf8.ValidString(g.Key) {
		c.KeyBase64 = []byte(g.Key)
	}
	return c
}
