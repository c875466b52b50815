package paxos

import (
	"cmp"
	"fmt"
	"slices"
)

// Life identifies one start of an acceptor, and how much it has written to its disk. Every message
// from a voting acceptor carries it.
type Life struct {
	// Starts counts the starts with this disk, from 1. Run is a random id, new at every start.
	Starts Number  `json:"starts"`
	Run    StartID `json:"run"`
	// Position counts the records ever written to the journal. All these records were durable before the acceptor
	// sent the message that carries this Life. Began is the Position that the journal had when the acceptor started.
	Began    Number `json:"began"`
	Position Number `json:"position"`
}

// Lives detects disks that were rolled back or copied (docs/design/protocol.md, Clones). It knows the messages that one
// node has received since it started, and the facts passed to Remember.
//
// A disk that was not rolled back or copied keeps two invariants through any crash. First, Starts is incremented
// durably before any message is sent, so no two runs report the same Starts. Second, a Position is reported only
// once it is durable, so every later start begins at or above that position. Neither invariant depends on when messages
// arrive, so late, duplicate or reordered messages never cause a false alarm.
//
// Three things reveal a clone: two Runs with the same Starts; a new start whose Began is below a Position reported
// earlier; and a message of an earlier start whose Position is above the latest Began. Truncation lowers none of these
// counts.
type Lives struct {
	disks map[StoreOf]*diskRecord
}

// diskRecord holds a disk's latest known start, and the highest Position that it ever reported.
type diskRecord struct {
	Life
	cloneEvidence string // if set, the disk is a clone
}

// Clone is an acceptor whose disk was rolled back or copied.
type Clone struct {
	Node NodeID `json:"node"`
	Why  string `json:"why"`
}

// Hear records a message's Life, and reports whether the message counts. Messages from an earlier
// start do not count. Once a disk is found to be a clone, Hear rejects the messages from every copy of that disk,
// because nobody can tell which copy is right.
func (l *Lives) Hear(from NodeID, store StoreID, life Life) bool {
	if life.Starts == 0 {
		return false
	}
	disk := StoreOf{from, store}
	h := l.disks[disk]
	if h == nil {
		if l.disks == nil {
			l.disks = map[StoreOf]*diskRecord{}
		}
		l.disks[disk] = &diskRecord{Life: life}
		return true
	}
	if h.cloneEvidence == "" {
		h.cloneEvidence = h.contradiction(life)
	}
	if h.cloneEvidence != "" || life.Starts < h.Starts {
		return false
	}
	life.Position = max(life.Position, h.Position)
	h.Life = life
	return true
}

// contradiction explains why life and h cannot describe the same disk, or returns "".
func (h *diskRecord) contradiction(life Life) string {
	switch {
	case life.Starts == h.Starts && life.Run != h.Run:
		return fmt.Sprintf("two processes started from the same disk state: start %d is both run %v and run %v",
			life.Starts, h.Run, life.Run)
	case life.Starts > h.Starts && life.Began < h.Position:
		return fmt.Sprintf("records are missing: it had %d records before, and %d when start %d began",
			h.Position, life.Began, life.Starts)
	case life.Starts < h.Starts && life.Position > h.Began:
		return fmt.Sprintf("two copies are in use: start %d has %d records, and start %d began with %d",
			life.Starts, life.Position, h.Starts, h.Began)
	}
	return ""
}

// Why returns the evidence that a disk is a clone, or "".
func (l *Lives) Why(from NodeID, store StoreID) string {
	if h := l.disks[StoreOf{from, store}]; h != nil {
		return h.cloneEvidence
	}
	return ""
}

// Clones returns the clones among stores, in order.
func (l *Lives) Clones(stores []StoreOf) []Clone {
	list := []Clone{}
	for _, s := range stores {
		if why := l.Why(s.Acceptor, s.Store); why != "" {
			list = append(list, Clone{s.Acceptor, why})
		}
	}
	return list
}

// Remembered holds what an acceptor's process knows about the Life of a disk, including what it knew before its last
// start. It is a local message to a proposer or a learner.
//
// A proposer or a learner that has just started remembers nothing. It would count an old copy of a disk, which together
// with one other disk could overwrite a chosen value. So it adopts an acceptor's knowledge before any message from that
// acceptor counts.
type Remembered struct {
	Disk StoreOf `json:"disk"`
	Life Life    `json:"life"`
	Why  string  `json:"why,omitempty"` // if set, the disk is a clone
}

// All returns the known state of all disks, sorted by acceptor and store id.
func (l *Lives) All() (list []Remembered) {
	for disk, h := range l.disks {
		list = append(list, Remembered{disk, h.Life, h.cloneEvidence})
	}
	slices.SortFunc(list, func(a, b Remembered) int {
		return cmp.Or(cmp.Compare(a.Disk.Acceptor, b.Disk.Acceptor), cmp.Compare(a.Disk.Store, b.Disk.Store))
	})
	return list
}

// Remember treats m like a late message from the disk, and adopts its verdict on whether the disk is a clone. It
// reports whether messages that have counted so far no longer count. The caller must then withdraw them, or they could
// form a quorum with the messages of the acceptor that sent m: the learner withdraws open votes and replies, and the
// proposer steps down.
func (l *Lives) Remember(m Remembered) (withdraw bool) {
	var before diskRecord
	if h := l.disks[m.Disk]; h != nil {
		before = *h
	}
	l.Hear(m.Disk.Acceptor, m.Disk.Store, m.Life)
	h := l.disks[m.Disk]
	if h == nil {
		return false
	}
	h.cloneEvidence = cmp.Or(h.cloneEvidence, m.Why)
	return before.Starts > 0 && before.cloneEvidence == "" && (h.cloneEvidence != "" || h.Starts > before.Starts)
}

// LifeIn returns the disk's store id and the Life in an acceptor's message. Life.Starts is 0 if m has none.
func LifeIn(m Message) (StoreID, Life) {
	switch m := m.(type) {
	case Learn:
		return m.Store, m.Life
	case Accepted:
		return m.Store, m.Life
	case HighestIs:
		return m.Store, m.Life
	case Heard:
		return m.Store, m.Life
	case Surveyed:
		return m.Store, m.Life
	case Promise:
		return m.Store, m.Life
	case Voted:
		return m.Store, m.Life
	}
	return 0, Life{}
}
