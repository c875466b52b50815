package etcd

import (
	"math/rand/v2"

	"paxos/internal/kv"
	"paxos/paxos"
)

// There are few names, so that operations collide and share prefixes.
var (
	keyPool   = []string{"a", "a\x00", "aa", "ab", "b", "b/", "b/1", "b/2", "b/é", "b0", "c", "\x00", "ä", "日本"}
	valuePool = []string{"", "0", "v1", "v2", "v3", "\xff\x00", "日"}
	endPool   = []string{"a", "a\x00", "b", "b/", "b0", "c", "d", "\xff", "b/\xc3", "\x00\x00"}
)

// Lease ids from 1 to leaseIDs may be granted. The id leaseIDs+1 never is.
const leaseIDs = 6

// longTTL is a TTL longer than any run of the test.
const longTTL paxos.LogTime = 100_000_000

// phaseLength is the number of sequences in a phase of a run. Every second phase compacts nothing, so that there is
// much history to read and then to compact.
const phaseLength = 250

// generator generates random sequences of steps (operations), which are run on both etcd and our store. A sequence
// depends only on the seed and its number.
type generator struct {
	r            *rand.Rand
	keepsHistory bool // nothing is compacted
}

func newGenerator(seed, sequence uint64) generator {
	return generator{rand.New(rand.NewPCG(seed, sequence)), sequence/phaseLength%2 == 1}
}

// revisionsBack returns how many revisions back a historical read goes.
func (m generator) revisionsBack() int {
	if m.keepsHistory {
		return m.r.IntN(500)
	}
	return m.r.IntN(40)
}

func (m generator) chance(percent int) bool { return m.r.IntN(100) < percent }
func pick[T any](m generator, pool []T) T   { return pool[m.r.IntN(len(pool))] }

// sequence returns the next few steps. A quarter of the sequences begin with an empty store.
func (m generator) sequence() []step {
	var steps []step
	if m.chance(25) {
		steps = append(steps, wipeSteps()...)
		for id := range kv.LeaseID(leaseIDs) {
			if m.chance(60) {
				steps = append(steps, m.grant(id+1))
			}
		}
	}
	for range 6 + m.r.IntN(16) {
		steps = append(steps, m.step())
	}
	return steps
}

func wipeSteps() []step {
	steps := []step{{kind: doDelete, txn: kv.Txn{Then: []kv.Op{{Delete: &kv.Delete{Span: allKeys}}}}}}
	for id := range kv.LeaseID(leaseIDs) {
		steps = append(steps, step{kind: doRevoke, lease: id + 1})
	}
	return steps
}

func (m generator) step() step {
	switch n := m.r.IntN(100); {
	case n < 28:
		return step{kind: doPut, txn: kv.Txn{Then: []kv.Op{{Put: m.put()}}}}
	case n < 34:
		return step{kind: doDelete, txn: kv.Txn{Then: []kv.Op{{Delete: m.delete()}}}}
	case n < 50:
		return step{kind: doRange, read: *m.read(60)}
	case n < 80:
		return step{kind: doTxn, txn: m.transaction(3)}
	case n < 86:
		return m.grant(m.lease(0))
	case n < 89:
		return step{kind: doRevoke, lease: m.lease(10)}
	case n < 91:
		return step{kind: doKeepAlive, lease: m.lease(10)}
	case n < 95:
		return step{kind: doLease, lease: m.lease(10)}
	case n < 97:
		return step{kind: doLeases}
	}
	if m.keepsHistory {
		return step{kind: doLeases}
	}
	return step{kind: doCompact, revision: relativeRevision(3 - m.r.IntN(50))}
}

func (m generator) grant(id kv.LeaseID) step {
	return step{kind: doGrant, lease: id, ttl: longTTL + paxos.LogTime(m.r.IntN(5))*1000}
}

// lease returns a lease id. In invalidPercent percent of the calls, it is the id that is never granted.
func (m generator) lease(invalidPercent int) kv.LeaseID {
	if m.chance(invalidPercent) {
		return leaseIDs + 1
	}
	return 1 + kv.LeaseID(m.r.IntN(leaseIDs))
}

