package budget

import (
	"errors"
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

// A connection takes its memory from the account Open, or borrows it from Loan, which shrinks as the learner's state
// grows. A connection for which there is no room is admitted as one of a few surplus connections. With 256 MiB of
// memory, a reservation of 28 MiB fills the accounts Memory (for requests) and Open.

func TestConnectionsBorrowMemoryUntilTheStateNeedsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(Limits{Memory: 2 << 30}, true)
		b.SetState(100 << 20)
		port, conns := b.NewPort(20_000), make([]Connection, 20_000)
		for i := range conns {
			if c := &conns[i]; port.Admit(t.Context(), c, strconv.Itoa(i), c.Release) != nil || c.IsSurplus() {
				t.Fatalf("only %d connections fit", i)
			}
		}
		b.SetState(101 << 20)
		if synctest.Wait(); port.Count() != 20_000-1<<20/ConnectionBytes {
			t.Errorf("%d connections are left after the state took 1 MiB back", port.Count())
		}
		for i := range conns {
			conns[i].Release()
		}
		for _, a := range []*Account{b.Open, b.Loan, b.Files, port.open, port.surplus} {
			wantEmpty(t, a)
		}
	})
}

func TestWaitingBodiesAreBoundedAndLeaveRoomForConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(Limits{Memory: 256 << 20}, true)
		mustReserve(t, b.Memory, "other", 28<<20)
		for i := range 500 {
			go func() {
				ticket := b.Ticket(t.Context(), strconv.Itoa(i), nil, time.Second)
				if err := ticket.Body(500_000); !errors.Is(err, ErrBusy) {
					t.Error(err)
				}
			}()
		}
		synctest.Wait()
		if n := int64(b.Memory.Status().Waiters); n < 60 || n*UnreadBytes > b.Shares.Open {
			t.Errorf("%d bodies wait, want at least 60 but no more than Open can buffer", n)
		}
		var c Connection
		if b.NewPort(1).Admit(t.Context(), &c, "new", nil) != nil || c.IsSurplus() {
			t.Error("a new connection has no room")
		}
		c.Release()
		<-time.After(2 * time.Second)
		wantEmpty(t, b.Open)
	})
}

func TestSmallHoldsLeaveRoomForUrgentOnes(t *testing.T) {
	a := New(Limits{Memory: 256 << 20}, true).Memory
	for i := 0; (&Hold{Account: a, Caller: strconv.Itoa(i)}).Try(LargeBytes); i++ {
	}
	if !(&Hold{Account: a, Urgent: true}).Try(LargeBytes) {
		t.Errorf("an urgent hold has no room: %+v", a.Status())
	}
}

func TestSurplusConnectionsGetAShortTimeoutOnlyWhenFewPlacesAreLeft(t *testing.T) {
	b := New(Limits{Memory: 256 << 20}, true)
	mustReserve(t, b.Open, "other", 28<<20)
	port := b.NewPort(1000)
	for i := range b.surplusPerPort {
		var c Connection
		err := port.Admit(t.Context(), &c, "new", nil)
		got := c.FirstTimeout(time.Hour)
		if err != nil || !c.IsSurplus() || got < time.Hour != (i >= b.surplusPerPort/2) {
			t.Fatalf("connection %d: timeout %v, error %v; want a short timeout only in the second half", i, got, err)
		}
	}
}
