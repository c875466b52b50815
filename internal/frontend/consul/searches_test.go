package consul

import (
	"fmt"
	"testing"

	"paxos/internal/kv"
	"paxos/internal/store"
)

func TestSearchesOfTheHistoryAreNotRepeated(t *testing.T) {
	n := newNode(t)
	n.put("a/stays", "v")
	n.put("a/goes", "v")
	n.put("b/stays", "v")
	n.put("b/goes", "v")
	index := n.Store.Revision()
	wakes := func(prefix string, index kv.Revision) bool {
		return n.readIndex(fmt.Sprintf("kv/%s?recurse&wait=1ns&index=%d", prefix, index)) != fmt.Sprint(index)
	}
	n.expect(200, "true", "DELETE", "/v1/kv/b/goes", "")
	searchesFromIndex := func(_ store.Read, q *store.Query) bool {
		return q.Kind == store.QueryHistory && q.Revision == index+1
	}
	for _, want := range []int{2, 0} { // one query for the keys, and one for their annotations
		got := n.countQueries(searchesFromIndex, func() {
			if wakes("a/", index) {
				t.Error("a read woke although its keys are unchanged")
			}
		})
		if got != want {
			t.Errorf("the history since the index was read %d times, want %d", got, want)
		}
	}
	for range 2 {
		if !wakes("b/", index) {
			t.Error("a read of another prefix missed a deletion")
		}
	}
	if wakes("b/", index+1) || wakes("a/", index) {
		t.Error("a read woke although its keys are unchanged")
	}
	n.expect(200, "true", "DELETE", "/v1/kv/a/goes", "")
	if !wakes("a/", index) {
		t.Error("a read missed a deletion after the recorded search")
	}
	if wakes("b/", index+1) || !wakes("b/", index) {
		t.Error("a search from one index must not count for an older index")
	}
	n.put("c", "v")
	if n.submit(kv.Compact{Revision: index + 3}); !wakes("b/", index+1) {
		t.Error("a read with a compacted index did not return at once")
	}
}

func TestSearchesAreBounded(t *testing.T) {
	var s searches
	for i := range maxSearches + 1 {
		id := searchID{byte(i), byte(i >> 8)}
		if s.record(id, 7); s.unchangedThrough(id) != 7 || len(s.through) > maxSearches {
			t.Fatalf("search %d: recorded through %d, with %d entries", i, s.unchangedThrough(id), len(s.through))
		}
	}
}