func (m generator) put() *kv.Put {
	p := &kv.Put{Key: pick(m, keyPool), Prev: m.chance(40)}
	if m.chance(8) {
		p.KeepValue = true
	} else {
		p.Value = pick(m, valuePool)
	}
	switch {
	case m.chance(8):
		p.KeepLease = true
	case m.chance(35):
		p.Lease = m.lease(3)
	}
	return p
}

// delete usually deletes one key, so that the store is not always empty.
func (m generator) delete() *kv.Delete {
	d := &kv.Delete{Span: kv.Span{Key: pick(m, keyPool)}, Prev: m.chance(50)}
	if m.chance(35) {
		d.Span = m.span()
	}
	return d
}

// span returns a span of any form: one key, a prefix, all keys from one on, all keys, or from one key to another, which
// may be lower.
func (m generator) span() kv.Span {
	key := pick(m, keyPool)
	switch n := m.r.IntN(100); {
	case n < 45:
		return kv.Span{Key: key}
	case n < 65:
		return kv.Prefix(key)
	case n < 73:
		return kv.Span{Key: key, End: "\x00"}
	case n < 78:
		return allKeys
	}
	return kv.Span{Key: key, End: pick(m, endPool)}
}

// read returns a range, which reads the current revision in currentPercent percent of the calls.
func (m generator) read(currentPercent int) *kv.Range {
	r := &kv.Range{Span: m.span(), KeysOnly: m.chance(15), CountOnly: m.chance(10)}
	if m.chance(35) {
		r.Limit = 1 + m.r.IntN(4)
	}
	if !m.chance(currentPercent) {
		r.Revision = relativeRevision(-m.revisionsBack())
		if m.chance(10) {
			r.Revision = relativeRevision(1 + m.r.IntN(3))
		}
	}
	return r
}

func (m generator) transaction(depth int) kv.Txn {
	var t kv.Txn
	for range m.r.IntN(3) {
		t.If = append(t.If, m.compare())
	}
	t.Then, t.Else = m.operations(depth), m.operations(depth)
	return t
}

func (m generator) operations(depth int) []kv.Op {
	var ops []kv.Op
	for range m.r.IntN(4) {
		switch n := m.r.IntN(100); {
		case n < 40:
			ops = append(ops, kv.Op{Put: m.put()})
		case n < 55:
			ops = append(ops, kv.Op{Delete: m.delete()})
		case n < 80 || depth == 1:
			ops = append(ops, kv.Op{Range: m.read(92)})
		default:
			nested := m.transaction(depth - 1)
			ops = append(ops, kv.Op{Txn: &nested})
		}
	}
	return ops
}

// compare returns a condition with numbers near the real ones, so that it often holds.
func (m generator) compare() kv.Compare {
	c := kv.Compare{Span: kv.Span{Key: pick(m, keyPool)}, Target: kv.Target(m.r.IntN(5)), Relation: kv.Relation(m.r.IntN(4))}
	if m.chance(30) {
		c.Span = m.span()
	}
	switch c.Target {
	case kv.TargetVersion:
		c.Number = uint64(m.r.IntN(4))
	case kv.TargetCreate, kv.TargetMod:
		if m.chance(70) {
			c.Number = uint64(relativeRevision(-m.r.IntN(12)))
		}
	case kv.TargetValue:
		c.Value = pick(m, valuePool)
	case kv.TargetLease:
		if m.chance(60) {
			c.Number = uint64(m.lease(0))
		}
	}
	return c
}

func (m generator) queries() []watchQuery {
	var list []watchQuery
	for range 20 {
		list = append(list, m.query())
	}
	return list
}

// query returns a watch from a past revision, sometimes a compacted one.
func (m generator) query() watchQuery {
	q := watchQuery{relativeRevision(-m.revisionsBack()), m.span()}
	if q.span.End != "\x00" && q.span.End <= q.span.Key {
		q.span.End = "" // etcd refuses to watch an empty span
	}
	return q
}
