package rsm

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"hash/crc32"
	"strings"

	"paxos/paxos"
)

// There are two classes of idempotency keys. A user supplies a user key, and the table never forgets it before it
// expires: a full table refuses new keys. A client library generates a call key for one call, and the table may forget
// it early.
//
// Forgetting a key raises the horizon of its class above the key's slot. The table refuses commands that were first
// submitted below the horizon, because they may be copies of a forgotten command.
const (
	userKeys = iota
	callKeys
	keyClasses
)

func classOf(key string) int {
	if strings.HasPrefix(key, paxos.CallKeyPrefix) {
		return callKeys
	}
	return userKeys
}

// ClassSet is a set of classes of idempotency keys.
type ClassSet [keyClasses]bool

// With returns the set plus the class of key. An empty key adds nothing.
func (set ClassSet) With(key string) ClassSet {
	if key != "" {
		set[classOf(key)] = true
	}
	return set
}

// keyLifetime is how long the keys of each class are remembered, in milliseconds of log time.
var keyLifetime = [keyClasses]paxos.LogTime{userKeys: 24 * 60 * 60 * 1000, callKeys: 10 * 60 * 1000}

// BodyDigest identifies the body with which a key was first used. It is the body's SHA-256 or its Checksum.
type BodyDigest [sha256.Size]byte

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Checksum returns a digest that takes a tenth of the time of SHA-256, but can be forged.
func Checksum(body []byte) (d BodyDigest) {
	binary.BigEndian.PutUint32(d[:], crc32.Checksum(body, castagnoli))
	binary.BigEndian.PutUint64(d[4:], uint64(len(body)))
	return d
}

func (d BodyDigest) matches(body []byte) bool { return d == Checksum(body) || d == sha256.Sum256(body) }

// Outcome returns the outcome of the command with this idempotency key. If none is known, the command may still arrive.
func (t *table) Outcome(key string) (o paxos.Outcome, known bool) {
	l := &t.keyed[classOf(key)]
	number, known := l.find(key)
	if !known {
		return paxos.Outcome{}, false
	}
	return l.read(number).Outcome, true
}

// Repeat returns the outcome of a command whose key was used before; known is false for a new key. at has the command's
// name (its session and sequence number) and its position in the log. The result is the first outcome under the new
// name, or the verdict KeyReused if the body differs. A key that was cancelled (verdict Burnt) matches any body.
func (t *table) Repeat(key string, body []byte, at paxos.Outcome) (_ paxos.Outcome, known bool) {
	l := &t.keyed[classOf(key)]
	number, known := l.find(key)
	if !known {
		return paxos.Outcome{}, false
	}
	k := l.read(number)
	if k.Outcome.Verdict != paxos.Burnt && !k.Body.matches(body) {
		at.Verdict = paxos.KeyReused
		at.Slot, at.Position = k.Outcome.Slot, k.Outcome.Position
		return at, true
	}
	first := k.Outcome
	first.Session, first.Sequence = at.Session, at.Sequence
	return first, true
}

// Remember records the outcome of a key that has none yet. For a user key, call CheckKeyRoom first.
func (m *Machine) Remember(k KeyNote) {
	k.used = m.time
	m.keyed[classOf(k.Key)].add(&k)
}

// RememberAgain is like Remember, but the key may have an earlier outcome. If so, it first forgets that key and all
// older keys of its class, as if they had expired, because keys can only be forgotten oldest first.
func (m *Machine) RememberAgain(k KeyNote) {
	class := classOf(k.Key)
	l := &m.keyed[class]
	for _, known := l.find(k.Key); known; _, known = l.find(k.Key) {
		m.horizons[class] = max(m.horizons[class], l.header(l.first).slot+1)
		l.drop()
	}
	m.Remember(k)
}

// dropKeys forgets up to n expired keys of each class. It also forgets the oldest call keys until the rest fit within
// their bounds.
func (m *Machine) dropKeys(n int) {
	limit, life := m.maxKeys(callKeys), keyLifetime
	life[userKeys] = cmp.Or(m.Bounds.KeyLife, life[userKeys])
	for class := range keyClasses {
		l := &m.keyed[class]
		for left := n; l.count > 0; {
			over := class == callKeys && (l.count > limit.Keys || l.bytes > limit.Bytes)
			if left == 0 && !over {
				break
			}
			first := l.header(l.first)
			if !over {
				if m.time-first.used <= life[class] {
					break
				}
				left--
			}
			m.horizons[class] = max(m.horizons[class], first.slot+1)
			l.drop()
		}
	}
}

// KeyTableFull describes a table that has no room for another user key.
type KeyTableFull struct {
	KeyAmount
	ByLimit bool // the bound that was reached follows from Application.LimitBytes
}

// CheckKeyRoom returns nil if the table has room for key. Otherwise the application must refuse the command: to forget
// another key early would let that key's command take effect twice.
func (m *Machine) CheckKeyRoom(key string) *KeyTableFull {
	if key == "" || classOf(key) != userKeys {
		return nil
	}
	l, limit := &m.keyed[userKeys], m.maxKeys(userKeys)
	if l.count < limit.Keys && l.bytes < limit.Bytes {
		return nil
	}
	return &KeyTableFull{KeyAmount{l.count, l.bytes},
		l.count < limit.Keys && limit.Bytes < m.Bounds.Keys[userKeys].Bytes}
}
