package sim

import (
	"encoding/binary"
	"errors"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"

	"paxos/internal/kv"
	"paxos/internal/node"
	"paxos/paxos"
)

// This file checks what learners apply and what users are told. A World is one simulated run. A call is one operation
// of a simulated user, and the history is the list of calls that the library porcupine checks for linearizability.
// World.object records a violation, which ends the run. Its first argument names the checker (see doc.go). The judge is
// package audit's checker of what nodes write, send and apply.

// observedMachine wraps a learner's state machine, and passes every applied entry to the checkers.
type observedMachine struct {
	node.Machine
	w *World
	p *process
}

// kvMachine returns the wrapped key-value store. It panics in a world with a Program.
func (o *observedMachine) kvMachine() *kv.Machine { return o.Machine.(storeMachine).Machine }

// Apply implements learner.Machine.
func (o *observedMachine) Apply(e paxos.Entry) ([]paxos.Outcome, error) {
	outcomes, err := o.Machine.Apply(e)
	if missing, ok := errors.AsType[*kv.MissingError](err); ok {
		missing.Repair() // the learner tries the slot again
	}
	if err != nil {
		return outcomes, err
	}
	w := o.w
	w.counts.SlotsApplied++
	w.judge.Applied(o.p.host.id, o.p.number, e, outcomes)
	w.leases.checkConfirmations(w, o, &e, outcomes)
	w.leases.checkEntry(w, o, &e, outcomes)
	if w.scenario.Quotas {
		for q := range o.kvMachine().Quotas() {
			w.checkQuota(o, q, e.Slot)
		}
	}
	for i := range e.Value.Commands {
		c := &e.Value.Commands[i]
		if calls := w.bundles[string(c.Body)]; calls == nil {
			w.recordOutcome(o, e.Slot, w.calls[c.Key], outcomes[i])
		} else if outcomes[i].Verdict == paxos.Applied {
			for n, outcome := range w.unbundle(outcomes[i], len(calls)) {
				w.recordOutcome(o, e.Slot, calls[n], outcome)
			}
		}
	}
	return outcomes, nil
}

// recordOutcome records the outcome that a learner has computed for a call, and checks that the call takes effect at
// only one position. c is nil if the command belongs to no call.
func (w *World) recordOutcome(o *observedMachine, slot paxos.Slot, c *call, outcome paxos.Outcome) {
	if c == nil || outcome.Verdict != paxos.Applied {
		return
	}
	c.applied = true
	if at := (logPosition{outcome.Slot, outcome.Position}); c.position == (logPosition{}) {
		c.position = at
	} else if c.position != at {
		w.object("once", o.p.host.id, slot, "%s took effect at %v, but its outcome says %v",
			c.idempotencyKey(), c.position, at)
	}
	w.checkNotApplied(c)
}

// unbundle returns the outcome of each call in a bundle.
func (w *World) unbundle(bundle paxos.Outcome, calls int) (list []paxos.Outcome) {
	if err := kv.Unbundle(bundle, func(o paxos.Outcome) { list = append(list, o) }); err != nil || len(list) != calls {
		w.object("result", "", bundle.Slot, "a bundle of %d calls has %d outcomes: %v", calls, len(list), err)
		return nil
	}
	return list
}

// logPosition is where in the log a command took effect.
type logPosition struct {
	slot     paxos.Slot
	position uint32
}

// Restore implements learner.Machine.
func (o *observedMachine) Restore(s paxos.State) error {
	if err := o.Machine.Restore(s); err != nil {
		return err
	}
	o.w.counts.SnapshotsInstalled++
	o.w.judge.Installed(o.p.host.id, o.p.number, s.Applied())
	return nil
}

// ackedWrite is a write that was reported to its user as applied.
type ackedWrite struct {
	at   int64
	slot paxos.Slot // the highest slot of all writes acknowledged so far
}

// checkAcknowledged checks that a learner has applied a call that was reported as applied, and records the write.
func (w *World) checkAcknowledged(c *call, o paxos.Outcome) {
	if !c.applied {
		w.object("acknowledged", "", o.Slot, "%s was reported as applied, but no learner applied it",
			c.idempotencyKey())
	}
	if w.now < w.scenario.UpgradeAt {
		w.counts.WritesBeforeUpgrade++
	}
	slot := o.Slot
	if n := len(w.acked); n > 0 {
		slot = max(slot, w.acked[n-1].slot)
	}
	w.acked = append(w.acked, ackedWrite{w.now, slot})
}

// checkNotApplied checks that a call that was reported as not applied has no effect.
func (w *World) checkNotApplied(c *call) {
	if (c.status == notApplied || c.keyCancelled) && c.applied {
		w.object("not-applied", "", 0, "%s was reported as not applied, but a learner applied it", c.idempotencyKey())
	}
}

