package rsm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"paxos/paxos"
)

// model is a simple reference implementation of the table that detects duplicate commands, in plain maps and slices. It
// has the application of the tests built in.
//
// A session's notes are the outcomes that its client has not confirmed. Forgetting a session or a key raises a horizon
// above its last slot. A command whose Admitted slot is below the horizon is refused, because it may be a copy of a
// forgotten command. A session's since is the horizon at which it was opened.
type model struct {
	bounds   Bounds
	time     paxos.LogTime
	sessions map[paxos.SessionID]*modelSession
	keys     [keyClasses][]modelKey // oldest first
	horizons [keyClasses]paxos.Slot
}

type modelSession struct {
	since, slot paxos.Slot
	used        paxos.LogTime
	confirmed   paxos.Sequence
	notes       map[paxos.Sequence]paxos.Outcome
}

type modelKey struct {
	key, body string
	used      paxos.LogTime
	outcome   paxos.Outcome
}

const (
	minute paxos.LogTime = 60 * 1000
	day                  = 24 * 60 * minute
)

func (m *model) keyLifetime(class int) paxos.LogTime {
	return [...]paxos.LogTime{userKeys: cmp.Or(m.bounds.KeyLife, day), callKeys: 10 * minute}[class]
}

func (m *model) apply(e paxos.Entry) (outcomes []paxos.Outcome) {
	m.time = max(m.time, e.Value.Time)
	for class := range keyClasses {
		for len(m.keys[class]) > 0 && m.time-m.keys[class][0].used > m.keyLifetime(class) {
			m.forgetKey(class)
		}
	}
	for i, c := range e.Value.Commands {
		at := paxos.Outcome{Session: c.Session, Sequence: c.Sequence, Slot: e.Slot, Position: uint32(i)}
		outcomes = append(outcomes, m.applyCommand(c, at))
	}
	return outcomes
}

func (m *model) applyCommand(c paxos.Command, at paxos.Outcome) paxos.Outcome {
	command, _ := Decode(c.Body)
	if e, ok := command.(ExpireSession); ok {
		if s := m.sessions[e.Session]; s != nil && s.used == e.Used && m.time-s.used >= day {
			m.forgetSession(e.Session)
		}
		return at
	}
	if command == (Open{}) && m.sessions[c.Session] == nil && c.Admitted >= m.horizons[userKeys] {
		m.sessions[c.Session] = &modelSession{since: m.horizons[userKeys], notes: map[paxos.Sequence]paxos.Outcome{}}
	}
	switch s := m.sessions[c.Session]; {
	case s == nil && command == (Open{}):
		at.Verdict = paxos.Late
	case s == nil:
		at.Verdict = paxos.Expired
	case s.notes[c.Sequence].Slot != 0:
		return s.notes[c.Sequence]
	case c.Sequence < s.confirmed:
		return paxos.Outcome{Session: c.Session, Sequence: c.Sequence, Verdict: paxos.Confirmed}
	case c.Admitted < s.since:
		at.Verdict = paxos.Expired
	case c.Key != "" && c.Admitted < m.horizons[classOf(c.Key)]:
		at.Verdict = paxos.Late
	default:
		if s.used, s.slot, s.confirmed = m.time, at.Slot, max(s.confirmed, c.Confirmed); command == nil {
			at = m.execute(c, at)
		}
		s.notes[c.Sequence] = at
		m.enforceBounds(c.Session)
	}
	return at
}

// noRoom is the result of a command whose key does not fit.
const noRoom = "no room"

func resultAt(at paxos.Outcome) []byte { return fmt.Append(nil, at.Slot, at.Position) }

func (m *model) execute(c paxos.Command, at paxos.Outcome) paxos.Outcome {
	class := classOf(c.Key)
	for _, k := range m.keys[class] {
		if k.key == c.Key {
			at.Slot, at.Position, at.Result = k.outcome.Slot, k.outcome.Position, k.outcome.Result
			if k.body != string(c.Body) {
				at.Verdict, at.Result = paxos.KeyReused, nil
			}
			return at
		}
	}
	if c.Key != "" && class == userKeys && m.keyRoomLeft(userKeys) <= 0 {
		at.Result = []byte(noRoom)
	} else if at.Result = resultAt(at); c.Key != "" {
		m.keys[class] = append(m.keys[class], modelKey{c.Key, string(c.Body), m.time, at})
	}
	return at
}

// keyRoomLeft is negative if a class exceeds one of its bounds, and zero if it has reached one.
func (m *model) keyRoomLeft(class int) int {
	left := m.bounds.Keys[class]
	for _, k := range m.keys[class] {
		left = KeyAmount{left.Keys - 1, left.Bytes - keyNoteOverhead - len(k.key) - len(k.outcome.Result)}
	}
	return min(left.Keys, left.Bytes)
}

func (m *model) enforceBounds(id paxos.SessionID) {
	for m.keyRoomLeft(callKeys) < 0 {
		m.forgetKey(callKeys)
	}
	s, size := m.sessions[id], 0
	for _, sequence := range slices.Backward(slices.Sorted(maps.Keys(s.notes))) {
		if size += len(s.notes[sequence].Result); size > m.bounds.Results || sequence < s.confirmed {
			s.confirmed = max(s.confirmed, sequence+1)
			delete(s.notes, sequence)
		}
	}
	if len(m.sessions) > m.bounds.Sessions {
		all := slices.Sorted(maps.Keys(m.sessions))
		others := slices.DeleteFunc(all, func(other paxos.SessionID) bool { return other == id })
		m.forgetSession(slices.MinFunc(others, func(a, b paxos.SessionID) int {
			return cmp.Compare(m.sessions[a].slot, m.sessions[b].slot)
		}))
	}
}

func (m *model) forgetKey(class int) {
	m.horizons[class], m.keys[class] = max(m.horizons[class], m.keys[class][0].outcome.Slot+1), m.keys[class][1:]
}

func (m *model) forgetSession(id paxos.SessionID) {
	m.horizons[userKeys] = max(m.horizons[userKeys], m.sessions[id].slot+1)
	delete(m.sessions, id)
}
