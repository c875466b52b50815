package sim

import (
	"math/rand/v2"
	"testing"
)

func TestEventsRunInOrderOfTimeThenOfScheduling(t *testing.T) {
	dice := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		var q eventQueue
		planned, last := 0, event{at: -1}
		for planned < 500 || len(q.heap) > 0 {
			if planned < 500 && dice.IntN(2) == 0 {
				q.schedule(last.at+1+dice.Int64N(40), packetArrives, int32(planned))
				planned++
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
