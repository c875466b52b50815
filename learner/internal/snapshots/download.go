package snapshots

import (
	"slices"

	"paxos/paxos"
)

const (
	partTimeout   = 200     // ticks until another learner is asked for a missing part
	maxSourceWait = 30000   // the most ticks for which a source that has sent files may be silent: enough for a restart
	bytesPerTick  = 1 << 19 // the speed of a transfer on a fast link
	// offerWait is how many ticks a running learner may be silent while it writes an Offer, a complete state that it
	// saves only on request. Writing an offer may block that learner's Apply, and asking the next learner would block
	// that one too. The wait doubles with each abandoned source, so that a download outlasts the slowest offer.
	offerWait = 15000
)

// Download fetches another learner's snapshot part by part, for a learner whose next slots are truncated. The learner
// that is asked is the source. The keeper (paxos.Keeper) writes each part to disk. All times are in ticks.
type Download struct {
	links paxos.Links
	// bytesDiffer is true if the learners' snapshots of one slot may differ in their bytes. usesOffers is true if
	// learners send an Offer instead of a snapshot.
	bytesDiffer, usesOffers bool

	running *fetch // or nil
	last    *fetch // the last complete download, or nil
	peer    int    // rotates through the other learners
}

// NewDownload returns a Download that is not running yet.
func NewDownload(links paxos.Links, bytesDiffer, usesOffers bool) Download {
	return Download{links: links, bytesDiffer: bytesDiffer, usesOffers: usesOffers}
}

// Sources are the candidates for a download: the other learners of the configuration, in order, and the learners that
// are known to run.
type Sources struct{ Listed, Running []paxos.NodeID }

// Request is a message to send. There is none if To is "".
type Request struct {
	To  paxos.NodeID
	Ask paxos.SnapshotAsk
}

// fetch is a snapshot download in progress.
type fetch struct {
	from            paxos.NodeID
	slot            paxos.Slot // 0 asks for the sender's newest snapshot
	offset, size    paxos.Number
	request         paxos.Request // for the next part
	writing         bool          // the keeper is writing a part
	continues       bool          // the request follows a part from the same learner, and is not a retry
	offered         bool          // the source has begun to write an offer (see Offer)
	abandonedOffers int           // sources that were abandoned while they wrote an offer
	damaged         int           // snapshots discarded since the last good part

	// If values are on disk, a snapshot is a root file followed by packs. These fields describe the packs. Another
	// learner would have to send them all again.
	haveBytes, totalBytes int64 // as in paxos.PartWritten
	began, lastPartAt     int   // when the source was chosen, and when its last part was written
}

// sourceWait returns how long to keep asking a silent source: about as long as it would take to fetch its files again.
func (f *fetch) sourceWait() int {
	if f.haveBytes == 0 {
		return 0
	}
	return int(min(max(int64(f.lastPartAt-f.began), f.haveBytes/bytesPerTick)+2*partTimeout, maxSourceWait))
}

// isLate reports whether a part answers an earlier request. Such a part must not cause a new request. Otherwise each
// retry would start its own chain of requests for the rest of the download, and these could saturate a slow link.
func (f *fetch) isLate(m paxos.SnapshotPart) bool {
	return f.continues && m.Slot != 0 && (m.Slot < f.slot || m.Slot == f.slot && m.Offset != f.offset)
}

// timeout returns how long to wait for a part. It is shorter for the first part, because the learner asked may be dead.
func (f *fetch) timeout() int {
	if f.size == 0 {
		return partTimeout / 4
	}
	return partTimeout
}

// IsRunning reports whether a download has begun and not ended.
func (d *Download) IsRunning() bool { return d.running != nil }

// IsWriting reports whether the keeper is writing a part.
func (d *Download) IsWriting() bool { return d.running != nil && d.running.writing }

// IsMoving reports whether a part is being written, or is on its way.
func (d *Download) IsMoving(now int) bool {
	return d.running != nil && (d.running.writing || d.links.Expects(d.running.request, now))
}

// IsOverdue reports whether to call Retry.
func (d *Download) IsOverdue(now int) bool {
	return d.running != nil && now-d.running.request.Tick >= d.running.timeout() && !d.IsMoving(now)
}

// Percent returns the progress of a running download, or 0.
func (d *Download) Percent() int {
	switch f := d.running; {
	case f != nil && f.totalBytes > 0:
		return int(min(max(1, 100*f.haveBytes/f.totalBytes), 100))
	case f != nil && f.size > 0 && f.offset <= f.size:
		return int(100 * float64(f.offset) / float64(f.size))
	}
	return 0
}

