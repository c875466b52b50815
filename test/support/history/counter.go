package history

import (
	"fmt"
	"time"
)

// Increment is one acknowledged increment of a counter: when it began and ended, and its result.
type Increment struct {
	Begun, End time.Time
	Value      int64 // the counter's value right after the increment
}

// JudgeIncrements checks the increments of a counter that began at 0 and is now at last, and returns the violations.
// unknown is the number of further increments whose outcome is unknown. Each result shows the counter's value, so no
// search is needed: all results must differ, and an increment that began after another ended must get a higher value.
func JudgeIncrements(sums []Increment, unknown int, last int64) []string {
	var violations []string
	seen := map[int64]bool{}
	for i, s := range sums {
		if seen[s.Value] || s.Value < 1 || s.Value > last {
			violations = append(violations, fmt.Sprintf("an increment was told %d: twice, or more than there is (%d)",
				s.Value, last))
		}
		seen[s.Value] = true
		for _, o := range sums[:i] {
			if o.End.Before(s.Begun) && o.Value > s.Value || s.End.Before(o.Begun) && s.Value > o.Value {
				violations = append(violations,
					fmt.Sprintf("an increment was told %d, and one that was not under way at that time %d",
						s.Value, o.Value))
			}
		}
	}
	if n := int64(len(sums)); last > n+int64(unknown) {
		violations = append(violations, fmt.Sprintf("the counter stands at %d after %d increments and %d unknown ones",
			last, n, unknown))
	}
	return violations
}
