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
	bytes   int

	wantedFrom  paxos.Slot // see Learner.KeepLog
	wantedBytes int
}

func (g *log) push(e paxos.Entry, d paxos.Digest) {
	g.entries = append(g.entries, logEntry{e, d})
	g.bytes += memSize(e)
}

// memSize estimates an entry's size in memory.
func memSize(e paxos.Entry) int { return e.Value.Size() + 192 + 128*len(e.Value.Commands) }

func (g *log) end() paxos.Slot { return g.floor + paxos.Slot(len(g.entries)) }

func (g *log) digest(slot paxos.Slot) (d paxos.Digest, kept bool) {
	if slot < g.floor || slot >= g.end() {
		return d, false
	}
	return g.entries[slot-g.floor].digest, true
}

func (g *log) page(first paxos.Slot, bytes int) []paxos.Entry {
	if first < g.floor {
		return nil // a page must not start with a gap
	}
	var page []paxos.Entry
	size := 0
	for slot := first; slot < g.end(); slot++ {
		entry := g.entries[slot-g.floor].entry
		if size += entry.Value.Size(); size > bytes && len(page) > 0 {
			break
		}
		page = append(page, entry)
	}
	return page
}

// trim drops the oldest entries if the log exceeds limit bytes, and reports whether it dropped any. A limit of 0 means
// no limit. It keeps the newest entry, and the wanted entries that fit into wantedBytes.
func (g *log) trim(limit int) bool {
	if limit == 0 || g.bytes <= limit {
		return false
	}
	n := 0
	for ; n < len(g.entries)-1 && g.bytes > limit*3/4; n++ { // leave slack, so that trimming is rare
		if g.wantedFrom != 0 && g.floor+paxos.Slot(n) >= g.wantedFrom && g.bytes <= g.wantedBytes {
			break
		}
		g.bytes -= memSize(g.entries[n].entry)
	}
	clear(g.entries[:n]) // free the values now; the array lives on
	g.entries, g.floor = g.entries[n:], g.floor+paxos.Slot(n)
	return n > 0
}
