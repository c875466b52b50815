package custom

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"paxos/learner"
	"paxos/paxos"
)

// SlowAfter is how long a call of the user's machine may take before it is reported.
const SlowAfter = time.Second

// exclusive is the semaphore weight of a call that excludes all others. A reader has the weight 1.
const exclusive = math.MaxInt32

// ErrInterrupted is wrapped by the error of a Restore that Guard.Interrupt has ended.
var ErrInterrupted = errors.New("the replica is closing")

// GuardOptions configure a Guard. Each function may be nil, and any goroutine may call it.
type GuardOptions struct {
	// OnSlow is called while a call is still running after SlowAfter.
	OnSlow func(method string, slot paxos.Slot)
	// OnSnapshot is called after each attempt to write a snapshot, with the user's error or nil.
	OnSnapshot func(error)
	// CopiesViews writes each view into memory at once. It is for a simulation, which has one goroutine.
	CopiesViews bool
}

// Guard makes all calls of a user's machine: it locks out readers, and turns panics into errors. A replica's learner
// may restart with a new Machine, but keeps its Guard. The Machine that currently uses the guard is its owner. A view
// is a frozen state of the user's machine, from which a snapshot is written in the background.
type Guard struct {
	options GuardOptions
	machine any          // for its optional methods
	memory  StateMachine // one of these two is nil
	disk    DiskMachine
	views   sync.WaitGroup // counts the unfinished views

	// Each call by the owner holds lock exclusively, and readers share it. If the machine allows reads during its
	// writes, its readers share restoring instead, which only Restore holds exclusively. Unlike a sync.RWMutex, a
	// semaphore lets a reader give up.
	lock, restoring    *semaphore.Weighted
	hasConcurrentReads bool

	isLocked bool  // the owner holds lock
	batch    Batch // the open batch of a DiskMachine, or nil; while it is open, the owner keeps the lock

	owner         atomic.Pointer[Machine]
	failed        atomic.Pointer[error] // after a failed call the state is unknown, so no other call is made
	isInterrupted atomic.Bool

	// busyUntil is the time until which IsBusy reports true, and graceUntil is the end of the grace periods of all
	// finished calls. Both count from created.
	created    time.Time
	busyUntil  atomic.Int64
	graceUntil time.Duration
}

// NewGuard returns a guard for a StateMachine or a DiskMachine.
func NewGuard(machine any, o GuardOptions) *Guard {
	g := &Guard{options: o, machine: machine, lock: semaphore.NewWeighted(exclusive),
		restoring: semaphore.NewWeighted(exclusive), created: time.Now()}
	if reader, ok := machine.(concurrentReader); ok {
		g.hasConcurrentReads = reader.ReadsBesideWrites()
	}
	if g.disk, _ = machine.(DiskMachine); g.disk == nil {
		g.memory = machine.(StateMachine)
	}
	return g
}

// HasOwnDisk reports whether the user's machine is a DiskMachine.
func (g *Guard) HasOwnDisk() bool { return g.disk != nil }

// UsesLogTime reports whether the user's machine gets the log time.
func (g *Guard) UsesLogTime() bool {
	_, isTimed := g.machine.(timedApplier)
	return isTimed || g.HasOwnDisk()
}

// Close waits until no reader and no view uses the user's machine, and prevents new reads. The owner must have stopped.
func (g *Guard) Close() {
	g.owner.Store(nil)
	for _, lock := range []*semaphore.Weighted{g.lock, g.restoring} {
		_ = lock.Acquire(context.Background(), exclusive) // fails only when the context ends
		lock.Release(exclusive)
	}
	g.views.Wait()
}

// Interrupt makes the input of a running Restore, and of every later Restore, fail.
func (g *Guard) Interrupt() { g.isInterrupted.Store(true) }

// maxGrace bounds how long the guard stays busy after a call.
const maxGrace = 2 * time.Second

