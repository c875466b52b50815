package wal

import (
	"fmt"
	"time"
)

// DefaultSegmentBytes is the default for Options.SegmentBytes.
const DefaultSegmentBytes = 16 << 20

// Options configures Open. A journal consists of segment files, and each Sync writes one batch of records. The zero
// value suits an acceptor that is already a member.
type Options struct {
	// SegmentBytes is the size of new segments: a multiple of 512, at least 2048. 0 means DefaultSegmentBytes. Existing
	// segments keep their size.
	SegmentBytes int64
	// Create starts a new journal if the directory has no segments. Without Create, that is a *DamageError.
	Create bool
	// AllowUnsafeFS skips CheckFileSystem.
	AllowUnsafeFS bool
	// Inline prepares and frees segments within Sync and DropBefore instead of in goroutines, so that the same calls
	// always cause the same disk operations in the same order.
	Inline bool
	// Now is the clock that times syncs. nil means time.Now.
	Now func() time.Time
	// AtBatch, if not nil, is called during Open with each batch's position, before the batch's records are replayed.
	AtBatch func(Position)
	// Torn, if not nil, is called with the location of an incomplete last batch that Open has erased.
	Torn func(file string, offset int64)
	// Synced, if not nil, is called after each Sync or DropBefore that wrote a batch, with the number of records made
	// durable and the time taken. It must not block.
	Synced func(records int, took time.Duration)
}

func (o Options) withDefaults() (Options, error) {
	if o.SegmentBytes == 0 {
		o.SegmentBytes = DefaultSegmentBytes
	}
	if o.SegmentBytes < minSegmentBytes || o.SegmentBytes%SectorBytes != 0 {
		return o, fmt.Errorf("segments of %d bytes: a multiple of %d, at least %d, is needed",
			o.SegmentBytes, SectorBytes, minSegmentBytes)
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	return o, nil
}

// Position locates a batch. Segment and Batch never decrease from one batch to the next.
type Position struct {
	Segment uint64
	Batch   uint64
	Offset  int64 // of the batch in its segment, in bytes
}

// Stats holds a journal's counters.
type Stats struct {
	DiskBytes    int64         // total size of the segments
	Segments     int64         // number of segments, including the prepared segment
	WrittenBytes int64         // bytes of batches written since Open, with framing but without page padding
	Records      int64         // records made durable since Open
	Syncs        int64         // batches synced since Open
	LastSync     time.Duration // time taken to make the last batch durable
	LastSegment  bool          // the disk has no room for another segment
}
