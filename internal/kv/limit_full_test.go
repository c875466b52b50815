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

// stateShapes has a function for each kind of data that a state can hold. Each fills a state with some megabytes.
// putMany(first, n, format, value) puts n numbered keys.
var stateShapes = map[string]func(f *limitTestbed){
	"tiny keys": putTinyKeys,
	"keys in no order": func(f *limitTestbed) {
		for i := range 50_000 {
			f.mustApply(singlePut(fmt.Sprintf("k/%07d", i*7919%50_021), "1"))
		}
	},
	"long keys":          func(f *limitTestbed) { f.mustApply(putMany(0, 1000, "k/%04100d", "")) },
	"values of 1 KiB":    func(f *limitTestbed) { f.mustApply(putMany(0, 5000, "k/%07d", strings.Repeat("v", 1<<10))) },
	"values over 32 KiB": func(f *limitTestbed) { f.mustApply(putMany(0, 200, "k/%07d", strings.Repeat("v", 32<<10))) },
	"huge values":        func(f *limitTestbed) { f.mustApply(putMany(0, 8, "k/%07d", strings.Repeat("v", 1<<20))) },
	"history": func(f *limitTestbed) {
		for range 500 {
			f.mustApply(putMany(0, 100, "k/%07d", "1"))
		}
	},
	"all deleted": func(f *limitTestbed) { putTinyKeys(f); f.mustApply(deleteAll()) },
	"long keys, deleted": func(f *limitTestbed) {
		f.mustApply(putMany(0, 1000, "k/%04100d", ""))
		f.mustApply(deleteAll())
	},
	"deleted one by one": func(f *limitTestbed) {
		putTinyKeys(f)
		for i := range 50_000 {
			f.mustApply(kv.Txn{Then: []kv.Op{{Delete: &kv.Delete{Span: kv.Span{Key: fmt.Sprintf("k/%07d", i)}}}}})
		}
	},
	"leases": func(f *limitTestbed) {
		for range 50_000 {
			f.mustApply(kv.Grant{TTL: hour})
		}
	},
	"locks": func(f *limitTestbed) {
		for i := range 20_000 {
			f.mustApply(kv.Acquire{Queue: kv.Locks, Name: fmt.Sprint(i), TTL: hour})
		}
	},
	"sent values": func(f *limitTestbed) {
		for range 30_000 {
			f.applyWithKey("", kv.Append("v"))
		}
	},
	"idempotency keys": func(f *limitTestbed) {
		for i := range 30_000 {
			f.applyWithKey(fmt.Sprintf("%036d", i), kv.Encode(kv.Txn{}))
		}
	},
	"large answers": func(f *limitTestbed) {
		f.mustApply(singlePut("k/", strings.Repeat("v", 40<<10)))
		for i := range 200 {
			f.applyWithKey(fmt.Sprint(i), readLargeValue)
		}
	},
	"sessions": func(f *limitTestbed) {
		for i := range paxos.SessionID(10_000) {
			f.applyOne(2, paxos.Command{Session: 100 + i, Sequence: 1, Body: kv.Encode(kv.Open{})})
		}
	},
	"unconfirmed commands": func(f *limitTestbed) {
		for i := range paxos.Sequence(30_000) {
			f.applyOne(2, paxos.Command{Session: 2, Sequence: openSequence + 1 + i, Body: kv.Encode(kv.Touch{})})
		}
	},
}

func putTinyKeys(f *limitTestbed) {
	for i := range 500 {
		f.mustApply(putMany(100*i, 100, "k/%07d", "1"))
	}
}

// The machine's estimate of its memory, Sizes.StateBytes, must be close to the real heap, also after a restore.
func TestSizesMatchTheHeap(t *testing.T) {
	for name, shape := range stateShapes {
		t.Run(name, func(t *testing.T) {
			before := liveHeap()
			f := newLimitTestbed(t, 0)
			shape(f)
			sizes := f.m.Sizes()
			for _, how := range []string{"applied", "restored"} {
				heap := liveHeap() - before
				t.Logf("%s: %d bytes are counted, %d are on the heap", how, sizes.StateBytes, heap)
				if ratio := float64(heap) / float64(sizes.StateBytes); ratio < 0.65 || ratio > 1.15 {
					t.Errorf("%s: the heap is %.2f times the count", how, ratio)
				}
				if f.m = restoreMachine(t, f.m.View()); f.m.Sizes() != sizes {
					t.Fatalf("a snapshot changes the sizes from %+v to %+v", sizes, f.m.Sizes())
				}
			}
			runtime.KeepAlive(f)
		})
	}
}
