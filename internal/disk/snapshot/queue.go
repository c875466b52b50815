package snapshot

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/base/pace"
	"paxos/paxos"
)

// This file runs the Keeper, which manages a learner's snapshots, on its own goroutine. Its tasks are messages from the
// learner: save a state, write a received part of a snapshot, or read a part for another learner (ReadPart). The shelf,
// if there is one, manages the packs, and a root is a snapshot that lists packs.

// maxReads limits the queued ReadParts. Further reads are dropped, and the other learners ask again. This learner's own
// tasks are never dropped: it has only one or two of each kind outstanding.
const maxReads = 8

// queue holds the tasks that wait for Run.
type queue struct {
	mu      sync.Mutex
	tasks   []paxos.Message // all tasks except ReadPart
	reads   []paxos.ReadPart
	dropped atomic.Int64
	wake    chan struct{} // capacity 1
}

// Take queues a task for Run and never blocks. If too many reads are queued it drops a ReadPart, as the network might.
func (k *Keeper) Take(m paxos.Message) {
	q := &k.queue
	q.mu.Lock()
	if read, ok := m.(paxos.ReadPart); !ok {
		q.tasks = append(q.tasks, m)
	} else if len(q.reads) < maxReads {
		q.reads = append(q.reads, read)
	} else {
		q.dropped.Add(1)
	}
	q.mu.Unlock()
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// next removes and returns the next task. Reads come first, because they are short and other learners wait for them.
func (q *queue) next(readsOnly bool) (m paxos.Message, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.reads) > 0 {
		m, q.reads = q.reads[0], q.reads[1:]
		return m, true
	}
	if len(q.tasks) == 0 || readsOnly {
		return nil, false
	}
	m = q.tasks[0]
	q.tasks[0] = nil // it may hold a whole state
	q.tasks = q.tasks[1:]
	return m, true
}

// Run executes queued tasks and passes their replies to answer. It returns nil when ctx is done, or the first error
// from Do or answer. While it writes or verifies a snapshot, Run serves reads between chunks, and pauses to leave the
// disk to other work. It does not pause while it is behind (see SetBehind) or receives a root, because writes would
// have to wait for that.
func (k *Keeper) Run(ctx context.Context, answer func(context.Context, paxos.Message) error) error {
	var steps *pace.Pace
	k.yield = func() error {
		runtime.Gosched() // the host may have only one processor
		return k.serve(ctx, answer, true)
	}
	k.betweenSteps = func() error {
		if !k.behind.Load() { // when behind, do not even yield the processor, or writes would outrun the save
			steps.SetParts(k.currentDutyDivisor())
			steps.Rest(ctx)
		}
		return k.serve(ctx, answer, true)
	}
	var err error
	for scanned := time.Now(); err == nil; {
		steps = pace.Begin(dutyCycleDivisor)
		if err = k.serve(ctx, answer, false); err != nil {
			break
		}
		select {
		case <-ctx.Done():
		case <-k.queue.wake:
		case scanned = <-k.nextScan(scanned):
			steps = pace.Begin(dutyCycleDivisor)
			err = k.opts.Shelf.Scan(func(int64) error { return k.betweenSteps() })
		}
	}
	if ctx.Err() != nil {
		return nil
	}
	return err
}

const (
	// The keeper works 1/dutyCycleDivisor of the time, and pauses for the rest.
	dutyCycleDivisor = 2
	// No write waits for an interim snapshot, so it works only 1/interimDutyDivisor of the time at first. After
	// interimSlowPeriod it speeds up, so that a large one still ends in time.
	interimDutyDivisor = 12
	interimSlowPeriod  = 4 * time.Second
)

func (k *Keeper) currentDutyDivisor() int {
	if time.Since(k.interimBegan) < interimSlowPeriod {
		return interimDutyDivisor
	}
	return dutyCycleDivisor
}

// SetBehind tells the keeper whether a newer state, whose values belong on disk, is waiting to be saved. Until then the
// learner holds the new values in memory, and soon stops applying. So while the keeper is behind, it does not pause,
// and it abandons the save of an ordinary snapshot, which the newer state replaces anyway. Any goroutine may call
// SetBehind.
func (k *Keeper) SetBehind(isBehind bool) { k.behind.Store(isBehind) }

