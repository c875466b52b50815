package learner

import "paxos/paxos"

// logEntry is an applied entry, kept for lagging learners. Late votes are checked against its digest.
type logEntry struct {
	entry  paxos.Entry
	digest paxos.Digest
}

// log holds the most recently applied entries, without gaps. Slots below floor are available only as a snapshot.
type log struct {
	floor   paxos.Slot
	entries []logEntry
	bytes   int // the entries' estimated size in memory

	archiveFrom  paxos.Slot // an archive needs the entries from here on (Learner.KeepLog)
	archiveBytes int        // the size up to which the log may grow for that archive
}

func (l *log) push(e paxos.Entry, d paxos.Digest) {
	l.entries = append(l.entries, logEntry{e, d})
	l.bytes += memSize(e)
}

// memSize estimates an entry's size in memory: its value, plus an overhead for the entry and for each command.
func memSize(e paxos.Entry) int { return e.Value.Size() + 192 + 128*len(e.Value.Commands) }

func (l *log) end() paxos.Slot { return l.floor + paxos.Slot(len(l.entries)) }

func (l *log) digest(slot paxos.Slot) (d paxos.Digest, kept bool) {
	if slot < l.floor || slot >= l.end() {
		return d, false
	}
	return l.entries[slot-l.floor].digest, true
}

// page returns the entries from slot first on, up to a size of bytes. The first entry always fits.
func (l *log) page(first paxos.Slot, bytes int) []paxos.Entry {
	if first < l.floor {
		return nil // a page must not start with a gap
	}
	var page []paxos.Entry
	size := 0
	for slot := first; slot < l.end(); slot++ {
		entry := l.entries[slot-l.floor].entry
		if size += entry.Value.Size(); size > bytes && len(page) > 0 {
			break
		}
		page = append(page, entry)
	}
	return page
}

// trim drops the oldest entries if the log exceeds limit bytes, and reports whether it dropped any. A limit of 0 means
// no limit. It keeps the newest entry, and the entries that an archive needs, as far as they fit into archiveBytes.
func (l *log) trim(limit int) bool {
	if limit == 0 || l.bytes <= limit {
		return false
	}
	n := 0
	for ; n < len(l.entries)-1 && l.bytes > limit*3/4; n++ { // leave slack, so that trimming is rare
		if l.archiveFrom != 0 && l.floor+paxos.Slot(n) >= l.archiveFrom && l.bytes <= l.archiveBytes {
			break
		}
		l.bytes -= memSize(l.entries[n].entry)
	}
	clear(l.entries[:n]) // free the values now; the array lives on
	l.entries, l.floor = l.entries[n:], l.floor+paxos.Slot(n)
	return n > 0
}
