package rest

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// commandMargin is the number of bytes that a command may have in addition to one value (see serve.Admit).
const commandMargin = 1<<20 - 1024

// largestCommand returns the largest command that is accepted with this limit of values. It is a transaction, because a
// single value cannot be that large.
func largestCommand(limit int) paxos.Command {
	c := appendCommand("")
	c.Key = strings.Repeat("k", paxos.MaxKeyBytes)
	size, txn := limit+commandMargin, kv.Txn{}
	put := func(padding, value int) {
		key := fmt.Sprintf("%04d%s", len(txn.Then), strings.Repeat("k", padding))
		txn.Then = append(txn.Then, kv.Op{Put: &kv.Put{Key: key, Value: strings.Repeat("x", value)}})
	}
	for range (size - limit - 100) / (limit + 20) {
		put(0, limit)
	}
	// The last put fills the remaining bytes. Its key is padded if a length prefix makes the exact size unreachable.
	for rest := size - len(kv.Encode(txn)); rest > limit; rest = size - len(kv.Encode(txn)) {
		put(0, limit)
	}
	rest := size - len(kv.Encode(txn))
	for i := range 200 {
		put(i%4, rest-i/4)
		if c.Body = kv.Encode(txn); len(c.Body) == size {
			return c
		}
		txn.Then = txn.Then[:len(txn.Then)-1]
	}
	panic("there is no command of that size")
}

// appendCommand returns a command that appends a value to the store's log of values. Nobody waits for its result.
func appendCommand(value string) paxos.Command {
	return paxos.Command{Session: paxos.SessionID(rand.Uint64() | 1), Sequence: 1, Body: kv.Append(value)}
}

// envelope returns a message to the proposer with a complete header.
func (w *testCluster) envelope(t testing.TB, m paxos.Message) paxos.Envelope {
	t.Helper()
	var h paxos.Header
	testutil.Must(t, w.acceptor.loop.Inspect(t.Context(), func() { h = w.acceptor.server.role.Acceptor.Header() }))
	return paxos.Envelope{To: "proposer1", Cluster: h.Cluster, Config: h.Config, Message: m}
}
