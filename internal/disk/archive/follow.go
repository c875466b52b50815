package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"
	"time"

	"github.com/klauspost/compress/zstd"

	"paxos/client/api"
	"paxos/internal/base/random"
	"paxos/internal/base/sleep"
	"paxos/internal/disk/backups"
	"paxos/internal/disk/snapshot"
	"paxos/paxos"
)

// The follower polls the cluster's log, and stores it in a place: a directory or a bucket. It writes segments, which
// are files of consecutive log entries, and from time to time a base, which is a full backup. A restore needs a base
// and all segments after it. The files of one unbroken log form a timeline.

const (
	pollEvery   = 250 * time.Millisecond
	reportEvery = 2 * time.Second
	// After a page of at least fastPollBytes, the next poll follows at once.
	fastPollBytes = 256 << 10
	// giveUpAfter is how long to retry while no learner answers or has the next slot. A learner may just be restarting.
	giveUpAfter = 5 * time.Second
	// queuedSegments is how many segments wait in memory while the place is unreachable. After that, the learners keep
	// the log for the follower, as far as they can.
	queuedSegments = 8
	// After an interrupt, the follower reads the rest of the log for lastReadTime, and stores it for lastWriteTime.
	lastReadTime  = 3 * time.Second
	lastWriteTime = 10 * time.Second
)

var (
	// ErrTruncated means that no learner has a slot any more.
	ErrTruncated = errors.New("the learners no longer have that slot")
	// ErrUnstored means that a follower has ended before the archive could restore the cluster's last writes.
	ErrUnstored = errors.New("the archive lacks the last writes")
	// ErrUnconfirmed means that a follower has ended before the cluster confirmed where its log ends.
	ErrUnconfirmed = errors.New("the archive may lack the last writes")

	errNoQuorum = errors.New("no quorum confirms where the log ends")
)

// Cluster is what a follower needs of a cluster. Its methods are called concurrently.
type Cluster interface {
	// ReadLog returns a page of the log from any learner.
	ReadLog(ctx context.Context, from paxos.Slot) (api.LogPage, error)
	// WriteState writes a backup with all writes acknowledged so far. It may try several learners. Each attempt begins
	// with a call of begin, which gets the state's approximate size.
	WriteState(ctx context.Context, begin func(h snapshot.Header, size int64) (io.Writer, error)) error
	// Report tells all learners the state of the archive.
	Report(ctx context.Context, a api.Archive)
}

// Follower keeps an archive up to date. It has no state outside the archive, so it may be killed at any time.
type Follower struct {
	Place *Destination
	// Address names the place in reports.
	Address string
	// Every is how long a segment stays open. KeepFor is how far back the archive must reach; 0 removes nothing.
	Every, KeepFor time.Duration
	// Anew writes a base even if none is due. Run clears it.
	Anew bool
	// Now is the clock of this host.
	Now func() time.Time
	// Stored is called for each new file, Failed when something begins to go wrong, and Note for other events.
	Stored func(*File)
	Failed func(error)
	Note   func(format string, args ...any)
	// Waiting returns why a request to the place is taking long, or "".
	Waiting func() string

	isComplete bool
}

// IsComplete reports whether, when Run last returned, the archive could restore every write that the follower had seen.
func (f *Follower) IsComplete() bool { return f.isComplete }

// followRun is the state of one call of Follower.Run, which writes one timeline.
type followRun struct {
	*Follower
	reader     Reader
	cluster    Cluster
	clock      clock
	compressor *zstd.Encoder
	timeline   Timeline
	// writer is a random id of this run, which each of its segments carries.
	writer string
	// progress is what the run's goroutines share: how far the log is read and stored, and what is failing.
	progress progress
	// segments passes the finished segments from readLog to storeSegments.
	segments chan *Segment
	// refuse ends the run with an error, and drops the segments that are not stored yet.
	refuse func(error)
}

