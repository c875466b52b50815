package load

import (
	"testing"
	"time"
)

func TestOutageIsTheLongestTimeWithoutASuccess(t *testing.T) {
	zero := time.Unix(1000, 0)
	at := func(ms int) time.Time { return zero.Add(time.Duration(ms) * time.Millisecond) }
	for _, v := range []struct {
		acked []int
		want  int
	}{
		{nil, 1000},
		{[]int{-10, 100, 200, 700, 900}, 500},
		{[]int{-300, 400, 600, 800}, 700}, // the gap began before the window
		{[]int{100, 300}, 700},            // the gap has not ended
		{[]int{100, 300, 5000}, 700},
		{[]int{900, 100, 500, 300, 700}, 200}, // in any order
	} {
		var o Outage
		for _, ms := range v.acked {
			o.RecordAck(at(ms))
		}
		if got := o.Longest(at(0), at(1000)); got != time.Duration(v.want)*time.Millisecond {
			t.Errorf("successes at %v: Longest = %v, want %d ms", v.acked, got, v.want)
		}
	}
}
