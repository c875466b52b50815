package budget

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// An Account shares a limited number of bytes between callers, and a Hold is one reservation in it. Try reserves
// without waiting, and Reserve waits. The Spare part of an account is for holds that are urgent or at most Small.

func mustReserve(t *testing.T, a *Account, caller string, n int64) *Hold {
	t.Helper()
	h := &Hold{Account: a, Caller: caller}
	if !h.Try(n) {
		t.Fatalf("%s did not get %d: %+v", caller, n, a.Status())
	}
	return h
}

func wantEmpty(t *testing.T, a *Account) {
	t.Helper()
	if s := a.Status(); s.Held != 0 || s.Waiters != 0 || len(s.Heaviest) != 0 {
		t.Errorf("the account is not empty: %+v", s)
	}
}

// Each request is a caller's letter and a number of bytes; the caller "!" is urgent. The expected string lists the
// callers in the order in which they are served.
func TestWaitersAreServedByCallerAndBytes(t *testing.T) {
	for requests, want := range map[string]string{
		"a60 a60 a60 b60 b60 c60": "abcaba",
		"a99 b99 c51":             "cab",
		"a99 a99 b51 b51 b51 b51": "babbab",
		"a60 b60 !99":             "!ab",
	} {
		synctest.Test(t, func(t *testing.T) {
			a, order := NewAccount(Sizes{Size: 100}), ""
			first := mustReserve(t, a, "first", 100)
			for request := range strings.FieldsSeq(requests) {
				go func() {
					n, _ := strconv.ParseInt(request[1:], 10, 64)
					h := &Hold{Account: a, Caller: request[:1], Urgent: request[0] == '!'}
					if h.Reserve(t.Context(), n, Forever) == nil {
						order += h.Caller
						h.Release()
					}
				}()
				synctest.Wait()
			}
			first.Release()
			if synctest.Wait(); order != want {
				t.Errorf("%s: the order is %s, want %s", requests, order, want)
			}
			wantEmpty(t, a)
		})
	}
}

func TestSmallAndUrgentHoldsPassAFullAccount(t *testing.T) {
	a := NewAccount(Sizes{Size: 100, Spare: 20, Small: 5})
	mustReserve(t, a, "large", 80)
	mustReserve(t, a, "small", 5)
	if (&Hold{Account: a}).Try(6) || !(&Hold{Account: a, Urgent: true}).Try(15) || (&Hold{Account: a}).Try(1) {
		t.Errorf("status = %+v, want only the urgent hold to get the rest of the spare part", a.Status())
	}
}

func TestGreedyCallerLeavesRoomAndAppearsInStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := NewAccount(Sizes{Size: 100, Spare: 10})
		for range 20 {
			go (&Hold{Account: a, Caller: "greedy"}).Reserve(t.Context(), 10, Forever)
		}
		synctest.Wait()
		mustReserve(t, a, "a", 30)
		mustReserve(t, a, "b", 1)
		mustReserve(t, a, "c", 2)
		s := a.Status()
		if s.Waiters != 15 || !slices.Equal(s.Heaviest, []CallerUsage{{"greedy", 200}, {"a", 30}, {"c", 2}}) {
			t.Errorf("status = %+v, want 15 waiters, and the greedy caller listed first", s)
		}
	})
}

func TestLargeWaiterDoesNotStarve(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := NewAccount(Sizes{Size: 100})
		last := mustReserve(t, a, "small", 10)
		go (&Hold{Account: a, Caller: "large"}).Reserve(t.Context(), 100, Forever)
		synctest.Wait()
		for i := 0; a.HasWaiters(); i++ {
			next := &Hold{Account: a, Caller: strconv.Itoa(i)}
			if next.Try(10); i > 20 {
				t.Fatal("the large request still waits")
			}
			last.Release()
			last = next
		}
	})
}

func TestReserveDistinguishesBusyFromTooLarge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, begun := NewAccount(Sizes{Size: 100}), time.Now()
		first, h := mustReserve(t, a, "first", 1), &Hold{Account: a}
		large, busy := h.Reserve(t.Context(), 101, time.Hour), h.Reserve(t.Context(), 100, time.Second)
		if !errors.Is(large, ErrTooLarge) || !errors.Is(busy, ErrBusy) || time.Since(begun) != time.Second {
			t.Errorf("got %v and %v after %v, want ErrTooLarge and ErrBusy after 1 s", large, busy, time.Since(begun))
		}
		first.Release()
		wantEmpty(t, a)
	})
}

