package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"sync"
	"time"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"

	"paxos/client"
	"paxos/client/api"
	"paxos/internal/base/random"
	"paxos/internal/base/sleep"
	"paxos/internal/disk/backups"
	"paxos/internal/disk/snapshot"
	"paxos/paxos"
)

const (
	pollEvery   = 250 * time.Millisecond
	reportEvery = 2 * time.Second
	checkEvery  = 30 * time.Second // of the newest base
	pruneEvery  = time.Hour
	// eagerBytes in a page make the next poll follow at once.
	eagerBytes = 256 << 10
	// giveUpAfter is how long no learner may answer, or have the next slot. A learner may just be restarting.
	giveUpAfter = 5 * time.Second
	// queuedSegments wait in memory while the place is away. After that the learners keep the log, as far as they can.
	queuedSegments = 8
	// lastWriteTime is how long the queued segments are still written after an interrupt.
	lastWriteTime = 10 * time.Second
)

// ErrTruncated means that a learner no longer has a slot, and no other has sent it.
var ErrTruncated = errors.New("the learners no longer have that slot")

// ErrWasEncrypted refuses to continue an encrypted archive in plain text.
var ErrWasEncrypted = errors.New("the archive is encrypted, and this follower would not encrypt")

// Cluster is what a follower needs of a cluster. Its methods are called concurrently.
type Cluster interface {
	// ReadLog returns a page of any learner.
	ReadLog(ctx context.Context, from paxos.Slot) (client.LogPage, error)
	// WriteState writes a backup with all writes acknowledged so far. Each try at a learner begins with a call of
	// begin, which is told about how large the state is.
	WriteState(ctx context.Context, begin func(h snapshot.Header, size int64) (io.Writer, error)) error
	// Report tells all learners the state of the archive.
	Report(ctx context.Context, a api.Archive)
}

// Follower keeps an archive up to date. All that it must remember is in the archive, so it may be killed at any time.
type Follower struct {
	Place backups.Place
	// Address names the place in reports.
	Address string
	// Every is how long a segment stays open. KeepFor is how far back the archive must reach; 0 removes nothing.
	Every, KeepFor time.Duration
	Recipients     []age.Recipient
	// Anew begins a timeline, and so a base, even if the archive could be continued. Run clears it.
	Anew bool
	// Stored is told of each new file, Failed of a problem when it begins, and Note of other events.
	Stored func(File)
	Failed func(error)
	Note   func(format string, args ...any)
}

// session is one run of a follower, on one timeline.
type session struct {
	*Follower
	cluster  Cluster
	timeline Timeline
	writer   string
	progress progress
	segments chan queuedSegment
	relist   chan struct{} // wakes keepPruning
}

type queuedSegment struct {
	*Segment
	reached checkpoint
}

// Run follows a cluster until ctx ends, no learner answers, or the cluster's log contradicts the archive. It stores all
// that it has read before it returns, however long that takes. Call it again to continue.
func (f *Follower) Run(ctx context.Context, c Cluster) error {
	s := &session{Follower: f, cluster: c, writer: drawID(), relist: make(chan struct{}, 1),
		segments: make(chan queuedSegment, queuedSegments)}
	t, err := s.resume(ctx)
	if err != nil {
		return err
	}
	compressor, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1))
	if err != nil {
		return err
	}
	writing, stopWriting := context.WithCancel(context.WithoutCancel(ctx))
	defer stopWriting()
	defer context.AfterFunc(ctx, func() { sleep.For(writing, lastWriteTime); stopWriting() })()
	following, stopFollowing := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { s.storeSegments(writing, compressor) })
	running.Go(func() { s.keepBases(following) })
	running.Go(func() { s.keepPruning(following) })
	running.Go(func() {
		for ; following.Err() == nil; sleep.For(following, reportEvery) {
			c.Report(following, s.progress.report(f.Address, time.Now()))
		}
	})
	err = s.readLog(ctx, t)
	if len(t.open.Entries) > 0 {
		s.segments <- queuedSegment{t.cut(), t.reached}
	}
	close(s.segments)
	stopFollowing()
	running.Wait()
	return err
}

func drawID() string { return fmt.Sprintf("%08x", uint32(random.ID())) }

// resume returns a tail after the newest intact segment, if the cluster's log continues it. Otherwise it begins a
// timeline.
func (s *session) resume(ctx context.Context) (*tail, error) {
	now, err := s.cluster.ReadLog(ctx, math.MaxUint64)
	if err != nil {
		return nil, err
	}
	all, err := List(ctx, s.Place)
	if err != nil {
		return nil, err
	}
	catalog := all.Of(now.Cluster)
	last, err := s.lastSegment(ctx, catalog)
	if err != nil {
		return nil, err
	}
	if continues, err := s.mayContinue(ctx, last, now); err != nil {
		return nil, err
	} else if !continues {
		last = startAt(Timeline{now.Cluster, drawID()}, now, time.Now())
		last.Time = later(last.Time, roundUp(catalog.Newest().Time)) // it must be the newest, whatever the clock says
		s.segments <- queuedSegment{Segment: last}
	}
	s.Note("following the cluster %s from slot %d on", last.Cluster, last.Last+1)
	s.Anew, s.timeline, s.progress.last = false, last.Timeline, last.File
	s.progress.endListing(catalog, time.Now())
	return newTail(last), nil
}

