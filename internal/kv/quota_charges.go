package kv

import (
	"math/bits"
	"slices"
)

// A command is charged to the quotas when it has run, so that only its net effect counts. If a quota refuses the
// charge, the command is reverted.
//
// A quota also bounds how fast its prefix adds history, because compaction is the same for all keys: a prefix that
// overwrote without a bound would push the revisions of the others out. A prefix has an allowance for each minute, and
// may be one minute ahead of it. Beyond that its puts are refused with FailSlowed, and client services repeat them.

const (
	// overwritePercent is how much of a quota a command may use if it adds no key. Kubernetes updates an object before
	// it deletes it.
	overwritePercent = 105
	// minAllowance is the allowance of a small quota, in bytes of history, if the store has room for it.
	minAllowance = 16 << 20
	// In one minute, the prefixes can add twice their allowances. These total 1/allowanceDivisor of the room for
	// history, which leaves a third of it to the keys without a quota.
	allowanceDivisor = 3
	// maxMinutesAhead bounds how far one large command takes its prefix ahead of the allowance.
	maxMinutesAhead = 60
	microsPerMinute = 60_000_000
)

// quotaCharge is what the running command has changed under one quota.
type quotaCharge struct {
	index int // of the quota
	Usage
	putsKey, putsAnnotation bool
}

// isDeletion reports whether the command only deletes keys. It may update annotations as it does so.
func (c *quotaCharge) isDeletion() bool { return !c.putsKey && (!c.putsAnnotation || c.Keys < 0) }

// endCommand charges the running command to the quotas, and makes its changes the next revision. It returns res with
// that revision, or the refusal of a quota. Nothing refuses the end of a lease, for which mayRefuse is false.
func (m *Machine) endCommand(res Result, mayRefuse bool) Result {
	if m.HasQuotas() && m.sub > 0 {
		m.collectCharges()
		if refusal := m.checkCharges(); refusal == nil || !mayRefuse {
			m.applyCharges()
		} else {
			if m.undo(); res.Lease != nil {
				m.dropUnusedQueueLease(res.Lease.ID)
			}
			res = *refusal
		}
	}
	m.endRevision()
	res.Revision = m.revision
	return res
}

// collectCharges sums the changes of the running command into m.charges.
func (m *Machine) collectCharges() {
	m.charges = m.charges[:0]
	at := 0
	for place := m.changes.end - m.sub; place != m.changes.end; place++ {
		s := m.changes.at(place)
		i, found := m.quotaOf(s.key())
		if !found {
			continue
		}
		if at == len(m.charges) || m.charges[at].index != i {
			if at = slices.IndexFunc(m.charges, func(c quotaCharge) bool { return c.index == i }); at < 0 {
				at, m.charges = len(m.charges), append(m.charges, quotaCharge{index: i})
			}
		}
		m.charges[at].addStep(s)
	}
}

func (c *quotaCharge) addStep(s *step) {
	keys := countedKeys(s.change)
	if c.History += s.historyBytes(); s.old != nil {
		c.Keys, c.Bytes = c.Keys-keys, c.Bytes-countedBytes(s.old)
	}
	if !s.deleted() {
		c.Keys, c.Bytes = c.Keys+keys, c.Bytes+countedBytes(s.change)
		c.putsKey, c.putsAnnotation = c.putsKey || keys > 0, c.putsAnnotation || keys == 0
	}
}

// historyBytes returns how much of Usage.History a step holds until it is swept.
func (s *step) historyBytes() (n int) {
	if s.old != nil {
		n = countedBytes(s.old)
	}
	if s.deleted() {
		n += countedBytes(s.change)
	}
	return n
}

