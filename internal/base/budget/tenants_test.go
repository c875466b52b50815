package budget

import (
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// largeRead makes one read that works for a time and has an answer of this size. It returns how long the read took.
func largeRead(b *Budget, tenant string, work time.Duration, size int64) (time.Duration, error) {
	ticket, begun := new(b.Ticket(context.Background(), tenant, nil, 3*time.Second)), time.Now()
	defer ticket.Release()
	ticket.SetTenant(tenant)
	err := ticket.Work(ticket, func() error {
		<-time.After(work)
		return ticket.Answer(size)
	})
	return time.Since(begun), err
}

func TestTenantGetsAnEighthOfTheProcessors(t *testing.T) {
	for _, c := range []struct {
		name                string
		tenant              string
		processors, readers int
		work                time.Duration
		size                int64
		want                int // reads in a minute and maxCredit
	}{
		{"work", "b", 2, 1, 10 * time.Millisecond, 0, 1600},
		{"many readers", "b", 2, 20, 10 * time.Millisecond, 0, 1600},
		{"sending", "b", 2, 1, 2 * time.Millisecond, 3_200_000, 1600},
		{"many processors", "b", 16, 4, 10 * time.Millisecond, 0, 12_000},
		{"not a tenant", "", 2, 1, 10 * time.Millisecond, 0, 6000},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, end := New(Limits{Processors: c.processors}, true), time.Now().Add(time.Minute)
			var readers sync.WaitGroup
			var reads atomic.Int64
			for range c.readers {
				readers.Go(func() {
					for ; time.Now().Before(end); reads.Add(1) {
						if _, err := largeRead(&b, c.tenant, c.work, c.size); err != nil {
							t.Errorf("%s: %v", c.name, err)
							return
						}
					}
				})
			}
			if readers.Wait(); math.Abs(float64(reads.Load())/float64(c.want)-1) > 0.02 {
				t.Errorf("%s: %d reads, want about %d", c.name, reads.Load(), c.want)
			}
		})
	}
}

func TestTenantWaitsOnlyForItsOwnReadsBeyondItsCredit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(Limits{Processors: 2}, true)
		for i, step := range []struct {
			tenant     string
			work, want time.Duration
		}{
			{"b", 900 * time.Millisecond, 900 * time.Millisecond},
			{"b", time.Minute, time.Minute}, // the credit has paid for the first read
			{"a", 0, 0},
			{"b", 0, maxDebt},
		} {
			if took, err := largeRead(&b, step.tenant, step.work, 0); took != step.want || err != nil {
				t.Errorf("read %d took %v with the error %v, want %v", i, took, err, step.want)
			}
		}
		<-time.After(2 * maxCredit)
		if _, err := largeRead(&b, "c", 0, 0); err != nil || len(b.derived.tenants.byUser) != 1 {
			t.Errorf("%v; the accounts of quiet tenants are kept: %v", err, b.derived.tenants.byUser)
		}
	})
}

func TestTenantsWatcherPassesItsLists(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(Limits{Processors: 2}, true)
		_, _ = largeRead(&b, "b", time.Minute, 0)
		var lists sync.WaitGroup
		defer lists.Wait()
		for range 2 {
			lists.Go(func() { _, _ = largeRead(&b, "b", time.Second, 0) })
		}
		synctest.Wait()
		watcher, begun := new(b.Ticket(t.Context(), "b", nil, time.Minute)), time.Now()
		defer watcher.Release()
		watcher.SetTenant("b")
		if err := watcher.WorkForWatcher(watcher, func() error { return nil }); err != nil ||
			time.Since(begun) != maxDebt {
			t.Errorf("the watcher got %v after %v, want its turn after %v", err, time.Since(begun), maxDebt)
		}
	})
}

func TestTenantWaitsOnceForOneAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(Limits{Processors: 2}, true)
		ticket := new(b.Ticket(t.Context(), "b", nil, 0))
		defer ticket.Release()
		ticket.SetTenant("b")
		for _, step := range []string{"read", "encode"} {
			if err := ticket.Work(ticket, func() error { <-time.After(time.Minute); return nil }); err != nil {
				t.Errorf("%s: %v", step, err)
			}
		}
	})
}

func TestTenantPaysForSendingASharedAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(Limits{Processors: 2}, true)
		holder := new(b.Ticket(t.Context(), "b", nil, 0))
		holder.SetTenant("b")
		for range 100 {
			sharer := new(b.Ticket(t.Context(), "b", nil, 0))
			if !sharer.Share(holder, 10<<20, func() {}) {
				t.Fatal("no room for the copies")
			}
			sharer.Release()
		}
		_, _ = largeRead(&b, "b", 0, 0)
		if err := holder.Work(holder, func() error { return nil }); !errors.Is(err, ErrTenantBusy) {
			t.Errorf("a read without patience ends with %v, want ErrTenantBusy", err)
		}
	})
}
