package tuning

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestIdleTimersFireAtTheSameTimeOfDayInEveryProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		<-time.After(1234 * time.Millisecond)
		if got := UntilNext(50 * time.Millisecond); got != 16*time.Millisecond {
			t.Errorf("at %v the next period begins in %v", time.Now(), got)
		}
	})
}
