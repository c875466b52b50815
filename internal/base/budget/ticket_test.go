package budget

import (
	"bytes"
	"errors"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A Ticket holds the reservations of one request. Answer reserves four times an answer's size, for its copies, and
// fails if there is no room. Fit calls a read again once that room is free. Work waits for a turn at a processor. With
// 256 MiB of memory, a reservation of 28 MiB fills the account for requests.

func TestFitRepeatsTheReadAfterWaitingForMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, reads := New(Limits{Memory: 256 << 20}, true), 0
		time.AfterFunc(time.Second, mustReserve(t, b.Memory, "other", 28<<20).Release)
		ticket := new(b.Ticket(t.Context(), "a", nil, time.Minute))
		err := ticket.Fit(ticket, func() error { reads++; return TicketOf(ticket).Answer(1 << 20) })
		if err != nil || reads != 2 || b.Memory.Status().Held < 4<<20 {
			t.Errorf("Fit() = %v after %d reads, status %+v; want 2 reads and 4 MiB held",
				err, reads, b.Memory.Status())
		}
		err = ticket.Fit(ticket, func() error { return ticket.Answer(18 << 20) })
		if _, free := b.Memory.Room(); err != nil || free > 0 {
			t.Errorf("an answer larger than the account: %v, %d bytes free; want success and 0", err, free)
		}
		if err := ticket.Fit(ticket, func() error { return ticket.Answer(19 << 20) }); !errors.Is(err, ErrTooLarge) {
			t.Error(err)
		}
		if err := ticket.WholeAnswer(19 << 20); err != nil {
			t.Error(err)
		}
		ticket.Release()
		wantEmpty(t, b.Memory)
	})
}

func TestBodyReaderReservesOnlyForLargeBodiesThatArrive(t *testing.T) {
	b := New(Limits{}, true)
	for _, c := range []struct{ announced, sent, min, max int64 }{
		{FreeBytes, FreeBytes, 0, 0}, {1 << 20, 10, 0, 0}, {1 << 20, 1 << 20, 4 << 20, 4 << 20},
		{-1, 1 << 20, 4 << 20, 8 << 20},
	} {
		r := BodyReader{Ticket: new(b.Ticket(t.Context(), "a", nil, 0)), In: bytes.NewReader(make([]byte, c.sent)),
			Size: c.announced}
		body, err := r.ReadAll()
		if held := b.Memory.Status().Held; err != nil || int64(len(body)) != c.sent || held < c.min || held > c.max {
			t.Errorf("%+v: %d bytes, %d held, %v", c, len(body), held, err)
		}
		r.Reset()
	}
	wantEmpty(t, b.Memory)
}

func TestWorkPausesAsLongAsItRanWhileOthersWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, begun := New(Limits{Processors: 2}, true), time.Now()
		var readers sync.WaitGroup
		for range 10 {
			readers.Go(func() {
				ticket := new(b.Ticket(t.Context(), "a", nil, Forever))
				defer ticket.Release()
				_ = ticket.Work(ticket, func() error { <-time.After(time.Millisecond); return nil })
			})
		}
		if readers.Wait(); time.Since(begun) != 19*time.Millisecond {
			t.Errorf("ten reads of 1 ms took %v, want 19 ms with the pauses", time.Since(begun))
		}
	})
}

func TestTricklingSenderLosesItsShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(Limits{Memory: 256 << 20}, true)
		in, out := io.Pipe()
		ticket := new(b.Ticket(t.Context(), "slow", &Link{Cut: func() { _ = in.Close() }}, 0))
		var running sync.WaitGroup
		defer running.Wait()
		defer in.Close()
		running.Go(func() {
			defer ticket.Release()
			_, _ = (&BodyReader{Ticket: ticket, In: in, Size: 1 << 20}).ReadAll()
		})
		running.Go(func() {
			for _, err := out.Write(make([]byte, 2*FreeBytes)); err == nil; _, err = out.Write([]byte{0}) {
				<-time.After(time.Second)
			}
		})
		synctest.Wait()
		if err := (&Hold{Account: b.Memory}).Reserve(t.Context(), 28<<20, 2*StallLimit); err != nil {
			t.Error(err)
		}
	})
}

func TestFitSharesOneTimeoutBetweenMemoryAndProcessors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, begun := New(Limits{Memory: 256 << 20}, true), time.Now()
		mustReserve(t, b.Memory, "other", 28<<20)
		time.AfterFunc(time.Second, mustReserve(t, b.Processors, "other", 1).Release)
		ticket := new(b.Ticket(t.Context(), "a", nil, 2*time.Second))
		err := ticket.Fit(ticket, func() error {
			return ticket.Work(ticket, func() error { return ticket.Answer(1 << 20) })
		})
		if !errors.Is(err, ErrBusy) || time.Since(begun) != 2*time.Second {
			t.Errorf("Fit() = %v after %v, want ErrBusy after 2 s", err, time.Since(begun))
		}
	})
}

func TestBudgetFollowsNewLimits(t *testing.T) {
	b, want := New(Limits{Memory: 256 << 20, Files: 1000}, false), New(Limits{Memory: 1 << 30, Files: 90_000}, false)
	b.Resize(Limits{Memory: 1 << 30, Files: 90_000})
	if b.Memory.sizes != want.Memory.sizes || b.MaxConnections() != want.MaxConnections() {
		t.Errorf("got the sizes %+v and %d connections, want %+v and %d",
			b.Memory.sizes, b.MaxConnections(), want.Memory.sizes,
			want.MaxConnections())
	}
}