// checkCharges returns the result of a command that a quota refuses, or nil.
func (m *Machine) checkCharges() *Result {
	for _, c := range m.charges {
		if fail := m.quotas[c.index].CheckGrowth(m.accounts[c.index].Usage, c.Usage); fail != nil {
			return &Result{Failure: fail}
		}
	}
	limit := m.timeInMicros() + microsPerMinute
	for _, c := range m.charges {
		scheduledAt, q := m.accounts[c.index].scheduledAt, &m.quotas[c.index]
		if scheduledAt > limit && !c.isDeletion() {
			return &Result{
				Failure: failure(FailSlowed, "writes below %.100q are slowed: its quota %s allows %d bytes of history "+
					"a minute", q.Prefix, q.Label, m.allowance(q)),
				Responses: []Response{{KVs: []KeyValue{{Key: q.Prefix}}, Count: int((scheduledAt-limit)/1000) + 1}},
			}
		}
	}
	return nil
}

// Pause returns the prefix whose quota has refused a command with FailSlowed, and in how many milliseconds it accepts
// the next one. ok is false for any other result.
func (r *Result) Pause() (prefix string, ms int, ok bool) {
	if r.Failure == nil || r.Failure.Code != FailSlowed || len(r.Responses) != 1 || len(r.Responses[0].KVs) != 1 {
		return "", 0, false
	}
	return r.Responses[0].KVs[0].Key, r.Responses[0].Count, true
}

// CheckGrowth returns a failure if a write that adds to what is used makes the prefix grow beyond the quota.
func (q *Quota) CheckGrowth(used, added Usage) *Failure {
	limit := q.Bytes
	if added.Keys <= 0 {
		limit = q.Bytes * overwritePercent / 100
	}
	switch {
	case added.Keys > 0 && q.Keys > 0 && used.Keys+added.Keys > q.Keys:
		return failure(FailQuota, "the quota %s allows %d keys below %.100q: there are %d, and the write adds %d",
			q.Label, q.Keys, q.Prefix, used.Keys, added.Keys)
	case added.Bytes > 0 && used.Bytes+added.Bytes > limit:
		return failure(FailQuota, "the quota %s allows %d bytes below %.100q: %d are used, and the write adds %d",
			q.Label, q.Bytes, q.Prefix, used.Bytes, added.Bytes)
	}
	return nil
}

func (m *Machine) applyCharges() {
	now := m.timeInMicros()
	for _, c := range m.charges {
		a := m.account(c.index)
		if a.add(c.Usage); c.History == 0 {
			continue
		}
		// History may be compacted after a minute, so even the largest deletion slows its prefix no longer than that.
		allowance, minutes := m.allowance(&m.quotas[c.index]), maxMinutesAhead
		if c.isDeletion() {
			minutes = 2
		}
		cost := uint64(scale(min(c.History, minutes*allowance), microsPerMinute, allowance))
		a.scheduledAt = max(a.scheduledAt, min(max(a.scheduledAt, now)+cost, now+uint64(minutes)*microsPerMinute))
	}
}

func (v *View) timeInMicros() uint64 { return 1000 * uint64(v.Time()) }

// allowance returns the bytes of history that a prefix may add in a minute. That is as much as its quota, if the store
// has room. Otherwise the quotas divide the room in proportion to their bytes.
func (v *View) allowance(q *Quota) int {
	memory, disk := v.MemoryRoom(), v.DiskRoom()
	room := min(HistoryWithin(memory.Limit, memory.Used-memory.History),
		HistoryWithin(disk.Limit, disk.Used-disk.History))
	return max(min(max(q.Bytes, minAllowance), scale(room/allowanceDivisor, q.Bytes, v.totalQuota)), 1)
}

// scale returns n × numerator / denominator. Only the result must fit into an int.
func scale(n, numerator, denominator int) int {
	high, low := bits.Mul64(uint64(n), uint64(numerator))
	quotient, _ := bits.Div64(high, low, uint64(denominator))
	return int(quotient)
}

// unchargeHistory takes a step that is being swept out of the usage of its quota.
func (t *quotaTable) unchargeHistory(s *step) {
	if bytes := s.historyBytes(); bytes > 0 {
		if i, found := t.quotaOf(s.key()); found {
			t.account(i).History -= bytes
		}
	}
}
