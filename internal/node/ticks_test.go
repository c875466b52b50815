package node

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"paxos/paxos"
)

// countingRole counts its ticks, and emits an event for every message.
type countingRole struct{ ticks, ticksAtStep atomic.Int64 }

func (r *countingRole) Step(paxos.Envelope) paxos.Effects {
	r.ticksAtStep.Store(r.ticks.Load())
	return paxos.Effects{Events: []paxos.Event{{Kind: paxos.EventRead}}}
}
func (r *countingRole) Tick() paxos.Effects { r.ticks.Add(1); return paxos.Effects{} }
func (*countingRole) Flush() paxos.Effects  { return paxos.Effects{} }
func (*countingRole) Header() paxos.Header  { return paxos.Header{Node: "m1-client"} }

// After restAfter ticks without an event a loop rests: it wakes only every RestTicks ticks, and runs the missed ticks.
func TestIdleLoopWakesLessAndLosesNoTick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const tick, rest = 20 * time.Millisecond, 4
		role := &countingRole{}
		var needsTicks atomic.Bool
		loop := New(Options{Role: role, Tick: tick, RestTicks: rest, NeedsTicks: needsTicks.Load, Now: time.Now})
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go func() { _ = loop.Run(ctx) }()
		turnsIn := func(ticks int) uint64 {
			before := loop.Counts().Turns.Load()
			<-time.After(time.Duration(ticks) * tick)
			synctest.Wait()
			return loop.Counts().Turns.Load() - before
		}
		turnsIn(2 * restAfter)
		if turns := turnsIn(100); turns != 100/rest {
			t.Errorf("at rest the loop turned %d times in 100 ticks, want %d", turns, 100/rest)
		}
		if err := loop.Submit(ctx, paxos.Envelope{To: "m1-client", Message: paxos.Clock{}}); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if got := role.ticksAtStep.Load(); got != 2*restAfter+100 {
			t.Errorf("the role got the message after %d ticks, want %d", got, 2*restAfter+100)
		}
		if turns := turnsIn(20); turns != 20 {
			t.Errorf("after an event the loop turned %d times in 20 ticks, want 20", turns)
		}
		needsTicks.Store(true)
		if turns := turnsIn(200); turns != 200 {
			t.Errorf("for a role that needs its ticks the loop turned %d times in 200 ticks, want 200", turns)
		}
	})
}

func TestLateWakeUpLosesNoTick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const tick, rest = 10 * time.Millisecond, 5
		clock := newRestingClock(tick, rest)
		clock.quietTicks = restAfter
		<-clock.timer.C
		clock.take()
		<-time.After(rest*tick - time.Microsecond)
		ticks := clock.take()
		<-time.After(rest*tick + 2*time.Microsecond)
		if ticks += clock.take(); ticks != 2*rest {
			t.Errorf("two rests had %d ticks, want %d", ticks, 2*rest)
		}
	})
}
