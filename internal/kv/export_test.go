package kv

import (
	"bytes"
	"slices"

	"paxos/internal/base/codec"
	"paxos/internal/base/trees"
	"paxos/internal/rsm"
	"paxos/paxos"
)

// Reencode decodes a body and encodes it again. The bytes that name its user stay as they are.
func Reencode(body []byte) ([]byte, error) {
	if identity, command := withoutUser(body); identity.User != "" {
		again, err := Reencode(command)
		return slices.Concat(body[:len(body)-len(command)], again), err
	}
	o, err := decode(body)
	if err != nil {
		return nil, err
	}
	switch o := o.(type) {
	case appendValue:
		return Append(string(o)), nil
	case burnKey:
		return BurnKey(string(o)), nil
	case burn:
		return Burn(paxos.CommandName(o)), nil
	}
	return Encode(o), nil
}

// LimitKeys sets how many idempotency keys the machine remembers, and the bytes for each class: keys that users chose,
// and keys that a client library generated (paxos.CallKeyPrefix).
func (m *Machine) LimitKeys(userKeys, generatedKeys, bytes int) {
	m.layer.Bounds.Keys = [...]rsm.KeyAmount{{Keys: userKeys, Bytes: bytes}, {Keys: generatedKeys, Bytes: bytes}}
}

// LimitSessions sets the bytes of results that the machine keeps for a session, and the number of sessions.
func (m *Machine) LimitSessions(results, sessions int) {
	m.layer.Bounds.Results, m.layer.Bounds.Sessions = results, sessions
}

// SweptChangeCount returns the number of changes (puts and deletions) that are compacted, but that reads still need.
func (v *View) SweptChangeCount() int { return v.ChangeCount() - v.changes.length() }

// ChangeCount returns the number of changes in the state.
func (v *View) ChangeCount() int { return trees.Of(v.keys).Len() + v.oldChanges }

// ParsePlain reports whether a body is a plain command (only puts, see plainTxn), and returns its puts.
func ParsePlain(body []byte) (puts []Put, read, ok bool) {
	p, _, ok := readPlain(body, nil)
	for _, put := range p.puts {
		puts = append(puts, Put{Key: string(put.key), Value: string(put.value)})
	}
	return puts, p.readsBack, ok
}

// ResetFreshBytes clears the count of log bytes since the last snapshot, so that states which differ only in that count
// become equal.
func (m *Machine) ResetFreshBytes() {
	h := m.log.Header()
	h.FreshBytes, m.view = 0, nil
	m.log.SetHeader(&h, &codec.Reader{})
}

// ForceHashCollisions limits idempotency keys to n different hashes, a power of two, until the test ends. The test must
// not be parallel.
func ForceHashCollisions(t interface{ Cleanup(func()) }, n uint32) {
	own := rsm.HashMask
	t.Cleanup(func() { rsm.HashMask = own })
	rsm.HashMask = n - 1
}

// EncodedHistory returns all changes of keys, encoded as in a snapshot.
func (m *Machine) EncodedHistory() []byte {
	var b bytes.Buffer
	s := rsm.NewRecordWriter(&b, "")
	m.View().writeHistory(s, false)
	_, _ = s.Flush() // a bytes.Buffer cannot fail
	return b.Bytes()
}
