package kv_test

import (
	"strings"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
)

func TestLimitCompactsHistoryToMakeRoom(t *testing.T) {
	const limit, recent = 1 << 20, 8 << 20
	f, value := newFiller(t, limit), strings.Repeat("v", 8000)
	own := kv.Limit{Learner: "l1", Bytes: limit, Compacts: true}
	if f.one(2, maintain(own)); f.m.Limit().Compacts || f.m.Announce(own) != nil {
		t.Fatal("the state machine compacts at a version in which older releases do not")
	}
	f.one(2, maintain(kv.Raise{Version: paxos.CompactionVersion}))
	f.one(2, paxos.Command{Sequence: 1, Body: f.m.Announce(own)})
	f.must(puts(0, 121, "k/%d", value)) // above ResumePercent
	f.m = restoredFrom(t, f.m.View())
	for i := range uint64(1200) {
		f.must(putOne("k/0", value))
		// Watchers need the events of a burst.
		if s := f.m.Sizes(); s.HistoryBytes > recent || s.Revisions < min(i, 900) {
			t.Fatalf("too little or too much was compacted: %+v", s)
		}
	}
	if f.fill(); f.do(putOne("k/0", value)) != kv.FailFull {
		t.Error("the keys do not fit, but a put passes")
	}
	f.must(deleteAll())
	f.must(puts(0, 121, "k/%d", value))
	if s := f.m.Sizes(); s.ChargedBytes > limit+recent {
		t.Errorf("the history was not compacted: %+v", s)
	}
}
