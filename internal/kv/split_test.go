package kv_test

import (
	"bytes"
	"io"
	"testing"

	"pgregory.net/rapid"

	"paxos/internal/kv"
	"paxos/paxos"
)

// namedKeys is a kv.Exporter.
type namedKeys []kv.KeyValue

func (*namedKeys) Grant(kv.LeaseInfo) error         { return nil }
func (*namedKeys) Delete(string, kv.Revision) error { return nil }

func (n *namedKeys) Put(k kv.KeyValue) error {
	*n = append(*n, k)
	return nil
}

func TestSplitLosesNothingThatARestoreKeeps(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g, b := generator{paxos.Dice(rapid.Uint64().Draw(t, "seed"))}, newTestbed(t)
		for i := range 100 {
			b.apply(paxos.LogTime(i), g.anything(b.m), g.anything(b.m))
		}
		var keys namedKeys
		var remainder, want, got bytes.Buffer
		state := b.state()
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
				t.Fatalf("%q is exported: %v", k.Key, err)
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

func TestNamesInHasExactlyTheNamesOfASpan(t *testing.T) {
	names := []string{"\x00\xff\x02a", "a", "locks/", "locks/a", "locks/b", "locks0", "z"}
	keys := append([]string{kv.FlatKey("locks/a")}, names...)
	for _, key := range keys {
		for _, end := range append([]string{"", "\x00"}, keys...) {
			span := kv.Span{Key: key, End: end}
			got, ok := kv.NamesIn(span)
			for _, name := range names {
				if span.Has(kv.FlatKey(name)) != (ok && got.Has(name)) {
					t.Errorf("the keys %q and the names %q (%v) differ in %q", span, got, ok, name)
				}
			}
		}
	}
}
