package kv_test

import (
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
)

// BenchmarkRead measures the parsers on the path of a put: for its body, a bundle, a transaction with a condition, and
// a result.
func BenchmarkRead(b *testing.B) {
	put := kv.EncodePut("key/0000001", make([]byte, 256))
	parts := make(kv.Bundle, 64)
	for i := range parts {
		parts[i] = kv.Part{Key: "call-0000000001", Body: put}
	}
	txn := kv.Encode(kv.Txn{If: []kv.Compare{{Span: kv.Span{Key: "a"}, Target: kv.TargetVersion, Number: 1}},
		Then: []kv.Op{{Put: &kv.Put{Key: "a", Value: "b"}}, {Delete: &kv.Delete{Span: kv.Span{Key: "c"}}}}})
	written := kv.KeyValue{Key: "key/0000001", Create: 200, Mod: 300, Version: 4}
	result := kv.EncodeResult(kv.Result{Revision: 300, Succeeded: true,
		Responses: []kv.Response{{}, {KVs: []kv.KeyValue{written}, Count: 1}}})
	check := func(body []byte) func() bool {
		c := paxos.Command{Session: 1, Sequence: 1, Body: body}
		return func() bool { return kv.Check(c) == nil }
	}
	for _, c := range []struct {
		name string
		read func() bool
	}{
		{"put", func() bool { return kv.MayBundle("", put) }},
		{"bundle", check(kv.Encode(parts))},
		{"transaction", check(txn)},
		{"result", func() bool { _, err := kv.DecodeResult(result); return err == nil }},
		{"written-key", func() bool { _, _, ok := kv.WrittenKey(result, "key/0000001"); return ok }},
	} {
		b.Run(c.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if !c.read() {
					b.Fatal("the parser refused its input")
				}
			}
		})
	}
}
