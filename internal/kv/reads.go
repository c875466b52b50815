package kv

import "cmp"

// RangeResult is the result of a Range. Count is the number of all keys in the span, or 0 with NoCount. More reports
// whether Limit left keys out. Revision is the store's current revision, not the one that was read.
type RangeResult struct {
	KVs      []KeyValue
	Count    int
	More     bool
	Revision Revision
}

// Get returns a key; ok is false if it does not exist.
func (v *View) Get(key string) (kv KeyValue, ok bool) {
	c := v.get(key)
	if c == nil {
		return KeyValue{}, false
	}
	return c.keyValue(), true
}

// Range returns the keys of a span, in order. It fails with FailFuture or FailCompacted if the state does not have the
// requested revision.
func (v *View) Range(r Range) (RangeResult, *Failure) { return v.readRange(r, nil) }

// readRange is Range. If deferred is not nil, the values that are on disk are left for deferred to load.
func (v *View) readRange(r Range, deferred *Loads) (RangeResult, *Failure) {
	if r.Revision == v.revision {
		r.Revision = 0 // the same keys, found without their history
	}
	remaining := newBudget(unlimited, unlimited, false)
	remaining.deferred = deferred
	return v.read(r, &remaining)
}

// keyValueBytes is about the size of a KeyValue. A list is allocated in advance only as far as the budget covers it.
const keyValueBytes = 64

// read executes a Range. remaining is what the command may still spend, and read subtracts from it the keys that it
// visits and the bytes that it returns. remaining also says who reads: its field flat is set for the etcd and Consul
// front ends. Their reads skip the hidden keys, such as those of locks (see flat.go).
func (s *store) read(r Range, remaining *budget) (RangeResult, *Failure) {
	if fail := s.checkRevision(r.Revision); fail != nil {
		return RangeResult{}, fail
	}
	if s.gaps.isSkippedRevision(&r) {
		return RangeResult{}, failure(FailCompacted, "revision %d is from before these keys were imported", r.Revision)
	}
	// The current revision needs no history, unless the running command has already changed keys (s.sub > 0).
	if remaining.flat && r.Revision == s.revision && s.sub == 0 {
		r.Revision = 0
	}
	res := RangeResult{Revision: s.revision}
	var fail *Failure
	var unloaded []*change // the changes of res.KVs; no value is read from disk until all are known to fit
	// collect adds a key to the result, and reports whether the walk should go on.
	collect := func(c *change) bool {
		if r.CountOnly || r.Limit > 0 && len(res.KVs) == r.Limit {
			res.More = !r.CountOnly
			return false
		}
		kv := c.withoutValue()
		switch fail = remaining.charge(c.resultBytesWith(!r.KeysOnly)); {
		case r.KeysOnly, r.Sort.By == SortByValue:
		case s.onDisk:
			unloaded = append(unloaded, c)
		default:
			kv.Value = c.Value()
		}
		res.KVs = append(res.KVs, kv)
		return fail == nil
	}
	switch {
	case r.Selects():
		var list []sortedChange
		list, res.Count = s.selectKeys(&r, remaining)
		for i := 0; i < len(list) && collect(list[i].change); i++ {
			if !r.KeysOnly && r.Sort.By == SortByValue {
				res.KVs[i].Value = list[i].value
			}
		}
	case r.NoCount:
		s.walk(&r, remaining, collect)
	case r.Revision != 0 && !(remaining.isQuery && s.hasFewChangesSince(r.Revision, r.Span)):
		// At an old revision, count the keys by visiting all of them, also those beyond the limit. Only a query, whose
		// cost need not be the same at all learners, may use countAt instead, where that is cheaper.
		s.walk(&r, remaining, func(c *change) bool {
			res.Count++
			return collect(c) || fail == nil
		})
	default:
		for _, piece := range r.Span.pieces(remaining.flat, &spanPieces{}) {
			res.Count += s.countAt(piece, r.Revision)
		}
		if n := min(res.Count, cmp.Or(r.Limit, res.Count), remaining.resultBytes/keyValueBytes); n > 1 && !r.CountOnly {
			res.KVs = make([]KeyValue, 0, n)
		}
		s.walk(&r, remaining, collect)
	}
	if fail = cmp.Or(fail, remaining.checkWork()); fail != nil {
		return RangeResult{}, fail
	}
	for i, c := range unloaded {
		remaining.deferred.set(&res.KVs[i].Value, c)
	}
	if r.NoCount {
		res.Count = 0
	}
	return res, nil
}

// walk visits the keys of a range in order, until visit returns false or the budget is used up.
func (s *store) walk(r *Range, remaining *budget, visit func(*change) bool) {
	proceed := true
	for _, piece := range r.Span.pieces(remaining.flat, &spanPieces{}) {
		switch {
		case !proceed || remaining.visits < 0:
		case r.Revision != 0:
			s.eachAt(piece, r.Revision, &remaining.visits, func(c *change) bool {
				proceed = visit(c)
				return proceed
			})
		default:
			s.each(piece, func(c *change) bool {
				remaining.visits--
				proceed = remaining.visits >= 0 && visit(c)
				return proceed
			})
		}
	}
}

func (s *store) checkRevision(revision Revision) *Failure {
	if revision > s.revision {
		return failure(FailFuture, "the store is at revision %d, not yet at %d", s.revision, revision)
	}
	if revision != 0 && revision < s.compacted {
		return failure(FailCompacted, "what was before revision %d is compacted; %d is asked for", s.compacted, revision)
	}
	return nil
}

// resultBytes estimates the bytes that a key takes in a result.
func (kv *KeyValue) resultBytes() int { return len(kv.Key) + len(kv.Value) + 32 }

func (c *change) resultBytes() int { return c.Len() + 32 }

// resultBytesWith is like resultBytes, but counts the value only if value is true.
func (c *change) resultBytesWith(value bool) int {
	if value {
		return c.resultBytes()
	}
	return c.resultBytes() - int(c.valueSize)
}
