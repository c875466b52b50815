package packs_test

import (
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/kv"
)

// A save of many bytes in little time counts as a bulk load, whose packs must not stay in the page cache. The same
// keys are written within a second, and within a millisecond. kv.MoveValues makes the state keep its values in packs.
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
				t.Errorf("after a load within %v, %d bytes are cached; want cached = %v", loadTime, cached, wantCached)
			}
			l.checkState()
		})
	}
}
