package store_test

import (
	"slices"
	"strings"
	"testing"

	"paxos/internal/kv"
	"paxos/internal/store"
	"paxos/internal/store/storetest"
	"paxos/test/support/testutil"
)

// The store keeps its own, hidden keys below "locks/" and "values/". The test writes ordinary keys on both sides of
// these prefixes.
func TestPagesCoverARangeIncludingHiddenKeys(t *testing.T) {
	s, reader := storetest.New(t)
	for i, key := range []string{"a", "b", "f", "locks", "locks0", "m", "values", "w", "x", "y"} {
		_, err := s.Write(t.Context(), store.Call{},
			store.Write{Op: kv.Op{Put: &kv.Put{Key: key, Value: strings.Repeat("v", 100*(i%4))}}})
		testutil.Must(t, err)
		_, err = s.Send(t.Context(), store.Call{}, key, false)
		testutil.Must(t, err)
	}
	_, err := s.Do(t.Context(), store.Call{}, kv.Acquire{Name: "l", TTL: 3600_000, Value: "holder"})
	testutil.Must(t, err)
	spans := []kv.Span{kv.Prefix(""), kv.Prefix("l"), kv.ValueSpan(), {Key: "locks/l", End: "x"}, kv.Prefix("n")}
	learner := reader
	for _, place := range []string{"memory", "disk"} {
		if place == "disk" {
			storetest.MoveValues(t, reader)
		}
		view, _, err := reader.State(t.Context(), store.Read{})
		testutil.Must(t, err)
		for _, span := range spans {
			want, _ := view.Range(kv.Range{Span: span})
			for limit := range 8 {
				for _, bytes := range []int{1, 250, 700, 1 << 20} {
					p := store.Page{Range: kv.Range{Span: span, Limit: limit}, Bytes: bytes}
					checkPages(t, learner, p, want.KVs, 2*bytes+500)
				}
			}
		}
	}
}

// checkPages reads a range page by page.
func checkPages(t *testing.T, from store.Querier, p store.Page, want []kv.KeyValue, maxBytes int) {
	t.Helper()
	for more := true; more; {
		got, _, err := p.Read(t.Context(), from, store.Read{Freshness: store.Freshness{Consistency: store.Stale}})
		n := len(got.KVs)
		if err != nil || got.Count != len(want) || !slices.Equal(got.KVs, want[:min(n, len(want))]) ||
			got.More != (n < len(want)) || got.More && n == 0 || p.Limit > 0 && n > p.Limit ||
			store.KeysBytes(got.KVs) > int64(maxBytes) {
			t.Fatalf("%+v: got %+v, %v; the range has %+v", p, got, err, want)
		}
		if more, want = got.More, want[n:]; more {
			p.Key = store.KeyAfter(got.KVs[n-1].Key)
		}
	}
}
