package kv

import (
	"bytes"
	"slices"

	"paxos/internal/base/codec"
	"paxos/internal/base/trees"
	"paxos/internal/rsm"
	"paxos/paxos"
)

// Rewrite decodes a body and encodes it again. The bytes that name its user stay as they are.
func Rewrite(body []byte) ([]byte, error) {
	if who, command := withoutUser(body); who.User != "" {
		again, err := Rewrite(command)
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

// RememberKeys sets how many idempotency keys of either class, of how many
// bytes, a machine remembers.
func (m *Machine) RememberKeys(chosenKeys, drawnKeys, bytes int) {
	m.layer.Bounds.Keys = [...]rsm.Holding{{Keys: chosenKeys, Bytes: bytes}, {Keys: drawnKeys, Bytes: bytes}}
}

// Remember sets how many bytes of results of a session, and how many sessions,
// a machine remembers.
func (m *Machine) Remember(results, sessions int) {
	m.layer.Bounds.Results, m.layer.Bounds.Sessions = results, sessions
}

// Swept is how many changes only readers of the past still need.
func (v *View) Swept() int { return v.History() - v.changes.length() }

// History is how many changes are held.
func (v *View) History() int { return trees.Of(v.keys).Len() + v.old }

// Plain reports whether a body takes the way of plain puts, and what it puts.
func Plain(body []byte) (puts []Put, read, ok bool) {
	p, _, ok := readPlain(body, nil)
	for _, put := range p.puts {
		puts = append(puts, Put{Key: string(put.key), Value: string(put.value)})
	}
	return puts, p.read, ok
}

// ForgetMarks makes states equal that differ only in how many bytes of log led
// to them.
func (m *Machine) ForgetMarks() {
	h := m.log.Header()
	h.FreshBytes, m.view = 0, nil
	m.log.SetHeader(&h, &codec.Reader{})
}

// ShareHashes makes idempotency keys have one of n hashes, a power of two, until
// the end of the test. No other test may run beside it.
func ShareHashes(t interface{ Cleanup(func()) }, n uint32) {
	own := rsm.HashMask
	t.Cleanup(func() { rsm.HashMask = own })
	rsm.HashMask = n - 1
}

// Past is all keys and what they were, as it is in a snapshot.
func (m *Machine) Past() []byte {
	var b bytes.Buffer
	s := rsm.NewRecordWriter(&b, "")
	m.View().writeHistory(s, false)
	_, _ = s.Flush() // a buffer takes all
	return b.Bytes()
}
