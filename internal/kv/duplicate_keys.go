package kv

// writeSet holds the keys that a branch of a transaction would put or delete.
type writeSet struct {
	puts []string
	put  map[string]bool // the keys of puts, as a set
	dels []Span
	flat bool // the transaction comes from the etcd or Consul front end, and so skips the store's own keys
}

// deletes reports whether deleting s would delete key.
func (c *writeSet) deletes(s Span, key string) bool { return s.has(key) && (!c.flat || s.Shows(key)) }

// checkDuplicateKeys refuses a transaction if one of its branches puts a key twice, or both puts a key and deletes a
// span that contains it, in either order. Deleting a key twice is allowed. (etcd lets a nested transaction delete a key
// that its sibling puts, but then the key has two changes in one revision.)
func checkDuplicateKeys(t *Txn, flat bool) *Failure {
	if len(t.Then) <= 1 && len(t.Else) <= 1 && !startsWithTxn(t.Then) && !startsWithTxn(t.Else) {
		return nil
	}
	for _, ops := range [][]Op{t.Then, t.Else} {
		if _, fail := writeSetOf(ops, flat); fail != nil {
			return fail
		}
	}
	return nil
}

func startsWithTxn(ops []Op) bool { return len(ops) > 0 && ops[0].Txn != nil }

func writeSetOf(ops []Op, flat bool) (writeSet, *Failure) {
	all := writeSet{put: map[string]bool{}, flat: flat}
	for i := range ops {
		var opWrites writeSet
		switch o := &ops[i]; {
		case o.Put != nil:
			opWrites.puts = []string{o.Put.Key}
		case o.Increment != nil:
			opWrites.puts = []string{o.Increment.Key}
		case o.Append != nil:
			opWrites.puts = []string{o.Append.Key}
		case o.Delete != nil:
			opWrites.dels = []Span{o.Delete.Span}
		case o.Txn != nil:
			var fail *Failure
			if opWrites, fail = nestedWriteSet(o.Txn, flat); fail != nil {
				return writeSet{}, fail
			}
		}
		if fail := all.add(opWrites); fail != nil {
			return writeSet{}, fail
		}
	}
	return all, nil
}

// nestedWriteSet returns the union of both branches. They cannot conflict with each other, because only one is taken.
func nestedWriteSet(t *Txn, flat bool) (writeSet, *Failure) {
	then, fail := writeSetOf(t.Then, flat)
	if fail != nil {
		return writeSet{}, fail
	}
	other, fail := writeSetOf(t.Else, flat)
	if fail != nil {
		return writeSet{}, fail
	}
	for _, key := range other.puts {
		if !then.put[key] {
			then.puts = append(then.puts, key)
		}
	}
	then.dels = append(then.dels, other.dels...)
	return then, nil
}

// add merges the writes of one operation into the set. It fails if they conflict with the earlier writes.
func (all *writeSet) add(opWrites writeSet) *Failure {
	for _, key := range opWrites.puts {
		if all.put[key] {
			return putTwice(key)
		}
		for _, d := range all.dels {
			if all.deletes(d, key) {
				return putAndDeleted(key)
			}
		}
	}
	for _, d := range opWrites.dels {
		for _, key := range all.puts {
			if all.deletes(d, key) {
				return putAndDeleted(key)
			}
		}
	}
	for _, key := range opWrites.puts {
		all.put[key] = true
	}
	all.puts = append(all.puts, opWrites.puts...)
	all.dels = append(all.dels, opWrites.dels...)
	return nil
}

func putTwice(key string) *Failure {
	return failure(FailDuplicateKey, "one transaction would put %q twice", key)
}

func putAndDeleted(key string) *Failure {
	return failure(FailDuplicateKey, "one transaction would put and delete %q", key)
}
