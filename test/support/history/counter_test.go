package history

import (
	"testing"
	"time"
)

// Each case has the acknowledged increments of a counter, the number of further increments whose outcome is unknown,
// and the counter's last value. inc takes an increment's start and end in seconds, and the value that it returned.
func TestCounterJudgeDetectsInvalidIncrements(t *testing.T) {
	zero := time.Now()
	inc := func(begun, end int, value int64) Increment {
		return Increment{zero.Add(time.Duration(begun) * time.Second),
			zero.Add(time.Duration(end) * time.Second), value}
	}
	for name, x := range map[string]struct {
		sums      []Increment
		unknown   int
		last      int64
		wantValid bool
	}{
		"one after the other":            {[]Increment{inc(0, 1, 1), inc(2, 3, 2)}, 0, 2, true},
		"two at once, in either order":   {[]Increment{inc(0, 3, 2), inc(1, 4, 1)}, 0, 2, true},
		"an unknown one took effect":     {[]Increment{inc(0, 1, 1), inc(2, 3, 3)}, 1, 3, true},
		"an unknown one had no effect":   {[]Increment{inc(0, 1, 1), inc(2, 3, 2)}, 1, 2, true},
		"a result above the last value":  {[]Increment{inc(0, 1, 3)}, 2, 2, false},
		"an increment is lost":           {[]Increment{inc(0, 1, 1), inc(2, 3, 2)}, 0, 1, false},
		"the last one took effect twice": {[]Increment{inc(0, 1, 1), inc(2, 3, 2)}, 0, 3, false},
		"one took effect twice":          {[]Increment{inc(0, 1, 1), inc(2, 3, 3)}, 0, 3, false},
		"two returned the same value":    {[]Increment{inc(0, 3, 1), inc(1, 4, 1)}, 0, 2, false},
		"a later one returned less":      {[]Increment{inc(0, 1, 2), inc(2, 3, 1)}, 0, 2, false},
	} {
		if violations := JudgeIncrements(x.sums, x.unknown, x.last); (len(violations) == 0) != x.wantValid {
			t.Errorf("%s: violations %q, want valid = %v", name, violations, x.wantValid)
		}
	}
}
