package kv_test

import (
	"testing"

	"pgregory.net/rapid"

	"paxos/internal/kv"
	"paxos/paxos"
)

// WrittenKey is a fast decoder for the result of a put that reads its key back. It must refuse all other results, and
// agree with DecodeResult on those that it accepts.
func TestWrittenKeyMatchesDecodeResult(t *testing.T) {
	accepted, refused := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		m := kv.New()
		for slot := range 30 {
			key := rapid.SampledFrom([]string{"a", "b", "ü"}).Draw(t, "key")
			put := kv.Op{Put: &kv.Put{Key: key, Value: rapid.String().Draw(t, "value"), Prev: rapid.Bool().Draw(t, "prev")}}
			read := kv.Op{Range: &kv.Range{Span: kv.Span{Key: rapid.SampledFrom([]string{key, "a"}).Draw(t, "read")},
				KeysOnly: rapid.Bool().Draw(t, "keys only")}}
			txn := kv.Txn{Then: rapid.SampledFrom([][]kv.Op{{put, read}, {put}, {read, put}, {put, read, read}}).Draw(t, "ops")}
			if rapid.Bool().Draw(t, "has condition") {
				txn.If = []kv.Compare{{Span: kv.Span{Key: key}, Target: kv.TargetMod, Relation: kv.Equal}}
			}
			result := applyTxn(t, m, slot, txn)
			want, err := kv.DecodeResult(result)
			if err != nil {
				t.Fatal(err)
			}
			revision, got, ok := kv.WrittenKey(result, key)
			if !ok {
				refused++
				continue
			}
			accepted++
			if n := len(want.Responses); n != 2 || revision != want.Revision || !want.Succeeded || len(want.Responses[0].KVs) != 0 || len(want.Responses[1].KVs) != 1 || got != want.Responses[1].KVs[0] {
				t.Fatalf("WrittenKey = %d, %+v; DecodeResult = %+v", revision, got, want)
			}
			if _, _, ok := kv.WrittenKey(result[:len(result)-1], key); ok {
				t.Fatal("WrittenKey accepted a truncated result")
			}
		}
	})
	if accepted == 0 || refused == 0 {
		t.Errorf("WrittenKey accepted %d results, and refused %d", accepted, refused)
	}
}

// applyTxn applies the transaction with this number, and returns its result. The first call opens the session.
func applyTxn(t *rapid.T, m *kv.Machine, slot int, txn kv.Txn) []byte {
	if slot == 0 {
		applyBody(t, m, 1, kv.Encode(kv.Open{}))
	}
	return applyBody(t, m, slot+2, kv.Encode(txn))
}

func applyBody(t *rapid.T, m *kv.Machine, slot int, body []byte) []byte {
	outcomes, err := m.Apply(paxos.Entry{Slot: paxos.Slot(slot), Value: paxos.Value{Commands: []paxos.Command{{Session: 1, Sequence: paxos.Sequence(slot), Body: body}}}})
	if err != nil || outcomes[0].Verdict != paxos.Applied {
		t.Fatalf("%+v, %v", outcomes, err)
	}
	return outcomes[0].Result
}
