package kv

import "paxos/internal/base/codec"

// update is the conditional put by which Kubernetes creates and changes every object: if a key has a given mod
// revision, put it, and otherwise optionally read it. It arrives as a Flat, a transaction of the etcd front end. When
// the condition holds, an update is applied as a simple put, without decoding the transaction.
// TestUpdateMatchesGeneralFlatTransaction checks that both paths have the same effect.
type update struct {
	put [1]plainPut
	mod Revision
}

// updateOperations is how many conditions and operations an update has at most.
const updateOperations = 3

// readUpdate reads the body of an update; ok is false if it is anything else, which may be malformed.
func readUpdate(body []byte) (u update, ok bool) {
	r := codec.NewReader(body)
	skip := func(bytes ...byte) bool {
		for _, b := range bytes {
			if !r.Skip(b) {
				return false
			}
		}
		return true
	}
	if !skip(bodyVersion, opFlat, 0, 1) { // no fences, and one condition
		return u, false
	}
	key := r.Bytes("key")
	if !skip(0, byte(TargetMod), byte(Equal)) { // the condition is on one key, not a range
		return u, false
	}
	if u.mod = Revision(r.Uint("mod revision")); !skip(1) { // the Then branch has one operation
		return u, false
	}
	if u.put[0], ok = readPlainPut(&r); !ok || string(u.put[0].key) != string(key) {
		return u, false
	}
	if !skip(0) { // the Else branch is not empty
		ok = skip(1, kindRange) && string(r.Bytes("key")) == string(key) && skip(0, 0, 0, 0, 0) // it only reads the key
	}
	return u, ok && r.End(ErrFormat) == nil
}

// admitsUpdate reports whether an update is within the limits. If not, the general check of a Flat returns the reason.
func (l Limits) admitsUpdate(u *update) bool {
	l.ValueBytes = l.FlatValueBytes()
	return l.Operations*FlatOperations >= updateOperations && l.checkPuts(u.put[:]) == nil
}

// conditionHolds reports whether the condition of an update holds.
func (s *store) conditionHolds(u *update) bool {
	if c := s.get(string(u.put[0].key)); c != nil {
		return c.mod == u.mod
	}
	return u.mod == 0
}