// yieldAfter adapts k.yield to the type Pause.
func (k *Keeper) yieldAfter(int64) error { return k.yield() }

// nextScan returns a channel that receives when the shelf should scan its next file for damage, or nil if there is no
// shelf.
func (k *Keeper) nextScan(last time.Time) <-chan time.Time {
	if k.opts.Shelf == nil {
		return nil
	}
	return time.After(k.opts.Shelf.ScanInterval() - time.Since(last))
}

// SaveLast saves a state after Run has returned, without pauses. If ctx ends first, it returns the error of ctx.
func (k *Keeper) SaveLast(ctx context.Context, m paxos.SaveSnapshot) (paxos.SnapshotSaved, error) {
	if errors.Is(k.failed, context.Canceled) { // the end of Run has interrupted a task, and the disk has not failed
		k.failed = nil
	}
	k.betweenSteps, k.yield = ctx.Err, ctx.Err
	k.SetBehind(false)
	answers, err := k.Do(m)
	if err != nil {
		return paxos.SnapshotSaved{}, err
	}
	return answers[0].(paxos.SnapshotSaved), nil
}

// serve runs the queued tasks and passes their replies to answer.
func (k *Keeper) serve(ctx context.Context, answer func(context.Context, paxos.Message) error, readsOnly bool) error {
	for ctx.Err() == nil {
		m, ok := k.queue.next(readsOnly)
		if !ok {
			return nil
		}
		answers, err := k.Do(m)
		for _, a := range answers {
			if err == nil {
				err = answer(ctx, a)
			}
		}
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

// Stats holds a keeper's counters.
type Stats struct {
	Last, Previous paxos.Slot    // of the regular snapshots
	Newest         paxos.Slot    // of the newest snapshot, which may be an interim one
	LastBytes      int64         // size of the newest complete snapshot
	LastSaved      time.Time     // when it was written, or zero if that is unknown
	DiskBytes      int64         // total size of the snapshots, the shelf and the unfinished transfer
	LastTook       time.Duration // duration of the last save, including pauses
	Saved, Taken   int64         // snapshots saved here, and snapshots received, since Open
	PartsRead      int64         // parts read for other learners since Open
	PartsDropped   int64         // reads dropped from a full queue since Open
	NoRoom         bool          // the last snapshot to be saved did not fit on the disk
	RefusedBytes   int64         // the size of another learner's snapshot that did not fit, or 0
}

type counters struct {
	lastBytes, diskBytes, took, saved, received, partsRead atomic.Int64
	slots                                                  atomic.Pointer[paxos.SnapshotSaved]
	lastSaved                                              atomic.Pointer[time.Time]
	refusedBytes                                           atomic.Int64
	noRoom                                                 atomic.Bool
}

func (k *Keeper) updateStats() {
	k.stats.slots.Store(new(k.describeKept()))
	size := k.offer.size
	for n, w := range k.kept {
		if n == 0 {
			k.stats.lastBytes.Store(w.size)
			k.stats.lastSaved.Store(new(w.saved))
		}
		size += w.size
	}
	if k.incoming != nil {
		size += k.incoming.next
	}
	if k.opts.Shelf != nil {
		size += k.opts.Shelf.DiskBytes()
	}
	k.stats.diskBytes.Store(size)
}

// Stats returns the keeper's counters. It may be called from any goroutine.
func (k *Keeper) Stats() Stats {
	s := &k.stats
	slots := s.slots.Load()
	return Stats{
		Last:         slots.Slot,
		Previous:     slots.Previous,
		Newest:       slots.Newest(),
		LastBytes:    s.lastBytes.Load(),
		LastSaved:    *cmp.Or(s.lastSaved.Load(), new(time.Time)),
		DiskBytes:    s.diskBytes.Load(),
		LastTook:     time.Duration(s.took.Load()),
		Saved:        s.saved.Load(),
		Taken:        s.received.Load(),
		PartsRead:    s.partsRead.Load(),
		PartsDropped: k.queue.dropped.Load(),
		NoRoom:       s.noRoom.Load(),
		RefusedBytes: s.refusedBytes.Load(),
	}
}