// checkFresh checks that a read's state has every write that was acknowledged before the read began.
func (w *World) checkFresh(c *call, p *process) {
	n := sort.Search(len(w.acked), func(i int) bool { return w.acked[i].at >= c.begun })
	if n > 0 && p.machine.Applied() <= w.acked[n-1].slot {
		w.object("stale-read", p.host.id, w.acked[n-1].slot, "a linearizable read sees the state below slot %d, and slot %d was acknowledged before it was asked for",
			p.machine.Applied(), w.acked[n-1].slot)
	}
}

// checkAge checks the state that answers a bounded read. The state must contain every write that was acknowledged
// longer ago than the read allows. It must also contain every write that was acknowledged before since, the time from
// which the learner computes the age. Both times are on the learner's clock.
func (w *World) checkAge(c *call, p *process, since int64) {
	since = max(since, c.askedAt-c.maxAge)
	n := sort.Search(len(w.acked), func(i int) bool { return p.clockAt(w.acked[i].at) >= since })
	if n > 0 && p.machine.Applied() <= w.acked[n-1].slot {
		w.object("age", p.host.id, w.acked[n-1].slot, "a bounded read sees the state below slot %d, and slot %d was acknowledged %v before the age that it promises",
			p.machine.Applied(), w.acked[n-1].slot, time.Duration(since-p.clockAt(w.acked[n-1].at)))
	}
}

// checkQuota checks that a quota has counted the changes that a learner's state holds.
func (w *World) checkQuota(o *observedMachine, q kv.QuotaUsage, slot paxos.Slot) {
	m, bytes := o.kvMachine(), 0
	for c := range m.Changes() {
		if strings.HasPrefix(c.Head().Key, q.Prefix) {
			bytes += c.Len() + kv.KeyOverhead
		}
	}
	found, _ := m.Range(kv.Range{Span: kv.Prefix(q.Prefix), CountOnly: true})
	if u := q.Usage; u.Keys != found.Count || u.Bytes+u.History != bytes {
		w.object("quota", o.p.host.id, slot, "the quota of %q counts %+v, and the state has %d keys and %d bytes",
			q.Prefix, u, found.Count, bytes)
	}
}

// leaseModel tracks leases, log time and session confirmations from the commands alone. No lease may end before its due
// time, unless it is revoked.
type leaseModel struct {
	due           map[kv.LeaseID][]renewal
	alive         map[kv.LeaseID]bool // as of lastSlot
	timeByLearner map[*process]paxos.LogTime
	lastSlot      paxos.Slot
	// latestTime is the log time. confirmed has, for each session, the sequence number below which the session needs no
	// more answers. Both are as of lastSlot.
	latestTime paxos.LogTime
	confirmed  map[paxos.SessionID]paxos.Sequence
}

// renewal records a lease's due time, which is valid from a slot on.
type renewal struct {
	from paxos.Slot
	ttl  paxos.LogTime
	due  paxos.LogTime
}

func newLeaseModel() leaseModel {
	return leaseModel{due: map[kv.LeaseID][]renewal{}, alive: map[kv.LeaseID]bool{},
		timeByLearner: map[*process]paxos.LogTime{}, confirmed: map[paxos.SessionID]paxos.Sequence{}}
}

// expirePrefix is the first two bytes of an encoded kv.Expire. The lease's id follows them.
var expirePrefix = kv.Encode(kv.Expire{ID: 1})[:2]

// checkEntry updates the model when the first learner applies an entry. For every learner, it checks that log time does
// not go back, and that an expired lease was due.
func (l *leaseModel) checkEntry(w *World, o *observedMachine, e *paxos.Entry, outcomes []paxos.Outcome) {
	now := o.Machine.Time()
	if before := l.timeByLearner[o.p]; now < before {
		w.object("log-time", o.p.host.id, e.Slot, "the log's time goes from %d back to %d", before, now)
	}
	l.timeByLearner[o.p] = now
	for i := range e.Value.Commands {
		body := e.Value.Commands[i].Body
		if len(body) >= 10 && string(body[:2]) == string(expirePrefix) {
			l.checkExpiry(w, o, kv.LeaseID(binary.BigEndian.Uint64(body[2:10])), e.Slot, now)
			continue
		}
		c := w.calls[e.Value.Commands[i].Key]
		if c == nil || e.Slot <= l.lastSlot || outcomes[i].Verdict != paxos.Applied || outcomes[i].Slot != e.Slot ||
			(c.kind != grant && c.kind != keepAlive) {
			continue
		}
		result, err := kv.DecodeResult(outcomes[i].Result)
		if err == nil && c.kind == keepAlive && result.Failure != nil && l.alive[c.lease] {
			w.object("renewal", o.p.host.id, e.Slot, "lease %d is not renewed, and nothing has ended it: %s", c.lease, result.Failure.Detail)
		}
		if err != nil || result.Failure != nil || result.Lease == nil {
			continue
		}
		id, ttl := result.Lease.ID, result.Lease.TTL
		l.alive[id] = true
		l.due[id] = append(l.due[id], renewal{e.Slot, ttl, now + ttl})
	}
	if e.Slot > l.lastSlot {
		l.lastSlot, l.latestTime = e.Slot, max(l.latestTime, now)
	}
}

