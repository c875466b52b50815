package kv

import (
	"cmp"
	"math"
	"strings"
)

// execution is the state of a running transaction.
type execution struct {
	*View
	path []bool // the result of each transaction's conditions, in the order of execution
	budget
}

// budget is the work that a command may still do. It needs a bound because all learners apply the command at the same
// slot, and can do nothing else meanwhile.
type budget struct {
	resultBytes    int // bytes that the command may still return
	visits         int // keys that it may still visit
	loads          int // bytes of values on disk that it may still use
	maxResultBytes int
	flat           bool // the command is a Flat (from etcd's or Consul's API), whose spans skip hidden keys
	isQuery        bool // it is not in the log, so learners need not agree on the keys that it visits

	deferred *Loads // collects the disk reads of a View; nil for a command
}

const unlimited = math.MaxInt

// newBudget returns a budget for the given bytes of results and visits of keys. Only a query has unlimited visits.
func newBudget(bytes, visits int, flat bool) budget {
	return budget{resultBytes: bytes, visits: visits, loads: maxLoads, maxResultBytes: bytes, flat: flat,
		isQuery: visits == unlimited}
}

// If values are on disk, a command may load at most maxLoads bytes of them, to compare, sort, append to or keep them. A
// smaller value counts as minLoad bytes, because the disk reads at least that much.
const (
	maxLoads = 64 << 20
	minLoad  = 4 << 10
)

// TooManyLoads is the Detail of a FailWork for exceeding these bounds.
const TooManyLoads = "the request compares, sorts or keeps more than 64 MiB of values on disk, where each counts as " +
	"at least 4 KiB; use fewer keys"

// mayLoad charges the budget for loading a value, and reports whether it fits. A value that is not written to disk yet
// counts too, so that all learners agree.
func (s *store) mayLoad(c *change, b *budget) bool {
	if s.onDisk {
		b.loads -= max(int(c.valueSize), minLoad)
	}
	return b.loads >= 0
}

// charge subtracts bytes of the result from the budget, and fails if the budget is exceeded.
func (b *budget) charge(bytes int) *Failure {
	if b.resultBytes -= bytes; b.resultBytes < 0 {
		return failure(FailResult, "what the command reads is more than %d bytes", b.maxResultBytes)
	}
	return nil
}

// checkWork returns a failure if the command has visited or loaded too much.
func (b *budget) checkWork() *Failure {
	if b.loads < 0 {
		return failure(FailWork, TooManyLoads)
	}
	if b.deferred != nil && b.deferred.reserveFailed {
		return failure(FailResult, "there is no memory for the values that the read compares or sorts")
	}
	if b.visits >= 0 {
		return nil
	}
	return failure(FailWork, "the command looks at more than %d keys", MaxWork)
}

// txn executes a transaction. If it fails, nothing has changed.
func (v *View) txn(t *Txn, limits budget) Result {
	w := &execution{View: v, budget: limits}
	if fail := checkDuplicateKeys(t, limits.flat); fail != nil {
		return Result{Failure: fail}
	}
	// As in etcd, all branches are chosen before anything is written, so nested conditions see the state from before
	// the outermost transaction.
	if fail := w.chooseBranches(t); fail != nil {
		return Result{Failure: fail}
	}
	res := Result{Succeeded: w.path[0]}
	w.path = w.path[1:]
	var fail *Failure
	if res.Responses, fail = w.run(t.branch(res.Succeeded)); fail != nil {
		w.undo()
		return Result{Failure: fail}
	}
	return res
}

func (t *Txn) branch(succeeded bool) []Op {
	if succeeded {
		return t.Then
	}
	return t.Else
}

// chooseBranches evaluates the conditions, and appends the results to w.path. It fails if a fence (the condition that a
// lock is held with a given token) on that path does not hold.
func (w *execution) chooseBranches(t *Txn) *Failure {
	for _, f := range t.Fences {
		holder := w.holder(Locks, f.Lock, &w.visits)
		if fail := w.checkWork(); fail != nil {
			return fail
		}
		if holder == nil || holder.create != f.Token {
			return failure(FailFenced, "lock %q is not held with token %d", f.Lock, f.Token)
		}
	}
	succeeded := true
	for _, c := range t.If {
		succeeded = w.conditionHolds(c)
		if fail := w.checkWork(); fail != nil {
			return fail
		}
		if !succeeded {
			break
		}
	}
	w.path = append(w.path, succeeded)
	for _, op := range t.branch(succeeded) {
		if op.Txn != nil {
			if fail := w.chooseBranches(op.Txn); fail != nil {
				return fail
			}
		}
	}
	return nil
}

