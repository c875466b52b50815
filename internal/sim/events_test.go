package sim

import (
	"math/rand/v2"
	"testing"
)

func TestEventsRunInOrderOfTimeThenOfScheduling(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		var q eventQueue
		scheduled, last := 0, event{at: -1}
		for scheduled < 500 || len(q.heap) > 0 {
			if scheduled < 500 && rng.IntN(2) == 0 {
				q.schedule(last.at+1+rng.Int64N(40), packetArrives, int32(scheduled))
				scheduled++
				continue
			}
			if len(q.heap) == 0 {
				continue
			}
			e := q.pop()
			if !before(&last, &e) {
				t.Fatalf("%+v comes after %+v", e, last)
			}
			last = e
		}
	}
}