// checkConfirmations tracks the sessions' confirmations. A command must not count as confirmed while its session still
// waits for the answer.
func (l *leaseModel) checkConfirmations(w *World, o *observedMachine, e *paxos.Entry, outcomes []paxos.Outcome) {
	if e.Slot <= l.lastSlot {
		return
	}
	for i := range e.Value.Commands {
		c := &e.Value.Commands[i]
		if outcomes[i].Verdict == paxos.Confirmed && c.Sequence >= l.confirmed[c.Session] {
			w.object("session", o.p.host.id, e.Slot, "command %d of a session that confirmed what is below %d is taken for confirmed", c.Sequence, l.confirmed[c.Session])
		}
		l.confirmed[c.Session] = max(l.confirmed[c.Session], c.Confirmed)
	}
}

// checkExpiry checks that a lease was due, if an Expire command has removed it.
func (l *leaseModel) checkExpiry(w *World, o *observedMachine, id kv.LeaseID, slot paxos.Slot, now paxos.LogTime) {
	if _, exists := o.kvMachine().Lease(id); exists {
		return
	}
	if slot > l.lastSlot {
		delete(l.alive, id)
	}
	var due paxos.LogTime
	for _, r := range l.due[id] {
		if r.from <= slot {
			due = r.due
		}
	}
	if now < due {
		w.object("lease", o.p.host.id, slot, "lease %d is ended at log time %d, and lives until %d", id, now, due)
	}
}

// addToHistory records a call for porcupine, if the call writes a key or is a linearizable read of a key. The kinds up
// to read are put, swap, remove and read. It omits the writes that were certainly not applied, and the reads that got
// no answer.
func (w *World) addToHistory(c *call) {
	if c.kind > read || w.scenario.Program != nil || c.maxAge > 0 || c.status == notApplied || c.kind == read &&
		c.status != done {
		return
	}
	if c.body == nil && c.kind != read {
		return
	}
	w.history = append(w.history, c)
}

// maxSearchSteps limits porcupine's search for each key. It counts steps, not time, so that a replay has the same
// result on any machine.
const maxSearchSteps = 1 << 20

// registerModel models a key as a value, with "" for none. After maxSearchSteps it rejects every operation.
func registerModel(steps *int) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return "" },
		Step: func(state, in, _ any) (bool, any) {
			if *steps++; *steps > maxSearchSteps {
				return false, state
			}
			value, c := state.(string), in.(*call)
			switch c.kind {
			case read:
				return value == c.value, state
			case swap:
				if c.status == done && c.swapped != (value == c.old) {
					return false, state
				}
				if value == c.old {
					return true, c.value
				}
				return true, state
			}
			return true, c.value
		},
	}
}

// checkHistory uses porcupine to check, key by key, that the users' calls are linearizable. An undecided history counts
// as a failure.
func (w *World) checkHistory() {
	for _, u := range w.users {
		if u.call != nil {
			w.addToHistory(u.call)
		}
	}
	var byKey [keyCount][]porcupine.Operation
	for _, c := range w.history {
		ended := c.ended
		if c.status == pending {
			ended = 1 << 60
		}
		key := c.key[1] - '0'
		byKey[key] = append(byKey[key], porcupine.Operation{ClientId: c.user, Input: c, Call: c.begun, Return: ended})
	}
	w.counts.CallsChecked += int64(len(w.history))
	for key, operations := range byKey {
		steps := 0
		if porcupine.CheckOperations(registerModel(new(0)), withoutUnseenWrites(operations)) ||
			porcupine.CheckOperations(registerModel(&steps), operations) {
			continue
		}
		if steps > maxSearchSteps {
			w.object("linearizable", "", 0,
				"it could not be decided in %d steps whether %d calls of k%d are linearizable", maxSearchSteps,
				len(operations), key)
		} else {
			w.object("linearizable", "", 0, "no order of %d calls of k%d explains what the users saw", len(operations), key)
		}
		return
	}
}

// withoutUnseenWrites leaves out the pending writes whose values nobody has read. Each of them doubles the search. If
// the rest is linearizable, so is the whole, because these writes may come last.
func withoutUnseenWrites(operations []porcupine.Operation) []porcupine.Operation {
	seen := map[string]bool{"": true}
	for _, o := range operations {
		if c := o.Input.(*call); c.kind == read {
			seen[c.value] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(operations), func(o porcupine.Operation) bool {
		c := o.Input.(*call)
		return c.status == pending && !seen[c.value]
	})
}
