package kv

// Events are what watchers receive. They are read from the history, whose entries are steps: a step is one put or
// deletion of a key, with the key's previous state (trail.go).

// Events returns the changes of a span from a revision on, in order. It never splits a revision. It stops at the end of
// the revision in which it reaches limit events or the given bytes (0 is no bound), or has examined 16 times limit
// changes. next is the first revision that it has not examined, which is Revision()+1 if it has seen all.
//
// With prev, events have the key as it was before, unless that is below the compacted revision. Events fails with
// FailCompacted if from is below WatchableFrom.
func (v *View) Events(from Revision, s Span, limit, bytes int, prev bool) (events []Event, next Revision,
	fail *Failure) {
	return UserView{view: v}.events(from, s, &EventPage{Limit: limit, Bytes: bytes, Prev: prev}, s.has)
}

// EventPage says how much of the history is read at once. Events explains the first three fields.
type EventPage struct {
	Limit, Bytes int
	Prev         bool
	// Wants, unless it is nil, reports whether an event needs its value and its previous value. Values that are not
	// needed stay empty.
	Wants func(key string, t EventType) (value, prev bool)
	// Position, unless it is nil, lets a page end within a revision that is much larger than Bytes. Before the read it
	// is the number of changes to skip in the first revision. The read sets it to that number for the next page. A page
	// that begins or ends within a revision has no events of another revision.
	Position *int
}

// pageSlack is how many bytes a page may exceed EventPage.Bytes by, so that it need not split a revision.
const pageSlack = 1 << 20

// SpanEvents is Events with an EventPage.
func (u UserView) SpanEvents(from Revision, s Span, page EventPage) ([]Event, Revision, *Failure) {
	if fail := u.caller.checkAccess(MayRead, s); fail != nil {
		return nil, 0, fail
	}
	return u.events(from, s, &page, s.has)
}

// FlatEvents is like SpanEvents, but leaves out the keys that are hidden from etcd and Consul (see Span.Shows).
func (u UserView) FlatEvents(from Revision, s Span, page EventPage) ([]Event, Revision, *Failure) {
	if fail := u.caller.checkAccess(MayRead, s); fail != nil {
		return nil, 0, fail
	}
	return u.events(from, s, &page, s.Shows)
}

// ReadableEvents is Events for all keys that the user may read. If it has to leave out revisions, it returns no events,
// and complete is false. That happens if the revisions are compacted, lie before a jump of the revision for an import
// (see Skip), or have events of more than maxBytes.
func (u UserView) ReadableEvents(from Revision, page EventPage, maxBytes int) (events []Event, next Revision,
	complete bool) {
	if end := u.view.gaps.end(); from < end {
		return nil, end + 1, false
	}
	steps, next, fail := u.view.selectSteps(from, &page, func(s *step) bool {
		if maxBytes < 0 || u.caller.roles != nil && !u.caller.hasAccess(MayRead, Span{Key: s.key()}) {
			return false
		}
		maxBytes -= u.view.eventBytes(s, &page)
		return true
	})
	switch {
	case fail != nil:
		return nil, u.view.revision + 1, false
	case maxBytes < 0:
		return nil, next, false
	}
	return u.eventsOf(steps, &page), next, true
}

// events returns a page of the events whose keys satisfy has. It fails if the watch begins before an import into s (see
// Skip), because the revision from may then be one of the other store.
func (u UserView) events(from Revision, s Span, page *EventPage,
	has func(key string) bool) ([]Event, Revision, *Failure) {
	if first := u.view.WatchableFrom(s); from < first && first > u.view.compacted {
		return nil, 0, failure(FailCompacted, "keys of this range were imported at revision %d; %d is asked for", first,
			from)
	}
	steps, next, fail := u.view.selectSteps(from, page, func(s *step) bool { return has(s.key()) })
	return u.eventsOf(steps, page), next, fail
}

// selectSteps returns the steps of a page, and the revision at which the next page begins. It reads no value.
//
// A page normally ends with a revision. If page.Position is set, and a revision would take the page more than pageSlack
// beyond page.Bytes, the page ends before that revision. If that would leave the page empty, it ends within the
// revision, and page.Position says where to continue.
func (v *View) selectSteps(from Revision, page *EventPage, wanted func(*step) bool) ([]*step, Revision, *Failure) {
	if from < v.compacted {
		return nil, 0, failure(FailCompacted, "what was before revision %d is compacted; %d is asked for", v.compacted,
			from)
	}
	first, skip := v.changes.from(from), 0
	if page.Position != nil {
		skip, *page.Position = *page.Position, 0
	}
	if skip > 0 && (skip >= int(v.changes.end-first) || v.changes.at(first+uint32(skip)).mod != from) {
		return nil, 0, failure(FailFuture, "revision %d does not have more than %d changes", from, skip)
	}
	var steps []*step
	examined, size, last := 0, 0, from
	complete := 0 // the number of steps of the revisions below last
	for place := first + uint32(skip); place != v.changes.end; place++ {
		s := v.changes.at(place)
		if s.mod != last {
			if skip > 0 || page.isFull(max(len(steps), examined/16), size) {
				return steps, s.mod, nil
			}
			last, complete = s.mod, len(steps)
		}
		switch examined++; {
		case !wanted(s):
		case page.Position == nil || size < page.Bytes+pageSlack:
			steps, size = append(steps, s), size+v.eventBytes(s, page)
		case complete > 0:
			return steps[:complete], last, nil
		default:
			*page.Position = int(place - v.changes.from(last))
			return steps, last, nil
		}
	}
	return steps, max(from, v.revision+1), nil
}

func (p *EventPage) isFull(events, bytes int) bool {
	return p.Limit > 0 && events >= p.Limit || p.Bytes > 0 && bytes >= p.Bytes
}

func (p *EventPage) wants(s *step) (value, prev bool) {
	if p.Wants == nil {
		return true, true
	}
	return p.Wants(s.key(), s.eventType())
}

func (s *step) eventType() EventType {
	if s.deleted() {
		return DeleteEvent
	}
	return PutEvent
}

// hasPrev reports whether the event of a step has a Prev.
func (v *View) hasPrev(s *step, page *EventPage) bool {
	return page.Prev && s.old != nil && s.mod > v.compacted
}

// eventBytes returns about how many bytes the event of a step takes.
func (v *View) eventBytes(s *step, page *EventPage) int {
	value, prev := page.wants(s)
	if v.hasPrev(s, page) {
		return s.resultBytesWith(value) + s.old.resultBytesWith(prev)
	}
	return s.resultBytesWith(value)
}

func (u UserView) eventsOf(steps []*step, page *EventPage) []Event {
	if len(steps) == 0 {
		return nil
	}
	events := make([]Event, len(steps))
	for i, s := range steps {
		e := &events[i]
		e.Type, e.KV = s.eventType(), s.withoutValue()
		if u.view.hasPrev(s, page) {
			e.Prev = new(s.old.withoutValue())
		}
		value, prev := page.wants(s)
		if value && !s.deleted() {
			u.deferred.set(&e.KV.Value, s.change)
		}
		if prev && e.Prev != nil {
			u.deferred.set(&e.Prev.Value, s.old)
		}
	}
	return events
}
