package replica

import (
	"cmp"
	"context"
	"time"

	"paxos/internal/base/sleep"
	"paxos/internal/node/routes"
	"paxos/internal/rsm/custom"
	"paxos/paxos"
)

// drainLimit is how long Close waits for calls. Without a quorum they would take a minute.
const drainLimit = 3 * time.Second

// Close refuses new calls, and ends the context of Lead. It gives Lead's work and running calls 3 s to finish, and
// gives the calls longer while the state machine is busy. It makes the input of a running Restore fail. It then hands
// the leadership over, stops the replica, and returns Err. When it returns, the replica no longer uses the state
// machine, the directory or the ports. It is safe to call it again.
func (r *Replica) Close() error {
	r.beginClosing()
	r.machineGuard.Interrupt()
	ctx, cancel := sleep.Limit(r.closed, drainLimit, func() bool {
		return r.machineGuard.IsBusy() && r.calls.Load() > r.leadCalls.Load()
	})
	defer cancel()
	for r.calls.Load() > 0 && ctx.Err() == nil {
		sleep.For(ctx, time.Millisecond)
	}
	r.recordLogTime(ctx)
	r.stopNodes()
	<-r.closed.Done()
	r.machineGuard.Close()
	return r.Err()
}

// recordLogTime writes the current log time to the log if this replica leads and the state machine uses the time, so
// that its successor continues from that time.
func (r *Replica) recordLogTime(ctx context.Context) {
	client := r.client.Load()
	if client == nil || !r.machineGuard.UsesLogTime() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 2*minAttemptTime)
	defer cancel()
	if (routes.HostHealth{Host: r.host}).Judge(ctx).Leader == client.Settings.ID.Neighbour(paxos.ProposerRole) {
		_ = r.submitInternal(ctx, custom.Stamp) // if this fails, at most a second of log time is lost
	}
}

// beginCall counts a call that Close must wait for, until endCall. It reports false if the replica is closing.
func (r *Replica) beginCall() bool {
	if r.calls.Add(1); r.closing.Err() != nil {
		r.endCall()
		return false
	}
	return true
}

func (r *Replica) endCall() { r.calls.Add(-1) }

// whileServing returns a context that also ends when the replica is closing or has failed, with that as its cause.
func (r *Replica) whileServing(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, stop := context.WithCancelCause(ctx)
	go func() {
		select {
		case <-r.closing.Done():
		case <-r.failed:
		case <-ctx.Done():
		}
		stop(cmp.Or(r.Err(), ErrClosed))
	}()
	return ctx, func() { stop(nil) }
}
