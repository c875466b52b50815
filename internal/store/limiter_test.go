package store

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// load is what users do to a limiter: each of them asks again as soon as the last command
// is settled, or a second after it was refused.
type load struct {
	users, size int // of each command in bytes
	perSecond   int // commands that the cluster settles, one after the other
	duration    time.Duration
}

// results are the numbers of commands that were settled in time, too late, and not admitted.
type results struct {
	settled, late, refused int
	longest                time.Duration // wait of an admitted command
}

func (l *limiter) bear(load load) (out results) {
	end := time.Now().Add(load.duration)
	var mu sync.Mutex
	var running sync.WaitGroup
	idle := time.Now() // when the cluster has settled all that it was given
	charge := Charge(load.size)
	for range load.users {
		running.Go(func() {
			for time.Now().Before(end) {
				if !l.admit(charge) {
					mu.Lock()
					out.refused++
					mu.Unlock()
					<-time.After(time.Second) // as Retry-After says
					continue
				}
				begun := time.Now()
				mu.Lock()
				if idle.Before(begun) {
					idle = begun
				}
				idle = idle.Add(time.Second / time.Duration(load.perSecond))
				wait := idle.Sub(begun)
				mu.Unlock()
				settled := wait <= 2*l.soon
				<-time.After(min(wait, 2*l.soon))
				l.release(charge, settled)
				mu.Lock()
				out.longest = max(out.longest, time.Since(begun))
				if settled {
					out.settled++
				} else {
					out.late++
				}
				mu.Unlock()
			}
		})
	}
	running.Wait()
	return out
}

func TestTenTimesTheLoadStillSettlesWhatTheClusterCan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLimiter(1500 * time.Millisecond)
		got := l.bear(load{users: 10000, perSecond: 1000, duration: 20 * time.Second})
		if got.settled < 20*1000*3/4 || got.late > got.settled/3 || got.refused == 0 {
			t.Errorf("%+v, with a bound of %d", got, l.bound.Load())
		}
	})
}

// A hundred commands of 1 MiB take this cluster five seconds: as many are admitted as are
// settled in time, from the first second on.
func TestLargeCommandsCountAsManySmallOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLimiter(1500 * time.Millisecond)
		got := l.bear(load{users: 100, size: 1 << 20, perSecond: 20, duration: 20 * time.Second})
		if got.settled < 20*20*3/4 || got.late > 0 || got.refused == 0 {
			t.Errorf("%+v, with a bound of %d", got, l.bound.Load())
		}
	})
}

func TestFewUsersAndThoseServedInTimeAreNeverRefused(t *testing.T) {
	for _, of := range []load{{users: leastBound, perSecond: 10}, {users: 100, perSecond: 50},
		{users: 4000, perSecond: 20000}} {
		synctest.Test(t, func(t *testing.T) {
			of.duration = 10 * time.Second
			if got := newLimiter(1500 * time.Millisecond).bear(of); got.refused > 0 {
				t.Errorf("%+v: %+v", of, got)
			}
		})
	}
}

func TestALargeCommandLeavesRoomForSmallOnes(t *testing.T) {
	l := newLimiter(time.Second)
	l.bound.Store(leastBound)
	if !l.admit(Charge(1<<20)) || l.admit(Charge(1<<20)) {
		t.Error("one large command must be admitted while nothing waits, and no second one")
	}
	admitted := 0
	for range 2 * leastBound {
		if l.admit(Charge(100)) {
			admitted++
		}
	}
	if admitted != leastBound {
		t.Errorf("beside it %d small ones are admitted, not %d", admitted, leastBound)
	}
}

func TestCheckRoomRefusesOnlyLargeRequestsAtAFullLimiter(t *testing.T) {
	s := &Store{limiter: newLimiter(time.Second)}
	if err := s.CheckRoom(1 << 20); err != nil {
		t.Errorf("an idle store: %v", err)
	}
	s.limiter.admit(firstBound)
	if large, small := s.CheckRoom(1<<20), s.CheckRoom(100); large == nil || small != nil {
		t.Errorf("a full store answers a large request with %v, and a small one with %v", large, small)
	}
}

func TestTheBoundFollowsWhatTheClusterSettles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLimiter(1500 * time.Millisecond)
		l.bear(load{users: 5000, perSecond: 1, duration: 5 * time.Second})
		if l.bound.Load() != leastBound {
			t.Errorf("for a cluster that settles nothing the bound is %d", l.bound.Load())
		}
		got := l.bear(load{users: 5000, perSecond: 50000, duration: 5 * time.Second})
		if l.bound.Load() < 5000 || got.refused > 10000 {
			t.Errorf("for a fast one it is %d, and %+v", l.bound.Load(), got)
		}
	})
}

func TestAnIdleTimeDoesNotLowerTheBound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLimiter(1500 * time.Millisecond)
		l.bear(load{users: 100, perSecond: 20000, duration: time.Second})
		<-time.After(time.Minute)
		if got := l.bear(load{users: firstBound, perSecond: 20000, duration: 2 * time.Second}); got.refused > 0 {
			t.Errorf("%+v, with a bound of %d", got, l.bound.Load())
		}
	})
}

func TestAStreamMayHaveWhatOthersLeaveWaiting(t *testing.T) {
	s := &Store{limiter: newLimiter(time.Second)}
	for waiting, want := range map[int64]int64{0: MostOfOne, firstBound - 10: 10, firstBound: 1} {
		s.limiter.waiting.Store(waiting)
		if got := s.ShareOfOne(); got != want {
			t.Errorf("beside %d it may have %d, not %d", waiting, got, want)
		}
	}
}