// Run follows a cluster until ctx ends, no learner answers, or the cluster's log contradicts the archive. Unless ctx
// ends, it stores all that it has read before it returns, however long that takes. Call it again to continue. If the
// place refuses a writer in clear, Run stores nothing more, and returns ErrWasEncrypted.
//
// After ctx has ended, it returns nil only if the archive can restore the log up to its confirmed end. Otherwise the
// error is ErrUnstored, or ErrUnconfirmed if only the confirmation is missing.
func (f *Follower) Run(ctx context.Context, c Cluster) error {
	s := &followRun{Follower: f, reader: Reader{Place: f.Place}, cluster: c,
		clock: clock{hostNow: f.Now}, writer: randomID(),
		segments: make(chan *Segment, queuedSegments)}
	t, err := s.resume(ctx)
	if err != nil && ctx.Err() != nil && f.Waiting() != "" {
		return fmt.Errorf("%w: %s", ErrUnstored, f.Waiting())
	} else if err != nil {
		return err
	}
	s.compressor, err = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1))
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	writeCtx, stopWriting := withGracePeriod(ctx, lastWriteTime)
	defer stopWriting()
	s.refuse = func(err error) { stop(err); stopWriting() }
	followCtx, stopFollowing := context.WithCancel(ctx)
	var writer, loops sync.WaitGroup
	writer.Go(func() { s.storeSegments(writeCtx) })
	loops.Go(func() { s.baseLoop(followCtx) })
	loops.Go(func() { s.inspectLoop(followCtx) })
	loops.Go(func() { s.reportLoop(followCtx) })
	err = s.readLog(ctx, t)
	t.flush()
	s.queue(t)
	close(s.segments)
	writer.Wait() // wait before stopping the loops: the writer may need the space that pruning frees
	stopFollowing()
	loops.Wait()
	f.isComplete = s.progress.canRestore(t.next()-1) && t.watermark <= t.next() && !errors.Is(err, errForked)
	switch {
	case ctx.Err() == nil:
		return err
	case errors.Is(context.Cause(ctx), ErrWasEncrypted):
		return context.Cause(ctx)
	case !f.isComplete && s.problem() != "":
		return fmt.Errorf("%w: %s", ErrUnstored, s.problem())
	case errors.Is(err, ErrUnconfirmed) && f.isComplete:
		return err
	case errors.Is(err, ErrUnconfirmed) || err == nil && !f.isComplete:
		return fmt.Errorf("%w: %w", ErrUnstored, errNoBaseYet)
	case err != nil:
		return fmt.Errorf("%w: %w", ErrUnstored, err)
	}
	return s.checkListing(writeCtx, t.next()-1)
}

// checkListing lists the place, and fails if files that are needed to restore a slot were removed or found damaged. It
// succeeds if the place is too large to list in lastReadTime.
func (s *followRun) checkListing(ctx context.Context, slot paxos.Slot) error {
	ctx, cancel := context.WithTimeout(ctx, lastReadTime)
	defer cancel()
	s.progress.beginListing()
	if all, err := List(ctx, s.Place); err == nil {
		s.progress.endListing(all.Of(s.timeline.Cluster), s.clock.now())
	}
	if !s.progress.canRestore(slot) {
		return fmt.Errorf("%w: files that lead to them are gone or damaged", ErrUnstored)
	}
	return nil
}

var errNoBaseYet = errors.New("no complete base leads to them")

// withGracePeriod returns a context that ends some time after ctx.
func withGracePeriod(ctx context.Context, grace time.Duration) (context.Context, func()) {
	extended, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { sleep.For(extended, grace); cancel() })
	return extended, func() { stop(); cancel() }
}

func randomID() string { return fmt.Sprintf("%08x", uint32(random.ID())) }

// reportLoop tells the learners the state of the archive every reportEvery, and warns when the clocks begin to differ.
func (s *followRun) reportLoop(ctx context.Context) {
	for ; ctx.Err() == nil; sleep.For(ctx, reportEvery) {
		report := s.progress.report(s.Address, s.clock.now())
		report.Problem = fmt.Sprintf("%.500s", s.problem())
		s.cluster.Report(ctx, report)
		if problem := s.clock.problem(); s.progress.setProblem(jobCheckClocks, problem) && problem != "" {
			s.Note("warning: %s", problem)
		}
	}
}

// problem says what keeps the follower from storing the log, or returns "".
func (s *followRun) problem() string { return cmp.Or(s.Waiting(), s.progress.problem()) }

