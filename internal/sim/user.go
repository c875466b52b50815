package sim

import (
	"fmt"
	"strings"

	"paxos/internal/kv"
	"paxos/paxos"
)

// user is a simulated caller, with one call at a time. It resends an unanswered write under the same idempotency key.
// It checks the answers, and records violations with World.object. To burn a key is to cancel it before it is used.
type user struct {
	w           *World
	number      int // the index in World.users; -1 for a local caller that is not a user
	call        *call
	callCount   int
	seen        map[string]string // by key, the value it read last
	lease       kv.LeaseID
	lastPut     *call         // the last put that is known to be applied
	answer      paxos.Message // the answer in flight, which answerer sent
	answerer    *process
	idle        bool     // makes no more calls
	onlyMachine *machine // if set, it calls no other machine
	reader      bool     // it only reads
}

// id returns the user's name in the trace.
func (u *user) id() paxos.NodeID { return paxos.NodeID(fmt.Sprint("user", u.number)) }

// keyCount is the number of keys that users use.
const keyCount = 3

// tryTimeout is how long a user waits for one try.
const tryTimeout = 4 * second

// act begins a call if the user has none, or handles the timeout of the current try.
func (u *user) act() {
	w := u.w
	c := u.call
	switch {
	case c == nil && u.idle:
	case c == nil:
		u.beginCall()
	case w.now < c.deadline:
		w.events.schedule(c.deadline, userActs, int32(u.number))
	case c.kind == read || c.tries >= 4:
		u.finish() // the outcome stays unknown
	default:
		u.try()
	}
}

// beginCall draws the next call.
func (u *user) beginCall() {
	w := u.w
	u.callCount++
	c := &call{user: u.number, number: u.callCount, begun: w.now, key: fmt.Sprint("k", w.rng.IntN(keyCount)),
		value: fmt.Sprintf("%d.%d", u.number, u.callCount) + strings.Repeat("-", w.scenario.Bulk)}
	u.call = c
	switch roll := w.rng.IntN(100); {
	case w.scenario.Program != nil:
		u.makeProgramCall(c, roll)
	case roll < 30 || u.reader:
		c.kind, c.maxAge = read, w.scenario.maxAge(c.number)
	case roll < 60:
		c.kind = put
		c.body = kv.Encode(kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: c.key, Value: c.value}}}})
	case roll < 78:
		u.makeSwap(c)
	case roll < 83:
		c.kind, c.value = remove, ""
		c.body = kv.Encode(kv.Txn{Then: []kv.Op{{Delete: &kv.Delete{Span: kv.Span{Key: c.key}}},
			{Put: &kv.Put{Key: "removed/" + fmt.Sprint(u.number), Value: fmt.Sprint(u.callCount)}}}})
	case roll < 90 && w.scenario.Quotas && w.now >= w.scenario.UpgradeAt:
		u.makeQuotaCall(c)
	case roll < 90:
		c.kind = appendTo
		c.body = kv.Append(c.value)
	case roll < 92:
		c.kind = cancelThenAppend // the user first burns its key, as another caller might
		c.body = kv.Append(c.value)
	default:
		u.makeLeaseCall(c)
	}
	w.calls[c.idempotencyKey()] = c
	u.try()
}

// makeSwap makes c a swap. On machines every second swap is a conditional put, as Kubernetes writes it.
func (u *user) makeSwap(c *call) {
	c.kind, c.old = swap, u.seen[c.key]
	txn := kv.Txn{If: []kv.Compare{hasValue(c.key, c.old)}, Then: []kv.Op{{Put: &kv.Put{Key: c.key, Value: c.value}}}}
	c.body = kv.Encode(txn)
	if u.w.scenario.Machines && u.lastPut != nil && c.number%2 == 0 {
		txn.Else = []kv.Op{{Range: &kv.Range{Span: kv.Span{Key: c.key}}}}
		c.conditional, c.body = true, kv.Encode(kv.Flat{Txn: txn})
	}
}

// hasValue returns the condition that key has value. With "", the key must not exist.
func hasValue(key, value string) kv.Compare {
	if value == "" {
		return kv.Compare{Span: kv.Span{Key: key}, Target: kv.TargetVersion}
	}
	return kv.Compare{Span: kv.Span{Key: key}, Target: kv.TargetValue, Value: value}
}