// Start begins a download, unless one is running or there is no source.
func (d *Download) Start(from Sources, now int) Request {
	if d.running != nil || len(from.Listed) == 0 {
		return Request{}
	}
	f := &fetch{}
	if d.last != nil { // the last source needs to send only its new files
		f = &fetch{from: d.last.from, haveBytes: d.last.totalBytes, began: now, lastPartAt: now}
	}
	d.running, d.last = f, nil
	return d.Retry(from, now)
}

// Retry asks the same learner again if its files are worth waiting for, and otherwise the next learner.
func (d *Download) Retry(from Sources, now int) Request {
	f := d.running
	wait := f.sourceWait()
	if f.offered && slices.Contains(from.Running, f.from) {
		wait = max(wait, offerWait<<min(f.abandonedOffers, 16))
	}
	if now-f.lastPartAt < wait && slices.Contains(from.Listed, f.from) {
		return d.ask(now)
	}
	if f.offered {
		f.abandonedOffers++
	}
	return d.askNext(from.Listed, now)
}

// askNext continues the download from another learner, at the same offset. If that learner lacks the snapshot, it sends
// its newest.
func (d *Download) askNext(listed []paxos.NodeID, now int) Request {
	if len(listed) == 0 {
		d.Abandon()
		return Request{}
	}
	d.peer++
	f := d.running
	f.from, f.haveBytes, f.totalBytes, f.began, f.offered = listed[d.peer%len(listed)], 0, 0, now, false
	return d.ask(now)
}

func (d *Download) ask(now int) Request {
	f := d.running
	f.request, f.writing, f.continues = d.links.NewRequest(f.from, now), false, false
	return Request{f.from, paxos.SnapshotAsk{Slot: f.slot, Offset: f.offset}}
}

// Abandon ends a download that is of no use.
func (d *Download) Abandon() { d.running = nil }

// Expects reports whether a part answers the latest request.
func (d *Download) Expects(from paxos.NodeID, m paxos.SnapshotPart) bool {
	f := d.running
	return f != nil && !f.writing && from == f.from && !f.isLate(m)
}

// Take accepts an expected part, and reports whether the keeper should write it. An empty snapshot (Size 0) from a
// learner whose bytes may differ means that the sender is writing an offer. Take then returns false, and the sender is
// asked again after the timeout.
func (d *Download) Take(m paxos.SnapshotPart, now int) bool {
	f := d.running
	if f.continues = false; m.Size == 0 && d.bytesDiffer {
		f.slot, f.offset, f.size = 0, 0, 0
		f.offered, f.lastPartAt, f.request = true, now, paxos.Request{Tick: now}
		return false
	}
	f.writing, f.size = true, m.Size
	return true
}

// NoteWritten handles the keeper's report of a part that was not the last, and asks for the next part.
func (d *Download) NoteWritten(m paxos.PartWritten, now int) Request {
	f := d.running
	f.slot, f.offset, f.damaged, f.lastPartAt = m.Slot, m.Next, 0, now
	if m.Total > 0 {
		f.haveBytes, f.totalBytes = m.Have, m.Total
	} else if d.bytesDiffer {
		f.haveBytes, f.offered = int64(m.Next), false
	}
	r := d.ask(now)
	f.continues = true
	return r
}

// NoteDiscarded handles the keeper's report that the snapshot is damaged or does not fit. The download starts over: at
// once from another learner if that may help, and otherwise after the timeout.
func (d *Download) NoteDiscarded(m paxos.PartWritten, from Sources, now int) Request {
	f := d.running
	f.slot, f.offset, f.writing, f.request = 0, 0, false, paxos.Request{Tick: now}
	if m.NoRoom && m.Total > 0 { // another learner's files would not fit either
		f.lastPartAt = now
		return Request{}
	}
	if m.NoRoom { // until it fits, ask only for the empty part at its end, which states its size
		f.slot, f.offset = m.Slot, f.size
	}
	if f.offered = m.NoRoom && d.usesOffers; f.offered { // a second offer would not fit either
		f.lastPartAt = now
		return Request{}
	}
	if f.damaged++; f.damaged >= len(from.Listed) { // every learner has sent a damaged snapshot
		return Request{}
	}
	return d.askNext(from.Listed, now)
}

// NoteComplete ends a download whose snapshot is on disk.
func (d *Download) NoteComplete() {
	f := d.running
	f.totalBytes = max(f.totalBytes, f.haveBytes) // the total is unset if no file was missing
	d.running, d.last = nil, f
}
