package store_test

import (
	"math/rand/v2"
	"testing"

	"paxos/internal/kv"
	"paxos/internal/store"
	"paxos/test/support/testutil"
)

func TestPrefixesKeepAllKeysAndFitIntoAQuery(t *testing.T) {
	random := rand.New(rand.NewPCG(testutil.Seed(t), 0))
	var set store.Prefixes
	var keys []string
	for range 300 {
		key := "k"
		for range 6 {
			key += []string{"\x00", "a", "b", "\xff"}[random.IntN(4)]
		}
		spans := []kv.Span{{Key: key}, kv.Prefix(key[:6]), {Key: key[:5] + "\x00", End: key + "z"}}
		set, keys = set.With(spans[random.IntN(len(spans))]), append(keys, key)
		for _, key := range keys {
			if !set.Has(key) || set.Has("other") {
				t.Fatalf("%q lacks %q, or has all keys", set, key)
			}
		}
		_, err := store.ReadQuery((&store.Query{Wanted: &store.Wanted{Values: set}}).Append(nil))
		testutil.Must(t, err)
	}
}