// IsBusy reports whether the owner is in a call of the user's machine, or is waiting for readers before a call. Work
// that waits for the owner must not time out meanwhile. After a call the guard stays busy for as long as the call took,
// up to maxGrace, so that the result can arrive. Any goroutine may call IsBusy.
func (g *Guard) IsBusy() bool { return int64(time.Since(g.created)) < g.busyUntil.Load() }

func (g *Guard) beginWork() (begun time.Duration) {
	g.busyUntil.Store(math.MaxInt64)
	return time.Since(g.created)
}

func (g *Guard) endWork(begun time.Duration) {
	now := time.Since(g.created)
	g.graceUntil = max(g.graceUntil, now+min(now-begun, maxGrace))
	g.busyUntil.Store(int64(g.graceUntil))
}

// failure returns the error of the call that has failed, or nil.
func (g *Guard) failure() error {
	if err := g.failed.Load(); err != nil {
		return *err
	}
	return nil
}

// lockWithin takes the lock for the next call, unless readers hold it for longer than limit.
func (g *Guard) lockWithin(limit time.Duration) bool {
	if !g.isLocked {
		ctx, cancel := context.WithTimeout(context.Background(), limit)
		defer cancel()
		g.isLocked = g.lock.TryAcquire(exclusive) || g.lock.Acquire(ctx, exclusive) == nil
	}
	return g.isLocked
}

// run calls f while it excludes all readers. Its error is a *learner.MachineError. Only the owner may call it.
func (g *Guard) run(method string, slot paxos.Slot, f func() error) error {
	defer g.endWork(g.beginWork())
	if !g.isLocked {
		_ = g.lock.Acquire(context.Background(), exclusive)
	}
	if g.options.OnSlow != nil {
		defer time.AfterFunc(SlowAfter, func() { g.options.OnSlow(method, slot) }).Stop()
	}
	g.isLocked = true
	err := g.failure()
	if err == nil {
		err = protect(method, slot, f)
	}
	if err != nil {
		g.failed.Store(new(err))
	}
	if err != nil && g.batch != nil {
		g.rollBack()
	}
	if g.isLocked = g.batch != nil; !g.isLocked {
		g.lock.Release(exclusive)
	}
	return err
}

// callRestore is like run, for a function that may replace the user's state.
func (g *Guard) callRestore(slot paxos.Slot, f func() error) error {
	defer g.endWork(g.beginWork())
	_ = g.restoring.Acquire(context.Background(), exclusive)
	defer g.restoring.Release(exclusive)
	return g.run("Restore", slot, f)
}

// restore calls the user's Restore, within callRestore.
func (g *Guard) restore(snapshot io.Reader) error {
	in := &interruptibleReader{Reader: snapshot, guard: g}
	if err := g.machine.(restorer).Restore(in); !in.hasFailed {
		return err
	}
	return ErrInterrupted
}

type interruptibleReader struct {
	io.Reader
	guard     *Guard
	hasFailed bool
}

func (r *interruptibleReader) Read(b []byte) (int, error) {
	if r.hasFailed = r.guard.isInterrupted.Load(); r.hasFailed {
		return 0, ErrInterrupted
	}
	return r.Reader.Read(b)
}

// rollBack rolls back the open batch. The user's machine then lacks commands that its owner has applied, so the owner
// is cleared.
func (g *Guard) rollBack() {
	_ = protect("Rollback", 0, g.batch.Rollback) // the next owner reads the receipts
	g.batch = nil
	g.owner.Store(nil)
}

// methodError is the value with which abortOnError panics.
type methodError struct {
	method string
	err    error
}

// abortOnError panics out of Guard.run if a method of the user's machine has failed. It must panic, because package rsm
// has no way to return an error from a command.
func abortOnError(method string, err error) {
	if err != nil {
		panic(methodError{method, err})
	}
}

// protect calls f, and returns its error or panic as a *learner.MachineError.
func protect(method string, slot paxos.Slot, f func() error) (err error) {
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case methodError:
			method, err = cause.method, cause.err
		default:
			err = fmt.Errorf("panic: %v\n%s", cause, debug.Stack())
		}
		if err != nil {
			err = &learner.MachineError{Slot: slot, Method: method, Err: err}
		}
	}()
	return f()
}
