package wal

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"sync/atomic"

	"paxos/internal/base/pace"
	"paxos/paxos"
)

// segment is an open file of the journal. It is created at its full size, and holds batches: the records of one Sync
// each.
type segment struct {
	file   File
	name   string
	number uint64
	size   int64
}

// roomInSegment returns the bytes available for a batch at offset in a segment of the given size. The last sector is
// reserved for an empty batch that names the next segment (see Journal.roll).
func roomInSegment(size, offset int64) int64 { return size - SectorBytes - offset }

// closeAndEvict closes a fully synced segment, so errors do not matter. It also drops the segment from the page cache:
// only readers that lag far behind need it, and the memory is better used for newer data.
func (s *segment) closeAndEvict() {
	if s != nil {
		_ = Forget(s.file)
		_ = s.file.Close()
	}
}

var (
	errStopped = errors.New("the preparation was stopped")
	errNoRoom  = errors.New("there is no room for another segment")
)

// segmentPlan describes a segment to create.
type segmentPlan struct {
	segmentHeader
	forLargeBatches bool
	// slowFill is set if the segment is prepared in the background. Its zeros are then written slowly, until the
	// journal cancels slowFill because it needs the segment soon. It is nil if the journal is waiting for the segment.
	slowFill context.Context
}

// largeBatchBytes is the mean batch size above which a segment's space is only reserved, and not filled with zeros.
const largeBatchBytes = 64 << 10

// createSegment creates a segment and makes its content and name durable. It replaces an empty segment with the same
// number. The name never refers to an incomplete segment, even after a crash. If stop is set, createSegment returns
// early with errStopped. After errNoRoom no file remains, and the caller may try again.
func createSegment(fsys FS, dir string, h segmentPlan, stop *atomic.Bool) (*segment, error) {
	s := &segment{name: filepath.Join(dir, segmentName(h.number)), number: h.number, size: h.size}
	temp := s.name + tempSuffix
	file, err := fsys.Create(temp)
	if NoSpace(err) { // no room for a new file, even if bytes are free
		return nil, fmt.Errorf("making segment %s: %w: %w", s.name, errNoRoom, err)
	}
	if err != nil {
		return nil, fmt.Errorf("making segment %s: %w", s.name, err)
	}
	s.file = file
	err = fill(file, h, stop)
	if NoSpace(err) {
		if cleanupErr := errors.Join(file.Close(), fsys.Remove(temp)); cleanupErr != nil {
			return nil, fmt.Errorf("making segment %s: %w", s.name, cleanupErr)
		}
		return nil, fmt.Errorf("making segment %s: %w: %w", s.name, errNoRoom, err)
	}
	if err == nil {
		err = fsys.Rename(temp, s.name)
	}
	if err == nil {
		err = fsys.SyncDir(dir)
	}
	if err != nil {
		_ = file.Close()
		return nil, fmt.Errorf("making segment %s: %w", s.name, err)
	}
	return s, nil
}

// fill writes a segment's header and zeros. For small batches it writes the zeros even if it can reserve the space:
// the first write to each reserved block also updates the file system's metadata, which turns one disk write into two.
// For large batches that costs less than to write every byte twice.
func fill(file File, h segmentPlan, stop *atomic.Bool) error {
	keepInPlace(file)
	if _, err := file.WriteAt(h.encode(), 0); err != nil {
		return err
	}
	var err error
	switch {
	case reserve(file, h.size) != nil:
		err = writeZeros(file, SectorBytes, h.size, stop)
	case h.forLargeBatches:
	case h.slowFill == nil:
		err = writeZeros(file, SectorBytes, h.size, stop)
	default:
		err = zeroSlowly(h.slowFill, file, h.size)
	}
	if err != nil {
		return err
	}
	if stop.Load() {
		return errStopped
	}
	if err := file.Sync(); err != nil {
		return err
	}
	// Linux caches a large write as one large folio, and writes the whole folio back whenever one of its sectors
	// changes: 256 KiB for a batch of 512 B.
	return Forget(file)
}

func writeZeros(file File, from, to int64, stop *atomic.Bool) error {
	for from < to {
		if stop.Load() {
			return errStopped
		}
		n := min(to-from, int64(len(zeros)))
		if _, err := file.WriteAt(zeros[:n], from); err != nil {
			return err
		}
		from += n
	}
	return nil
}

// The journal's background work runs 1/backgroundDutyDivisor of the time, and pauses for the rest.
const backgroundDutyDivisor = 8

// zeroSlowly writes zeros into a reserved segment, with pauses, until ctx ends. The remaining blocks read as zeros too.
func zeroSlowly(ctx context.Context, file File, size int64) error {
	steps := pace.Begin(backgroundDutyDivisor)
	for at := int64(SectorBytes); at < size && steps.Rest(ctx); {
		n := min(size-at, pace.StepBytes-at%pace.StepBytes)
		if _, err := file.WriteAt(zeros[:n], at); err != nil {
			return err
		}
		if err := file.SyncData(); err != nil {
			return err
		}
		at += n
	}
	return nil
}

// openSegment opens the segment with the given number, and checks its header and its size.
func openSegment(fsys FS, dir string, number uint64, bind Binding) (*segment, error) {
	s := &segment{name: filepath.Join(dir, segmentName(number)), number: number}
	file, err := fsys.Open(s.name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, damage(s.name, 0, "the segment is missing")
	}
	if err != nil {
		return nil, err
	}
	s.file = file
	if err := s.check(bind); err != nil {
		_ = file.Close()
		return nil, err
	}
	return s, nil
}

func (s *segment) check(bind Binding) error {
	size, err := s.file.Size()
	if err != nil {
		return err
	}
	if size < SectorBytes {
		return damage(s.name, size, "the segment ends within its header")
	}
	sector := make([]byte, SectorBytes)
	if _, err := s.file.ReadAt(sector, 0); err != nil {
		return err
	}
	h, reason, newer := decodeSegmentHeader(sector)
	switch {
	case newer:
		return &paxos.NewerError{What: s.name}
	case reason != "":
		return damage(s.name, 0, "%s", reason)
	case h.binding != bind:
		return &ForeignError{File: s.name, Want: bind, Have: h.binding}
	case h.number != s.number:
		return damage(s.name, 0, "the header belongs to segment %d", h.number)
	case size != h.size:
		return damage(s.name, min(size, h.size), "the segment has %d bytes but was created with %d", size, h.size)
	case size < minSegmentBytes || size%SectorBytes != 0:
		return damage(s.name, 0, "invalid segment size of %d bytes", size)
	}
	s.size = size
	return nil
}

// preparation is a segment that is created ahead of time, so that the switch to it need not wait for the zeros to reach
// the disk.
type preparation struct {
	done        chan preparationResult
	stop        atomic.Bool
	endSlowFill context.CancelFunc // cancels segmentPlan.slowFill
}

type preparationResult struct {
	segment *segment
	err     error
}

func prepare(fsys FS, dir string, h segmentPlan, inline bool, onDone func(error)) *preparation {
	p := &preparation{done: make(chan preparationResult, 1), endSlowFill: func() {}}
	run := func() {
		s, err := createSegment(fsys, dir, h, &p.stop)
		onDone(err)
		p.done <- preparationResult{s, err}
	}
	if inline {
		run()
	} else {
		h.slowFill, p.endSlowFill = context.WithCancel(context.Background())
		go run()
	}
	return p
}
