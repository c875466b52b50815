package history

import (
	"testing"
	"time"
)

// TestCounterJudgeDetectsForgedSums checks that JudgeSums accepts valid histories and rejects invalid ones. sum takes
// an increment's start and end in seconds, and its result.
func TestCounterJudgeDetectsForgedSums(t *testing.T) {
	zero := time.Now()
	sum := func(begun, end int, value int64) Sum {
		return Sum{zero.Add(time.Duration(begun) * time.Second), zero.Add(time.Duration(end) * time.Second), value}
	}
	for name, x := range map[string]struct {
		sums    []Sum
		unknown int
		last    int64
		right   bool
	}{
		"one after the other":          {[]Sum{sum(0, 1, 1), sum(2, 3, 2)}, 0, 2, true},
		"two at once, in either order": {[]Sum{sum(0, 3, 2), sum(1, 4, 1)}, 0, 2, true},
		"an unknown one took effect":   {[]Sum{sum(0, 1, 1), sum(2, 3, 3)}, 1, 3, true},
		"an unknown one did not":       {[]Sum{sum(0, 1, 1), sum(2, 3, 2)}, 1, 2, true},
		"an unknown one is lost":       {[]Sum{sum(0, 1, 3)}, 2, 2, false},
		"one is lost":                  {[]Sum{sum(0, 1, 1), sum(2, 3, 2)}, 0, 1, false},
		"the last one came twice":      {[]Sum{sum(0, 1, 1), sum(2, 3, 2)}, 0, 3, false},
		"one took effect twice":        {[]Sum{sum(0, 1, 1), sum(2, 3, 3)}, 0, 3, false},
		"two were told the same":       {[]Sum{sum(0, 3, 1), sum(1, 4, 1)}, 0, 2, false},
		"a later one was told less":    {[]Sum{sum(0, 1, 2), sum(2, 3, 1)}, 0, 2, false},
	} {
		if violations := JudgeSums(x.sums, x.unknown, x.last); (len(violations) == 0) != x.right {
			t.Errorf("%s: %q", name, violations)
		}
	}
}
