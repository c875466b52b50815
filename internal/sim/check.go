package sim

import (
	"encoding/binary"
	"errors"
	"slices"
	"sort"

	"github.com/anishathalye/porcupine"

	"paxos/internal/kv"
	"paxos/internal/node"
	"paxos/paxos"
)

// observed wraps a learner's state machine, and passes what it applies to the checkers.
type observed struct {
	node.Machine
	w *World
	p *process
}

// store returns the machine of a world without a Program.
func (o *observed) store() *kv.Machine { return o.Machine.(storeMachine).Machine }

// Apply implements learner.Machine.
func (o *observed) Apply(e paxos.Entry) ([]paxos.Outcome, error) {
	outcomes, err := o.Machine.Apply(e)
	if missing, ok := errors.AsType[*kv.MissingError](err); ok {
		missing.Repair() // the learner tries the slot again
	}
	if err != nil {
		return outcomes, err
	}
	w := o.w
	w.counts.Applied++
	w.judge.Applied(o.p.host.id, o.p.number, e, outcomes)
	w.leases.confirms(w, o, &e, outcomes)
	w.leases.applied(w, o, &e, outcomes)
	for i := range e.Value.Commands {
		c := &e.Value.Commands[i]
		if calls := w.bundles[string(c.Body)]; calls == nil {
			w.took(o, e.Slot, w.calls[c.Key], outcomes[i])
		} else if outcomes[i].Verdict == paxos.Applied {
			for n, of := range w.unbundled(outcomes[i], len(calls)) {
				w.took(o, e.Slot, calls[n], of)
			}
		}
	}
	return outcomes, nil
}

// took records the outcome that a learner has computed for a call. c is nil if the command belongs to no call.
func (w *World) took(o *observed, slot paxos.Slot, c *call, outcome paxos.Outcome) {
	if c == nil || outcome.Verdict != paxos.Applied {
		return
	}
	c.applied = true
	if at := (place{outcome.Slot, outcome.Position}); c.place == (place{}) {
		c.place = at
	} else if c.place != at {
		w.object("once", o.p.host.id, slot, "%s took effect at %v, and is told to have done so at %v", c.idempotencyKey(), c.place, at)
	}
	w.checkRefused(c)
}

// unbundled returns the outcome of each call in a bundle.
func (w *World) unbundled(whole paxos.Outcome, calls int) (list []paxos.Outcome) {
	if err := kv.Unbundle(whole, func(o paxos.Outcome) { list = append(list, o) }); err != nil || len(list) != calls {
		w.object("result", "", whole.Slot, "the outcomes of a bundle of %d calls are %d: %v", calls, len(list), err)
		return nil
	}
	return list
}

// place is where in the log a command took effect.
type place struct {
	slot     paxos.Slot
	position uint32
}

// Restore implements learner.Machine.
func (o *observed) Restore(s paxos.State) error {
	if err := o.Machine.Restore(s); err != nil {
		return err
	}
	o.w.counts.Installed++
	o.w.judge.Installed(o.p.host.id, o.p.number, s.Applied())
	return nil
}

// acknowledged is a write that was reported to its user as applied.
type acknowledged struct {
	at   int64
	slot paxos.Slot // the highest so far
}

func (w *World) checkAcknowledged(c *call, o paxos.Outcome) {
	if !c.applied {
		w.object("acknowledged", "", o.Slot, "%s is told to be applied, and no learner applied it", c.idempotencyKey())
	}
	if w.now < w.scenario.UpgradeAt {
		w.counts.OldWrites++
	}
	slot := o.Slot
	if n := len(w.acked); n > 0 {
		slot = max(slot, w.acked[n-1].slot)
	}
	w.acked = append(w.acked, acknowledged{w.now, slot})
}