// conditionHolds reports whether a condition holds for all keys of its span. For an empty span, see Compare.
func (w *execution) conditionHolds(c Compare) bool {
	if c.Target == TargetDeletion {
		w.visits--
		return c.holdsFor(&KeyValue{Mod: w.lastDeletion(c.Key)})
	}
	holds, hasKeys := true, false
	for _, piece := range c.Span.pieces(w.flat, &spanPieces{}) {
		w.each(piece, func(k *change) bool {
			hasKeys, w.visits = true, w.visits-1
			current := k.withoutValue()
			if c.Target == TargetValue {
				if !w.mayLoad(k, &w.budget) || !w.deferred.mayHold(int(k.valueSize)) {
					return false
				}
				current.Value = k.Value()
			}
			holds = holds && c.holdsFor(&current)
			return holds && w.visits >= 0
		})
	}
	if !hasKeys {
		return c.Target != TargetValue && c.holdsFor(&KeyValue{})
	}
	return holds
}

func (c *Compare) holdsFor(kv *KeyValue) bool {
	order := 0
	switch c.Target {
	case TargetVersion:
		order = cmp.Compare(kv.Version, c.Number)
	case TargetCreate:
		order = cmp.Compare(uint64(kv.Create), c.Number)
	case TargetMod, TargetDeletion:
		order = cmp.Compare(uint64(kv.Mod), c.Number)
	case TargetLease:
		order = cmp.Compare(uint64(kv.Lease), c.Number)
	case TargetValue:
		order = strings.Compare(kv.Value, c.Value)
	}
	switch c.Relation {
	case Equal:
		return order == 0
	case NotEqual:
		return order != 0
	case Greater:
		return order > 0
	}
	return order < 0
}

// run executes the operations of a branch in order, and stops at the first failure.
func (w *execution) run(ops []Op) ([]Response, *Failure) {
	if len(ops) == 0 {
		return nil, nil
	}
	list := make([]Response, len(ops))
	for i := range ops {
		var fail *Failure
		if o := &ops[i]; o.Put != nil || o.Increment != nil || o.Append != nil {
			if fail = w.refuseGrowth(); fail != nil {
				return nil, fail
			}
		}
		if list[i], fail = w.do(&ops[i]); fail != nil {
			return nil, fail
		}
	}
	return list, nil
}

// do executes one operation. A nested transaction takes the branch that chooseBranches has recorded in w.path.
func (w *execution) do(o *Op) (Response, *Failure) {
	switch {
	case o.Put != nil:
		return w.doPut(o.Put)
	case o.Delete != nil:
		return w.doDelete(o.Delete)
	case o.Range != nil:
		r, fail := w.read(*o.Range, &w.budget)
		return Response{KVs: r.KVs, Count: r.Count, More: r.More}, fail
	case o.Increment != nil:
		return w.doIncrement(o.Increment)
	case o.Append != nil:
		return w.doAppend(o.Append)
	}
	taken := w.path[0]
	w.path = w.path[1:]
	responses, fail := w.run(o.Txn.branch(taken))
	return Response{Txn: &TxnResponse{taken, responses}}, fail
}

func (w *execution) doPut(p *Put) (Response, *Failure) {
	var old *change
	if p.KeepValue || p.KeepLease || p.Prev { // other puts save this search
		old = w.get(p.Key)
	}
	size, lease := len(p.Value), p.Lease
	if lease != 0 && w.lease(lease) == nil { // checked before the key, as in etcd
		return Response{}, noLease(lease)
	}
	if old == nil && (p.KeepValue || p.KeepLease) {
		return Response{}, failure(FailNoKey, "there is no key %q whose value or lease could be kept", p.Key)
	}
	if p.KeepValue {
		if size = int(old.valueSize); !w.mayLoad(old, &w.budget) {
			return Response{}, w.checkWork()
		}
	}
	if p.KeepLease {
		lease = old.lease
	}
	if size > MaxValue {
		return Response{}, tooLarge(size, MaxValue)
	}
	var res Response
	if p.Prev && old != nil {
		if fail := w.charge(old.resultBytes()); fail != nil {
			return Response{}, fail
		}
		res.KVs = []KeyValue{old.keyValue()}
	}
	if p.TTL != 0 {
		l, fail := w.grant(0, p.TTL, byPut)
		if fail != nil {
			return Response{}, fail
		}
		lease = l.id
	}
	if p.KeepValue {
		w.put(reuseValue(old), lease)
	} else {
		w.put(newChange(p.Key, p.Value, w.onDisk), lease)
	}
	return res, nil
}

func (w *execution) doDelete(d *Delete) (Response, *Failure) {
	var res Response
	var entries []keyEntry
	var fail *Failure
	for _, piece := range d.Span.pieces(w.flat, &spanPieces{}) {
		w.eachEntry(piece, func(p keyEntry) bool {
			w.visits--
			if fail = w.checkWork(); fail == nil && d.Prev {
				fail = w.charge(p.resultBytes())
				res.KVs = append(res.KVs, p.keyValue())
			}
			entries = w.appendEntry(entries, p, d.Span)
			return fail == nil
		})
		if fail != nil {
			return Response{}, fail
		}
	}
	w.removeAll(entries)
	res.Count = len(entries)
	return res, nil
}

func tooLarge(size, limit int) *Failure {
	return failure(FailTooLarge, "a value of %d bytes, at most %d are allowed", size, limit)
}
