package kv_test

import (
	"bytes"
	"io"
	"testing"

	"pgregory.net/rapid"

	"paxos/internal/kv"
	"paxos/paxos"
)

// A name is what a client calls a key. The state stores it under the key kv.FlatKey(name), which escapes reserved
// prefixes such as "locks/". A hidden key, such as that of a lock, has no name.

// exportedKeys is a kv.Exporter that collects the keys that Split exports: all keys that have a name.
type exportedKeys []kv.KeyValue

func (*exportedKeys) Grant(kv.LeaseInfo) error         { return nil }
func (*exportedKeys) Delete(string, kv.Revision) error { return nil }

func (n *exportedKeys) Put(k kv.KeyValue) error {
	*n = append(*n, k)
	return nil
}

// Split divides a state into exported keys and a remainder. Joining the two loses only the history, which a restore
// (View.Successor) drops anyway.
func TestSplitThenImportRestoresTheSameState(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g, b := generator{paxos.Dice(rapid.Uint64().Draw(t, "seed"))}, newTestbed(t)
		for i := range 100 {
			b.apply(paxos.LogTime(i), g.anyCommand(b.m), g.anyCommand(b.m))
		}
		var keys exportedKeys
		var remainder, want, got bytes.Buffer
		state := b.encodedState()
		revision, _, err := kv.Split(bytes.NewReader(state), &keys, &remainder)
		if err != nil {
			t.Fatal(err)
		}
		importer, err := kv.ResumeImport(&remainder)
		if err != nil {
			t.Fatal(err)
		}
		for _, k := range keys {
			if err := importer.Put(k); err != nil || !kv.Prefix("").Shows(k.Key) {
				t.Fatalf("exported key %q is hidden, or cannot be imported: %v", k.Key, err)
			}
		}
		joined, _ := importer.Finish(revision)
		_, _ = b.m.View().Successor(restoredAt).WriteTo(&want)
		_, _ = joined.Successor(restoredAt).WriteTo(&got)
		if !bytes.Equal(want.Bytes(), got.Bytes()) {
			t.Fatal("the restored states differ")
		}
		cut := rapid.IntRange(0, len(state)-1).Draw(t, "cut")
		if _, _, err := kv.Split(bytes.NewReader(state[:cut]), &keys, io.Discard); err == nil {
			t.Fatal("Split accepted a truncated state")
		}
	})
}

// A name must be in the span that NamesIn returns exactly if its stored key is in the original span.
func TestNamesInConvertsAKeySpanToANameSpan(t *testing.T) {
	names := []string{"\x00\xff\x02a", "a", "locks/", "locks/a", "locks/b", "locks0", "z"}
	keys := append([]string{kv.FlatKey("locks/a")}, names...)
	for _, key := range keys {
		for _, end := range append([]string{"", "\x00"}, keys...) {
			span := kv.Span{Key: key, End: end}
			got, ok := kv.NamesIn(span)
			for _, name := range names {
				if span.Has(kv.FlatKey(name)) != (ok && got.Has(name)) {
					t.Errorf("key span %q and name span %q (ok: %v) disagree about the name %q", span, got, ok, name)
				}
			}
		}
	}
}
