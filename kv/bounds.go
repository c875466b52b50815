package kv

import "paxos/paxos"

// bounds are how much the table remembers at most. They are constants of the
// state machine, or equal logs would not give equal states; only tests have
// others.
type bounds struct {
	keys     [classes]holding
	results  int // bytes of what one session's commands gave
	sessions int
}

var allBounds = bounds{
	keys:     [classes]holding{chosen: {1 << 20, 256 << 20}, drawn: {1 << 20, 256 << 20}},
	results:  64 << 20,
	sessions: 1 << 16,
}

// Under a Limit the table is bounded by shares of it, in bytes of memory. The table does not count towards the limit
// itself: no user can delete from it, so it would keep the state full.
const (
	keysShare     = 4  // each class of idempotency keys has a quarter
	sessionsShare = 4  // and so have all sessions together, unless all are in use
	notesShare    = 16 // the notes of one session

	// However low the limit, there is room for what client services keep in normal use.
	leastKeysHeap     = 8 << 20
	leastSessionsHeap = 32 << 20
	leastNotesHeap    = 16 << 20
	// The results among a session's notes have room for the largest one. They get no more, because all client services
	// may return large results at once, and a snapshot that is being written keeps the earlier ones.
	leastResults = MaxFlatResult + MaxResult
)

// share returns a part of the limit, but not less than least. Without a limit it is unlimited.
func (q *quota) share(part, least int) int {
	if len(q.limits) == 0 {
		return unlimited
	}
	return max(q.Limit().Bytes/part, least)
}

// mostKeys returns how many idempotency keys of a class the table may hold.
func (m *Machine) mostKeys(class int) holding {
	most := m.most.keys[class]
	most.bytes = min(most.bytes, unpadded(m.share(keysShare, leastKeysHeap)))
	return most
}

// bind makes room after the table took a note of a session.
func (m *Machine) bind(id paxos.SessionID) {
	m.shorten(id, min(m.most.results, m.share(notesShare, leastResults)), 0)
	m.shorten(id, m.share(notesShare, leastNotesHeap), noteHeap)
	mostHeap := m.share(sessionsShare, leastSessionsHeap)
	for m.sessions.Len() > m.most.sessions || m.sessionsHeap() > mostHeap && m.hasIdleSession() {
		m.closeLeastUsed(id)
	}
}

// idleAfter is the log time (milliseconds) after which a session may be closed to free memory. Closing one that is in
// use would fail its commands in flight.
const idleAfter = 60 * 1000

func (m *Machine) hasIdleSession() bool {
	least, ok := m.used.Min()
	return ok && m.time-least.used >= idleAfter
}

// shorten forgets the first notes of a session until they take at most so many bytes, as if its client had confirmed
// them: copies are told so. A note takes its result and perNote.
func (t *table) shorten(id paxos.SessionID, most, perNote int) {
	old := t.session(id)
	if old == nil {
		return
	}
	over := old.results + perNote*old.notes.Len() - most
	if over <= 0 {
		return
	}
	s := t.own(old)
	s.notes.Scan(func(q paxos.Sequence, o paxos.Outcome) bool {
		over -= len(o.Result) + perNote
		s.confirmed = max(q, q+1) // the last sequence there is stands below none
		return over > 0
	})
	t.forget(s, s.confirmed)
}

// closeLeastUsed closes the session that was not used for the longest time; it
// spares the one that is in use.
func (t *table) closeLeastUsed(spared paxos.SessionID) {
	var last *session
	t.used.Scan(func(s *session) bool {
		last = s
		return s.id == spared
	})
	if last != nil && last.id != spared {
		t.end(last)
	}
}
