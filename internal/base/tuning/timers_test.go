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
			t.Errorf("at %v, UntilNext(50ms) = %v, want 16ms", time.Now(), got)
		}
	})
}
