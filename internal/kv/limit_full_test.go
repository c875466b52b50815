//go:build full

package kv_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
)

// shapes fill a state with at least some megabytes each.
var shapes = map[string]func(f *filler){
	"tiny keys": tinyKeys,
	"keys in no order": func(f *filler) {
		for i := range 50_000 {
			f.must(putOne(fmt.Sprintf("k/%07d", i*7919%50_021), "1"))
		}
	},
	"long keys":          func(f *filler) { f.must(puts(0, 1000, "k/%04100d", "")) },
	"values of 1 KiB":    func(f *filler) { f.must(puts(0, 5000, "k/%07d", strings.Repeat("v", 1<<10))) },
	"values over 32 KiB": func(f *filler) { f.must(puts(0, 200, "k/%07d", strings.Repeat("v", 32<<10))) },
	"huge values":        func(f *filler) { f.must(puts(0, 8, "k/%07d", strings.Repeat("v", 1<<20))) },
	"history": func(f *filler) {
		for range 500 {
			f.must(puts(0, 100, "k/%07d", "1"))
		}
	},
	"all deleted": func(f *filler) { tinyKeys(f); f.must(deleteAll()) },
	"long keys, deleted": func(f *filler) {
		f.must(puts(0, 1000, "k/%04100d", ""))
		f.must(deleteAll())
	},
	"deleted one by one": func(f *filler) {
		tinyKeys(f)
		for i := range 50_000 {
			f.must(kv.Txn{Then: []kv.Op{{Delete: &kv.Delete{Span: kv.Span{Key: fmt.Sprintf("k/%07d", i)}}}}})
		}
	},
	"leases": func(f *filler) {
		for range 50_000 {
			f.must(kv.Grant{TTL: hour})
		}
	},
	"locks": func(f *filler) {
		for i := range 20_000 {
			f.must(kv.Acquire{Queue: kv.Locks, Name: fmt.Sprint(i), TTL: hour})
		}
	},
	"sent values": func(f *filler) {
		for range 30_000 {
			f.give("", kv.Append("v"))
		}
	},
	"idempotency keys": func(f *filler) {
		for i := range 30_000 {
			f.give(fmt.Sprintf("%036d", i), kv.Encode(kv.Txn{}))
		}
	},
	"large answers": func(f *filler) {
		f.must(putOne("k/", strings.Repeat("v", 40<<10)))
		for i := range 200 {
			f.give(fmt.Sprint(i), readLarge)
		}
	},
	"sessions": func(f *filler) {
		for i := range paxos.SessionID(10_000) {
			f.one(2, paxos.Command{Session: 100 + i, Sequence: 1, Body: kv.Encode(kv.Open{})})
		}
	},
	"unconfirmed commands": func(f *filler) {
		for i := range paxos.Sequence(30_000) {
			f.one(2, paxos.Command{Session: 2, Sequence: openSequence + 1 + i, Body: kv.Encode(kv.Touch{})})
		}
	},
}

func tinyKeys(f *filler) {
	for i := range 500 {
		f.must(puts(100*i, 100, "k/%07d", "1"))
	}
}

func TestSizesMatchTheHeap(t *testing.T) {
	for name, shape := range shapes {
		t.Run(name, func(t *testing.T) {
			before := liveHeap()
			f := newFiller(t, 0)
			shape(f)
			sizes := f.m.Sizes()
			for _, how := range []string{"applied", "restored"} {
				heap := liveHeap() - before
				t.Logf("%s: %d bytes are counted, %d are on the heap", how, sizes.StateBytes, heap)
				if ratio := float64(heap) / float64(sizes.StateBytes); ratio < 0.65 || ratio > 1.15 {
					t.Errorf("%s: the heap is %.2f times the count", how, ratio)
				}
				if f.m = restoredFrom(t, f.m.View()); f.m.Sizes() != sizes {
					t.Fatalf("a snapshot changes the sizes from %+v to %+v", sizes, f.m.Sizes())
				}
			}
			runtime.KeepAlive(f)
		})
	}
}
