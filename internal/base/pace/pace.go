// Package pace keeps background work from delaying requests. Such work shares a disk with the journal, whose sync waits
// for all earlier writes to that disk. It often shares the process's only processor too. So it proceeds in small steps,
// and rests after each.
//
// The package does no I/O and sets no rate: a step takes longer on a slow or busy disk, and so does the rest after it.
package pace

import (
	"context"
	"math/rand/v2"
	"time"

	"paxos/internal/base/sleep"
)

// StepBytes is the most that background work should hand to a disk at once.
const StepBytes = 256 << 10

const (
	// minRest is the shortest rest, so several short steps share one. On a busy host even a short rest lasts until
	// other threads yield.
	minRest = 2 * time.Millisecond
	// maxRest limits a rest. A disk that needs longer than this for one step slows the work enough.
	maxRest = 100 * time.Millisecond
)

// Pace spaces the steps of one task. Only one goroutine may use it.
type Pace struct {
	restPerWork  time.Duration
	began        time.Time     // the end of the last rest
	deferredRest time.Duration // the part of the last rest that is added to the next rest
}

// Begin returns the pace of a task that begins now and works 1/parts of the time. With parts = 4, the task rests three
// times as long as it works.
func Begin(parts int) *Pace { return &Pace{restPerWork: time.Duration(parts - 1), began: time.Now()} }

// SetParts makes the task work during 1/parts of the time from now on.
func (p *Pace) SetParts(parts int) { p.restPerWork = time.Duration(parts - 1) }

// Rest ends a step, and reports whether ctx is still active. The length of a rest is random. Nodes begin the same work
// at the same slot, and this makes them take turns, so that a quorum is seldom busy.
func (p *Pace) Rest(ctx context.Context) bool {
	if mean := min(time.Since(p.began)*p.restPerWork, maxRest); mean >= minRest {
		deferred := rand.N(mean / 2) // #nosec G404 -- jitter needs no secret
		sleep.For(ctx, p.deferredRest+mean-deferred)
		p.deferredRest = deferred
		p.began = time.Now()
	}
	return ctx.Err() == nil
}