func TestResizeServesWaiters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := NewAccount(Sizes{Size: 100})
		first, second := mustReserve(t, a, "first", 100), &Hold{Account: a}
		time.AfterFunc(time.Second, func() { a.Resize(150) })
		time.AfterFunc(2*time.Second, func() { a.Resize(10); first.Release(); second.Release() })
		for _, h := range []*Hold{second, {Account: a}} {
			if err := h.Reserve(t.Context(), 50, 1500*time.Millisecond); err != nil {
				t.Error(err)
			}
		}
	})
}

func TestGrowingHoldersNeitherDeadlockNorOverdraw(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, begun := NewAccount(Sizes{Size: 100, Spare: 10, Small: 3}), time.Now()
		var callers sync.WaitGroup
		for i := range 200 {
			callers.Go(func() {
				h, rng := &Hold{Account: a, Caller: strconv.Itoa(i % 5)}, rand.New(rand.NewPCG(1, uint64(i)))
				defer h.Release()
				for step := 0; step < 3 && h.Reserve(t.Context(), 1+rng.Int64N(30), time.Minute) == nil; step++ {
					if <-time.After(time.Millisecond); a.Status().Held > 100 {
						t.Errorf("status = %+v, want at most 100 bytes held", a.Status())
					}
				}
			})
		}
		if callers.Wait(); time.Since(begun) > time.Second {
			t.Errorf("the callers took %v", time.Since(begun))
		}
		wantEmpty(t, a)
	})
}

// A Link tells the account since when a holder has been waiting for its network peer. The account calls Cut to abort a
// transfer that has stalled.
func TestStalledHolderIsCutOnlyIfAnotherWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := NewAccount(Sizes{Size: 100})
		stalled, slow := &Hold{Account: a}, &Hold{Account: a}
		for _, h := range []*Hold{stalled, slow} {
			h.Link = &Link{Cut: h.Release}
			h.Try(50)
			h.Link.Begin()
		}
		if <-time.After(time.Hour); a.Status().Held != 100 {
			t.Error("a holder was cut although nobody waits")
		}
		slow.Link.Begin()
		err := (&Hold{Account: a}).Reserve(t.Context(), 40, time.Second)
		if synctest.Wait(); err != nil || a.Status().Held != 90 {
			t.Errorf("Reserve() = %v with the status %+v, want only the stalled holder cut", err, a.Status())
		}
	})
}

func TestReserveWithoutAWaitAllocatesNothing(t *testing.T) {
	h := &Hold{Account: NewAccount(Sizes{Size: 100}), Caller: "a", Link: &Link{}}
	if n := testing.AllocsPerRun(100, func() { _ = h.Reserve(t.Context(), 1, Forever); h.Release() }); n != 0 {
		t.Errorf("got %v allocations, want 0", n)
	}
}

func TestSharesLeaveMemoryForTheRuntime(t *testing.T) {
	for memory := int64(256 << 20); memory < 64<<30; memory += 64 << 20 {
		for _, hasState := range []bool{true, false} {
			s := New(Limits{Memory: memory}, hasState).Shares
			if rest := memory - 2*s.State - s.Callers - s.Open - s.Session - s.Leader - s.Link; rest < 56<<20 {
				t.Fatalf("of %d MiB, %d MiB remain: %+v", memory>>20, rest>>20, s)
			}
		}
	}
}

func TestStatusSumsConnectionsByHost(t *testing.T) {
	a := NewAccount(Sizes{Size: 100})
	for caller, n := range map[string]int64{"[::1]:1": 3, "[::1]:2": 3, "10.0.0.1:1": 5, "alice": 4} {
		mustReserve(t, a, caller, n)
	}
	if got := a.Status().Heaviest; !slices.Equal(got, []CallerUsage{{"::1", 6}, {"10.0.0.1:1", 5}, {"alice", 4}}) {
		t.Error(got)
	}
}