// checkRefused checks that a call that was reported as not applied has no effect.
func (w *World) checkRefused(c *call) {
	if (c.fate == refused || c.burnt) && c.applied {
		w.object("not-applied", "", 0, "%s is told not to be applied, and a learner applied it", c.idempotencyKey())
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

// leases models the leases, from the commands alone. No lease may end before its log time is due, unless it is revoked.
type leases struct {
	due   map[kv.LeaseID][]renewal
	lives map[kv.LeaseID]bool // as of last
	time  map[*process]paxos.LogTime
	last  paxos.Slot
	// latest is the log's time. confirmed has each session's sequence below which it needs no answers. Both are as of
	// the slot last.
	latest    paxos.LogTime
	confirmed map[paxos.SessionID]paxos.Sequence
}

// renewal is a lease's due time, from a slot on.
type renewal struct {
	from paxos.Slot
	ttl  paxos.LogTime
	due  paxos.LogTime
}

func newLeases() leases {
	return leases{due: map[kv.LeaseID][]renewal{}, lives: map[kv.LeaseID]bool{}, time: map[*process]paxos.LogTime{}, confirmed: map[paxos.SessionID]paxos.Sequence{}}
}

var expireHead = kv.Encode(kv.Expire{ID: 1})[:2]

// applied follows the log at whichever learner is first. Whenever a learner applies a lease's expiry, it checks that
// the lease was due.
func (l *leases) applied(w *World, o *observed, e *paxos.Entry, outcomes []paxos.Outcome) {
	now := o.Machine.Time()
	if before := l.time[o.p]; now < before {
		w.object("log-time", o.p.host.id, e.Slot, "the log's time goes from %d back to %d", before, now)
	}
	l.time[o.p] = now
	for i := range e.Value.Commands {
		body := e.Value.Commands[i].Body
		if len(body) >= 10 && string(body[:2]) == string(expireHead) {
			l.ended(w, o, kv.LeaseID(binary.BigEndian.Uint64(body[2:10])), e.Slot, now)
			continue
		}
		c := w.calls[e.Value.Commands[i].Key]
		if c == nil || e.Slot <= l.last || outcomes[i].Verdict != paxos.Applied || outcomes[i].Slot != e.Slot || (c.kind != grant && c.kind != keepAlive) {
			continue
		}
		result, err := kv.DecodeResult(outcomes[i].Result)
		if err == nil && c.kind == keepAlive && result.Failure != nil && l.lives[c.lease] {
			w.object("renewal", o.p.host.id, e.Slot, "lease %d is not renewed, and nothing has ended it: %s", c.lease, result.Failure.Detail)
		}
		if err != nil || result.Failure != nil || result.Lease == nil {
			continue
		}
		id, ttl := result.Lease.ID, result.Lease.TTL
		l.lives[id] = true
		l.due[id] = append(l.due[id], renewal{e.Slot, ttl, now + ttl})
	}
	if e.Slot > l.last {
		l.last, l.latest = e.Slot, max(l.latest, now)
	}
}

// confirms follows the sessions' confirmations. A command must not count as confirmed while its session still waits for
// the answer.
func (l *leases) confirms(w *World, o *observed, e *paxos.Entry, outcomes []paxos.Outcome) {
	if e.Slot <= l.last {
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

// ended checks a lease after a command that would end it.
func (l *leases) ended(w *World, o *observed, id kv.LeaseID, slot paxos.Slot, now paxos.LogTime) {
	if _, lives := o.store().Lease(id); lives {
		return
	}
	if slot > l.last {
		delete(l.lives, id)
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

// keepHistory keeps a call for porcupine, if it is about a register.
func (w *World) keepHistory(c *call) {
	if c.kind > read || w.scenario.Program != nil || c.maxAge > 0 || c.fate == refused || c.kind == read &&
		c.fate != done {
		return
	}
	if c.body == nil && c.kind != read {
		return
	}
	w.history = append(w.history, c)
}

// decidedWithin limits porcupine's search for each key. It counts steps, not time, so that a replay has the same result
// on any machine.
const decidedWithin = 1 << 20

// register models a key as a value, with "" for none. After too many steps it rejects every operation.
func register(taken *int) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return "" },
		Step: func(state, in, _ any) (bool, any) {
			if *taken++; *taken > decidedWithin {
				return false, state
			}
			value, c := state.(string), in.(*call)
			switch c.kind {
			case read:
				return value == c.value, state
			case swap:
				if c.fate == done && c.swaps != (value == c.old) {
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

// checkHistory lets porcupine judge what the users saw, key by key. An undecided history counts as a failure.
func (w *World) checkHistory() {
	for _, u := range w.users {
		if u.call != nil {
			w.keepHistory(u.call)
		}
	}
	var of [keys][]porcupine.Operation
	for _, c := range w.history {
		ended := c.ended
		if c.fate == pending {
			ended = 1 << 60
		}
		key := c.key[1] - '0'
		of[key] = append(of[key], porcupine.Operation{ClientId: c.user, Input: c, Call: c.begun, Return: ended})
	}
	w.counts.Judged += int64(len(w.history))
	for key, operations := range of {
		taken := 0
		if porcupine.CheckOperations(register(new(0)), withoutUnseenWrites(operations)) ||
			porcupine.CheckOperations(register(&taken), operations) {
			continue
		}
		if taken > decidedWithin {
			w.object("linearizable", "", 0, "it could not be decided in %d steps whether %d calls of k%d are linearizable", decidedWithin, len(operations), key)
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
		return c.fate == pending && !seen[c.value]
	})
}
