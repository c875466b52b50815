package kv

import (
	"crypto/sha256"

	"paxos/internal/rsm"
	"paxos/paxos"
)

// Outcome returns the outcome of the command with this idempotency key. If none is known, such a command may still be
// applied later.
func (v *View) Outcome(key string) (o paxos.Outcome, known bool) { return v.log.Outcome(key) }

// recordedKey returns the name under which the caller's idempotency key is recorded. The first user of a key gets the
// key itself. Any other user gets the key with that user's name, after a byte that no key contains. A key without a
// user, which Root has burnt or which is older than the users, stays the same for all. Root shares a key with
// its first user.
func (v *View) recordedKey(c caller, key string) string {
	if c.roles == nil || v.Version() < paxos.QuotaVersion {
		return key
	}
	own := key + "\xff" + c.name
	if _, known := v.Outcome(own); known {
		return own
	}
	first, _ := v.Outcome(key)
	if owner, _ := SplitOwner(first.Result); owner != "" && owner != c.name {
		return own
	}
	return key
}

// burnKey cancels the caller's idempotency key unless it has an outcome, and returns the key's encoded outcome.
func (m *Machine) burnKey(at paxos.Outcome, key string) []byte {
	var burnt *rsm.KeyNote
	key = m.recordedKey(m.caller, key)
	outcome, known := m.Outcome(key)
	if !known {
		if fail := m.checkKeyCapacity(key); fail != nil {
			return EncodeResult(Result{Revision: m.revision, Failure: fail})
		}
		outcome = paxos.Outcome{Verdict: paxos.Burnt, Slot: at.Slot, Position: at.Position}
		if m.caller.roles != nil && m.Version() >= paxos.QuotaVersion {
			outcome.Result = appendOwner(nil, m.caller.name)
		}
		burnt = &rsm.KeyNote{Key: key, Outcome: outcome}
	}
	if fail := m.caller.mayReadOutcome(outcome); fail != nil {
		return EncodeResult(Result{Revision: m.revision, Failure: fail})
	}
	m.burnt = burnt
	return paxos.AppendOutcome(nil, m.caller.filterOutcome(outcome))
}

// OutcomeOf returns the outcome of the command with this name (session and sequence number). The verdict Confirmed
// means that its client no longer needed the outcome. Expired means that its session is not open; if it once was, the
// command may have taken effect.
func (v *View) OutcomeOf(name paxos.CommandName) (o paxos.Outcome, known bool) {
	return v.log.OutcomeOf(name)
}

// digest returns the hash of a body, which is recorded with the idempotency key to detect a reuse of that key for
// another command. A checksum is enough for a part of a bundle (concurrent puts that travel as one command): a user who
// forges a collision only gets the small result of another put.
func (o *operation) digest(body []byte) rsm.BodyDigest {
	if o.isPart {
		return rsm.Checksum(body)
	}
	return sha256.Sum256(body)
}

// recordKeys records a command's own idempotency key, and the key that it burns (cancels). Either may be nil. They are
// recorded in sorted order, and a command cannot burn its own key.
func (m *Machine) recordKeys(own, burnt *rsm.KeyNote) {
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

// checkKeyCapacity returns a failure if the table of idempotency keys is too full for key, and otherwise nil.
//
// Keys that users chose, unlike those that a client library generates, are never forgotten early: one heavy writer
// could otherwise make another user's retry apply twice.
func (m *Machine) checkKeyCapacity(key string) *Failure {
	c := m.layer.CheckKeyRoom(key)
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
