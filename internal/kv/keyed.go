package kv

import (
	"crypto/sha256"

	"paxos/internal/rsm"
	"paxos/paxos"
)

// Outcome returns the outcome of the command with this idempotency key. If none is known, one may still come.
func (v *View) Outcome(key string) (o paxos.Outcome, known bool) { return v.log.Outcome(key) }

// OutcomeOf returns the outcome of the named command. The verdict Confirmed means that its client needed the outcome
// no longer. Expired means that its session is not open; if it once was, the command may have taken effect.
func (v *View) OutcomeOf(name paxos.CommandName) (o paxos.Outcome, known bool) {
	return v.log.OutcomeOf(name)
}

// digest returns what is recorded with a key. A checksum is enough for a part of a bundle: whoever forges one only
// gets the small answer to another put.
func (o *operation) digest(body []byte) rsm.BodyDigest {
	if o.part {
		return rsm.Checksum(body)
	}
	return sha256.Sum256(body)
}

// noteKeys records a command's own idempotency key, and the key that it burns. Either may be nil. They are recorded in
// sorted order, and a command cannot burn its own key.
func (m *Machine) noteKeys(own, burnt *rsm.KeyNote) {
	if own != nil && burnt != nil {
		switch {
		case own.Key == burnt.Key:
			burnt = nil
		case own.Key > burnt.Key:
			own, burnt = burnt, own
		}
	}
	for _, k := range [...]*rsm.KeyNote{own, burnt} {
		if k != nil {
			m.layer.Remember(*k)
		}
	}
}

// checkKeyRoom returns the failure of a command for whose key the table has no room, or nil.
//
// Keys that users chose are never forgotten early: one heavy writer could otherwise make another's retry apply twice.
func (m *Machine) checkKeyRoom(key string) *Failure {
	c := m.layer.Crowding(key)
	switch {
	case c == nil:
		return nil
	case c.ByLimit:
		return failure(FailKeys, "%d idempotency keys fill their share of --state-limit-bytes, which is %d at %s; "+
			"the oldest are forgotten after 24 h", c.Keys, m.Limit().Bytes, m.Limit().Learner)
	}
	return failure(FailKeys, "%d idempotency keys of %d bytes are remembered, and no more can be; the oldest are "+
		"forgotten after 24 h", c.Keys, c.Bytes)
}