// mayContinue reports whether to continue after a segment, which may be nil. now is a page at the log's end.
func (s *session) mayContinue(ctx context.Context, last *Segment, now client.LogPage) (bool, error) {
	switch {
	case last == nil || s.Anew:
		return false, nil
	case last.keys != "" && len(s.Recipients) == 0:
		return false, ErrWasEncrypted
	case last.keys != keysOf(s.Recipients):
		s.Note("the archive is not encrypted to these keys, so a new base is needed")
		return false, nil
	}
	page, err := s.cluster.ReadLog(ctx, last.Last+1)
	if errors.Is(err, ErrTruncated) {
		page = now // readLog decides whether that is a gap
	} else if err != nil {
		return false, err
	}
	if err := newTail(last).check(page); err != nil {
		s.Note("%v, so a new base is needed", err)
		return false, nil
	}
	return true, nil
}

// lastSegment returns the newest intact segment, or nil. Its writer may have been killed before it read the file back.
func (s *session) lastSegment(ctx context.Context, c Catalog) (*Segment, error) {
	segments := c.Where(func(f File) bool { return !f.IsBase })
	slices.SortFunc(segments, compareAge)
	for _, f := range slices.Backward(segments) {
		segment, err := Reader{Place: s.Place}.Check(ctx, f)
		damage, isDamaged := errors.AsType[*DamageError](err)
		if !isDamaged {
			return segment, err
		}
		s.Note("%v", damage)
		c.MarkDamaged(f, damage.Why)
	}
	return nil, nil
}

// readLog queues the log's entries in segments.
func (s *session) readLog(ctx context.Context, t *tail) error {
	var failingSince time.Time
	for ctx.Err() == nil {
		asked, before := time.Now(), t.bytes
		page, err := s.cluster.ReadLog(ctx, t.next())
		if err == nil {
			if err := t.add(page, asked, time.Now()); err != nil {
				return err
			}
		}
		isEager := t.bytes-before >= eagerBytes || err == nil && len(page.Entries) > 0 && page.Watermark > t.next()
		if wanted := s.progress.noteReached(t.reached); t.isDue(time.Now(), s.Every, wanted) {
			s.segments <- queuedSegment{t.cut(), t.reached}
		}
		switch {
		case err == nil:
			failingSince = time.Time{}
		case failingSince.IsZero():
			failingSince = asked
		case time.Since(failingSince) < giveUpAfter:
		case errors.Is(err, ErrTruncated):
			if err := s.skipGap(ctx, t); err != nil {
				return err
			}
		default:
			return err
		}
		if !isEager {
			sleep.For(ctx, pollEvery)
		}
	}
	return nil
}

// skipGap continues at the end of the log. No span reaches that far, so keepBases writes a base.
func (s *session) skipGap(ctx context.Context, t *tail) error {
	page, err := s.cluster.ReadLog(ctx, math.MaxUint64)
	if err != nil || page.Watermark <= t.next() {
		return err
	} else if err := t.check(page); err != nil {
		return err
	}
	s.Failed(fmt.Errorf("the archive has a gap: the learners no longer have slot %d, so it continues at slot %d, with "+
		"a new base", t.next(), page.Watermark))
	if len(t.open.Entries) > 0 {
		s.segments <- queuedSegment{t.cut(), t.reached}
	}
	start := startAt(s.timeline, page, later(time.Now(), t.open.Time))
	s.segments <- queuedSegment{Segment: start}
	*t = *newTail(start)
	return nil
}

// storeSegments stores the queued segments in their order. After ctx has ended, it only empties the queue.
func (s *session) storeSegments(ctx context.Context, compressor *zstd.Encoder) {
	for segment := range s.segments {
		segment.Writer = s.writer
		s.persist(ctx, storing, func() error {
			content, err := segment.encode(compressor, s.Recipients)
			if err == nil {
				err = backups.Put(ctx, s.Place, segment.Name(), content)
			}
			if f := segment.File; err == nil {
				f.Size = int64(len(content))
				s.progress.add(f, segment.reached)
				s.Stored(f)
			}
			return err
		})
	}
}

// persist repeats a job until it succeeds or ctx ends.
func (s *session) persist(ctx context.Context, j job, do func() error) {
	for pause := time.Second; ctx.Err() == nil && !s.attempt(ctx, j, do); pause = min(2*pause, j.longestPause()) {
		sleep.For(ctx, pause)
	}
}

// attempt does a job once, and reports whether it has succeeded.
func (s *session) attempt(ctx context.Context, j job, do func() error) bool {
	switch err := do(); {
	case err == nil:
		if s.progress.setProblem(j, "") {
			s.Note("%s works again", j)
		}
		return true
	case ctx.Err() == nil:
		if err = fmt.Errorf("%s fails: %w", j, err); s.progress.setProblem(j, fmt.Sprintf("%.500s", err)) {
			s.Failed(err)
		}
	}
	return false
}
