package client

import (
	"unicode/utf8"

	"paxos/paxos"
)

func jsonValue(bytes string) (text *string, base64 []byte) {
	if utf8.ValidString(bytes) {
		return &bytes, nil
	}
	return nil, []byte(bytes)
}

// ThenPut returns an operation that sets a key to a value.
func ThenPut(key, bytes string) Operation {
	put := PutOp{Key: key}
	put.Value, put.ValueBase64 = jsonValue(bytes)
	return Operation{Put: &put}
}

// ThenDelete returns an operation that removes the keys of a span. For an empty prefix, see [WithAll].
func ThenDelete(span KeySpan) Operation { return Operation{Delete: &DeleteOp{KeySpan: span}} }

// ThenGet returns an operation that reads a span. It sees the transaction's earlier operations.
func ThenGet(span KeySpan) Operation { return Operation{Range: &RangeOp{KeySpan: span}} }

// ThenIncrement returns an operation that works like [Client.Increment].
func ThenIncrement(key string, by int64) Operation {
	return Operation{Increment: &IncrementOp{Key: key, By: by}}
}

// ThenAppend returns an operation that works like [Client.Append].
func ThenAppend(key string, item any) Operation {
	return Operation{Append: &AppendOp{Key: key, Item: item}}
}

// ThenTxn returns an operation that executes a nested transaction.
func ThenTxn(txn Txn) Operation { return Operation{Txn: &txn} }

// Exists returns the condition that a key exists.
func Exists(key string) Condition { return versionIs(key, "!=", 0) }

// Missing returns the condition that a key does not exist.
func Missing(key string) Condition { return versionIs(key, "=", 0) }

func versionIs(key, is string, version paxos.Number) Condition {
	return Condition{KeySpan: One(key), Is: is, Version: &version}
}

// ValueIs returns the condition that a key has the given value.
func ValueIs(key, bytes string) Condition {
	c := Condition{KeySpan: One(key)}
	c.Value, c.ValueBase64 = jsonValue(bytes)
	return c
}

// Unchanged returns the condition that a key was last changed at revision mod. A mod of 0 means
// that the key does not exist.
func Unchanged[N ~uint64](key string, mod N) Condition {
	n := paxos.Number(mod)
	return Condition{KeySpan: One(key), Mod: &n}
}