// makeLeaseCall makes c grant a lease, or keep the user's last lease alive.
func (u *user) makeLeaseCall(c *call) {
	if u.lease != 0 && u.w.rng.IntN(3) > 0 {
		c.kind, c.lease = keepAlive, u.lease
		c.body = kv.Encode(kv.KeepAlive{ID: u.lease})
		return
	}
	c.kind = grant
	u.lease = kv.LeaseID(1<<32 | u.number<<20 | c.number)
	c.body = kv.Encode(kv.Grant{ID: u.lease, TTL: paxos.LogTime(1000 + u.w.rng.IntN(4000))})
}

// try sends the call to a random running node. While only the core is repaired (see World.heal), it picks a core node.
func (u *user) try() {
	w, c := u.w, u.call
	if c.conditional && c.server != nil {
		u.finish()
		return
	}
	c.tries++
	c.deadline = w.now + tryTimeout
	w.events.schedule(c.deadline, userActs, int32(u.number))
	role := paxos.ClientRole
	if c.kind == read {
		role = paxos.LearnerRole
	}
	var servers []*process
	for _, h := range w.hosts {
		if h.role == role && (!w.coreHealed || w.allHealed || h.core && w.isServing(h)) &&
			(u.onlyMachine == nil || u.onlyMachine == h.machine) {
			servers = append(servers, h.processes...)
		}
	}
	if len(servers) == 0 {
		return
	}
	p := servers[w.rng.IntN(len(servers))]
	c.server = p
	from := paxos.NodeID(fmt.Sprintf("%s%d-%d-%d", paxos.LocalPrefix, u.number, c.number, c.tries))
	// With a short timeout, the user soon hears that nothing was applied. Copies that are still in flight must not be
	// applied after that.
	ticks := 2 + w.rng.IntN(int(tryTimeout/tick)-5)
	var m paxos.Message = paxos.Submit{Key: c.idempotencyKey(), Body: c.body, Ticks: ticks}
	switch {
	case c.kind == read:
		c.askedAt = p.clockAt(w.now)
		// The request stands for 8 reads: so many that a learner may ask a quorum by itself.
		m = paxos.AskRead{At: c.askedAt, MaxAge: c.maxAge, Ticks: ticks, Reads: 8}
	case c.kind == quotaCommand:
		m = paxos.Submit{Body: c.body, Ticks: ticks}
	case c.kind == cancelThenAppend && c.tries == 1:
		m = paxos.Submit{Body: kv.BurnKey(c.idempotencyKey()), Ticks: ticks}
	}
	// Sometimes bundle the call with an already applied put, which must change nothing.
	if c.bundled = c.conditional || c.kind == put && u.lastPut != nil && (c.number+c.tries)%2 == 0; c.bundled {
		body := kv.Encode(kv.Bundle{u.lastPut.part(), c.part()})
		w.bundles[string(body)] = []*call{u.lastPut, c}
		m = paxos.Submit{Body: body, Ticks: ticks}
	}
	w.counts.Calls++
	w.tracef(u.id(), "%s, try %d → %s: %s", c, c.tries, p.host.id, describeMessage(m))
	w.enqueue(p, paxos.Envelope{From: from, To: p.host.id, Message: m})
}

// receiveAnswer schedules the arrival of a process's answer to the user.
func (u *user) receiveAnswer(p *process, departure int64, e paxos.Envelope) {
	if u.number < 0 {
		return
	}
	var want paxos.NodeID
	if c := u.call; c != nil {
		want = paxos.NodeID(fmt.Sprintf("%s%d-%d-%d", paxos.LocalPrefix, u.number, c.number, c.tries))
	}
	if e.To != want || u.answer != nil || u.call.server != p {
		return // the answer is for an abandoned try
	}
	u.answer, u.answerer = e.Message, p
	u.w.events.schedule(departure+100, answerArrives, int32(u.number))
}

// handleAnswer handles the answer that arrives, unless the answering process has ended.
func (u *user) handleAnswer() {
	w, m, c := u.w, u.answer, u.call
	u.answer = nil
	if m == nil || c == nil || u.answerer.ended {
		return
	}
	w.tracef(u.id(), "%s, try %d ← %s: %s", c, c.tries, u.answerer.host.id, describeMessage(m))
	switch m := m.(type) {
	case paxos.ReadIs:
		if !m.Ready {
			u.finish()
			return
		}
		u.handleRead(m)
	case paxos.Settled:
		u.handleSettled(m)
	}
}

