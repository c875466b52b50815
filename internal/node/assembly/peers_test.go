package assembly

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestPollsAreLeftOutOnlyWhileNothingHappens(t *testing.T) {
	const never, slow = time.Hour, slowPollInterval
	for name, c := range map[string]struct {
		before       activity
		changeAt     time.Duration // the first poll is at slow
		isConclusive bool
		want         time.Duration // from the first poll to the second
	}{
		"idle":                      {activity{records: 1}, never, true, idlePollInterval},
		"a node has not answered":   {activity{records: 1}, never, false, slow},
		"no leader":                 {activity{}, never, true, slow},
		"a change before the poll":  {activity{records: 1}, slow - 2*settleTime, true, idlePollInterval},
		"a change just before it":   {activity{records: 1}, slow - settleTime/2, true, slow},
		"a change just before next": {activity{records: 1}, 2*slow - settleTime/2, true, slow},
		"a later change":            {activity{records: 1}, 3*slow + settleTime, true, 3 * slow},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			polls := pollSchedule{observe: func(context.Context) activity {
				if time.Since(began) >= c.changeAt {
					return activity{records: 2}
				}
				return c.before
			}}
			polls.wait(t.Context(), true)
			first := time.Since(began)
			polls.wait(t.Context(), c.isConclusive)
			if second := time.Since(began) - first; first != slow || second != c.want {
				t.Errorf("%s: the polls come after %v and %v, want %v and %v", name, first, second, slow, c.want)
			}
		})
	}
}
