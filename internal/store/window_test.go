package store

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"paxos/paxos"
)

type ignoringReceiver struct{}

func (ignoringReceiver) Settle(*paxos.Settled, error) {}

// 48 callers write through one simulated link, which needs the time c.each for each command. The window, which limits
// the bytes in flight, must keep the link busy, and the link's queue short.
func TestWindowAdaptsToThroughput(t *testing.T) {
	for _, c := range []struct {
		bytes           int
		each, roundTrip time.Duration
	}{
		{500_000, 40 * time.Millisecond, 80 * time.Millisecond},
		{500_000, 4 * time.Millisecond, 100 * time.Millisecond},
		{1 << 20, 400 * time.Millisecond, time.Millisecond},
		{10_000, 16 * time.Millisecond, time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			w, sub := newWindow(32<<20), Submission{Request: Request{Body: make([]byte, c.bytes)},
				Receiver: ignoringReceiver{}}
			const measured = 4 * time.Second
			var mu sync.Mutex
			var callers sync.WaitGroup
			var busy, longest time.Duration
			idleAt, warmedUpAt := time.Now(), time.Now().Add(measured)
			ctx, cancel := context.WithDeadline(t.Context(), warmedUpAt.Add(measured))
			defer cancel()
			for range 48 {
				callers.Go(func() {
					for ctx.Err() == nil {
						command := w.enter(ctx, sub, time.Hour)
						if command == nil {
							return
						}
						mu.Lock()
						queued := max(time.Until(idleAt), 0)
						if idleAt = time.Now().Add(queued + c.each); time.Now().After(warmedUpAt) {
							busy, longest = busy+c.each, max(longest, queued)
						}
						mu.Unlock()
						<-time.After(queued + c.each + c.roundTrip)
						command.Settle(&paxos.Settled{Fate: paxos.FateKnown}, nil)
					}
				})
			}
			if callers.Wait(); busy < measured*9/10 || longest > 2*windowDelay+c.each {
				t.Errorf("%+v: the link was busy for %v of %v, and its queue took %v", c, busy, measured, longest)
			}
		})
	}
}
