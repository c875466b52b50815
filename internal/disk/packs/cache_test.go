package packs_test

import (
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/kv"
)

func TestStageDropsOnlyBulkPacksFromTheCache(t *testing.T) {
	const keys, valueBytes = 500, 100
	for loadTime, wantCached := range map[time.Duration]bool{time.Second: true, time.Millisecond: false} {
		synctest.Test(t, func(t *testing.T) {
			l := newLearner(t, 1)
			l.apply(kv.MoveValues{})
			for key := range keys {
				l.put(key)
			}
			<-time.After(loadTime)
			l.save()
			if cached := l.disk.Cached(); cached >= keys*valueBytes != wantCached {
				t.Errorf("after a load of %v, %d bytes are cached", loadTime, cached)
			}
			l.checkState()
		})
	}
}