// handleRead checks that the answering learner's state is fresh enough, and reads the key from it.
func (u *user) handleRead(m paxos.ReadIs) {
	w, c := u.w, u.call
	if c.maxAge == 0 {
		w.checkFresh(c, u.answerer)
	} else {
		w.checkAge(c, u.answerer, m.Since)
		w.counts.BoundedReads++
	}
	get := func() error {
		return kv.Repairing(func() {
			found, _ := u.answerer.machine.kvMachine().Get(c.key)
			c.value = found.Value
		})
	}
	if w.scenario.Program == nil && !w.runOrFail(u.answerer, get) {
		return
	}
	if u.seen == nil {
		u.seen = map[string]string{}
	}
	u.seen[c.key] = c.value
	c.status = done
	w.counts.Reads++
	u.finish()
}

// finish ends the call, notes a success for the check of liveness (World.served), and schedules the next call.
func (u *user) finish() {
	w, c := u.w, u.call
	u.call, u.answer = nil, nil
	if c.status != pending {
		c.ended = w.now
	}
	if c.status == done && w.coreHealed && c.begun >= w.healedAt {
		if c.kind == read {
			w.served[1] = w.served[1] || c.maxAge == 0 // only a linearizable read counts
		} else {
			w.served[0] = true
		}
	}
	w.addToHistory(c)
	w.events.schedule(w.now+1+w.rng.Int64N(w.scenario.Think), userActs, int32(u.number))
}

// handleSettled handles a client service's answer.
func (u *user) handleSettled(m paxos.Settled) {
	w, c := u.w, u.call
	if c.kind == cancelThenAppend && c.tries == 1 {
		u.handleCancellation(m)
		return
	}
	if c.bundled && m.Fate == paxos.FateKnown && m.Outcome.Verdict == paxos.Applied {
		list := w.unbundle(m.Outcome, 2)
		if list == nil {
			u.finish()
			return
		}
		m.Outcome = list[1]
	}
	switch {
	case c.kind == quotaCommand:
	case m.Fate == paxos.FateNotApplied && c.tries > 1:
		// This try was not applied; an earlier one may have been.
		c.deadline = w.now + second/2
		w.events.schedule(c.deadline, userActs, int32(u.number))
		return
	case m.Fate == paxos.FateNotApplied:
		c.status = notApplied
		w.checkNotApplied(c)
	case m.Fate == paxos.FateUnknown:
		u.try()
		return
	case m.Outcome.Verdict == paxos.Applied:
		c.status = done
		w.counts.Writes++
		if c.conditional {
			w.counts.ConditionalPuts++
		}
		result, err := kv.DecodeResult(m.Outcome.Result)
		if err != nil && c.kind != programCommand {
			w.object("result", u.answerer.host.id, m.Outcome.Slot, "the result of %s cannot be read: %v",
				c.idempotencyKey(), err)
		}
		if c.swapped = result.Succeeded; c.kind == put {
			u.lastPut = c
		}
		w.checkAcknowledged(c, m.Outcome)
	case m.Outcome.Verdict == paxos.Burnt && c.kind == cancelThenAppend:
		c.status = notApplied
		w.checkNotApplied(c)
	case m.Outcome.Verdict == paxos.KeyReused, m.Outcome.Verdict == paxos.Burnt:
		w.object("idempotency", u.answerer.host.id, m.Outcome.Slot, "the key %s is unique, but got the verdict %v",
			c.idempotencyKey(), m.Outcome.Verdict)
	default:
		// The session ended, or the command came late. Ask for its outcome again, under the idempotency key.
		u.try()
		return
	}
	u.finish()
}

// handleCancellation continues after the key was burnt: the command is then sent with that key, and must not take
// effect.
func (u *user) handleCancellation(m paxos.Settled) {
	w, c := u.w, u.call
	if m.Fate != paxos.FateKnown || m.Outcome.Verdict != paxos.Burnt {
		c.body = nil
		u.finish()
		return
	}
	c.keyCancelled = true
	w.checkNotApplied(c)
	u.try()
}