// readPage reads a page of the log, and records the learner's and the bucket's clocks.
func (s *followRun) readPage(ctx context.Context, from paxos.Slot) (timedPage, error) {
	asked := time.Now()
	page, err := s.cluster.ReadLog(ctx, from)
	arrived := time.Now()
	s.clock.record(learnerClockPrefix+page.Learner,
		backups.ClockReading{Date: page.Date, Asked: asked, Arrived: arrived})
	s.clock.record(bucketClock, s.Place.Clock())
	now := arrived.Round(0).Add(s.clock.correction())
	return timedPage{page, now.Add(asked.Sub(arrived)), now}, err
}

// readEnd returns a page at the end of the log, which a quorum has confirmed.
func (s *followRun) readEnd(ctx context.Context) (timedPage, error) {
	for begun := time.Now(); ; {
		page, err := s.readPage(ctx, math.MaxUint64)
		if err != nil || page.IsLatest {
			return page, err
		} else if time.Since(begun) >= giveUpAfter || !sleep.For(ctx, pollEvery) {
			return page, errNoQuorum
		}
	}
}

// readLog polls the log, and queues its entries in segments. The segmenter t cuts the pages into segments, and t.next()
// is the first slot that it lacks. After ctx has ended, readLog reads up to the end of the log, for at most
// lastReadTime. Before that, it retries failed reads for giveUpAfter. It then skips the gap if the slots are truncated,
// and otherwise returns the error.
func (s *followRun) readLog(ctx context.Context, t *segmenter) error {
	readCtx, stop := withGracePeriod(ctx, lastReadTime)
	defer stop()
	var failingSince time.Time
	for {
		isStopping, before := ctx.Err() != nil, t.bytes
		page, err := s.readPage(readCtx, t.next())
		if err == nil {
			if err := t.add(page); err != nil {
				return err
			}
		}
		isBehind := err == nil && len(page.Entries) > 0 && page.Watermark > t.next()
		pollAtOnce := isBehind || t.bytes-before >= fastPollBytes
		if awaitedSlot := s.progress.noteReached(t.reached); t.isDue(page.arrived, s.Every, awaitedSlot) {
			t.closeSegment()
		} else if len(s.segments) == 0 {
			t.markIdle(s.Every)
		}
		switch s.queue(t); {
		case isStopping && err == nil && page.IsLatest && page.Watermark <= t.next():
			return nil
		case readCtx.Err() != nil:
			return endError(t, err)
		case err == nil:
			failingSince = time.Time{}
		case failingSince.IsZero():
			failingSince = time.Now()
			if errors.Is(err, ErrTruncated) && !isStopping {
				s.Note("waiting up to %v for a learner that has the next writes; otherwise a new base follows",
					giveUpAfter)
			}
		case isStopping && errors.Is(err, ErrTruncated):
			return err
		case isStopping, time.Since(failingSince) < giveUpAfter:
		case errors.Is(err, ErrTruncated):
			if err := s.skipGap(readCtx, t); err != nil {
				return err
			}
		default:
			return err
		}
		if !pollAtOnce && isStopping {
			sleep.For(readCtx, pollEvery)
		} else if !pollAtOnce {
			sleep.For(ctx, pollEvery)
		}
	}
}

// endError says why the end of the log was not read in time. err is the error of the last read.
func endError(t *segmenter, err error) error {
	if errors.Is(err, ErrTruncated) || t.watermark > t.next() {
		return cmp.Or(err, errors.New("the follower was behind"))
	}
	return fmt.Errorf("%w: %w", ErrUnconfirmed, errNoQuorum)
}

// queue passes the finished segments on to be stored. It blocks while queuedSegments are waiting.
func (s *followRun) queue(t *segmenter) {
	for _, segment := range t.takeClosed() {
		s.segments <- segment
	}
}

// skipGap continues at the end of the log after the learners have truncated unread slots. No base leads to the new
// segments, so baseLoop then writes one.
func (s *followRun) skipGap(ctx context.Context, t *segmenter) error {
	page, err := s.readEnd(ctx)
	if err != nil || page.Watermark <= t.next() {
		return err
	} else if err := t.open.checkContinuedBy(page.LogPage); err != nil {
		return err
	}
	s.Failed(errors.New("the archive has a gap: the learners no longer have the writes after its end, so it " +
		"continues from now, with a new base"))
	t.flush()
	s.queue(t)
	*t = *segmenterAt(s.timeline, page)
	return nil
}
