package kv_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"paxos/internal/kv"
	"paxos/paxos"
)

// admission is a command and the time at which it was admitted.
type admission struct {
	command      paxos.Command
	time         paxos.LogTime
	sessionOpens int // how often its session was opened before
}

// onceModel is a reference for "each command takes effect once" that forgets nothing. It shows whether the machine's
// tables of sessions and idempotency keys have forgotten too much.
type onceModel struct {
	t           *rapid.T
	random      paxos.Dice
	shortPauses bool
	m           *kv.Machine
	log         []paxos.Entry
	results     [][]paxos.Outcome

	admissions   []admission
	time         paxos.LogTime
	effects      map[paxos.CommandName]paxos.Outcome // the first, and only, effect
	floors       map[paxos.SessionID]paxos.Sequence
	keySlot      map[string]paxos.Slot // the slot of each key's last effect or burn
	keyTime      map[string]paxos.LogTime
	burnt        map[paxos.CommandName]bool
	verdicts     map[paxos.Verdict]int
	sessionOpens map[paxos.SessionID]int
	open         map[paxos.SessionID]bool
	used         map[paxos.SessionID]paxos.LogTime // a lower bound: the time of the session's last effect
	chores       [][]byte

	refusals int // commands refused because of too many idempotency keys
}

// admit admits a new command. All its copies are identical.
func (r *onceModel) admit() paxos.Command {
	session := paxos.SessionID(1 + r.random.Below(3))
	sequence := paxos.Sequence(1)
	for _, old := range r.admissions {
		if old.command.Session == session {
			sequence = max(sequence, old.command.Sequence+1)
		}
	}
	c := paxos.Command{Session: session, Sequence: sequence, Admitted: r.m.Applied()}
	if !r.open[session] && r.random.Below(2) == 0 || r.random.Below(20) == 0 {
		c.Body = kv.Encode(kv.Open{})
		r.admissions = append(r.admissions, admission{c, r.m.Time(), r.sessionOpens[session]})
		return c
	}
	c.Key = []string{"", "", "k1", "k2", "k3", "call-1", "call-2"}[r.random.Below(7)]
	c.Body = kv.Append(fmt.Sprint("v", r.random.Below(3)))
	if len(r.admissions) > 0 && r.random.Below(8) == 0 {
		c.Key, c.Body = "", kv.Burn(r.admissions[r.random.Below(len(r.admissions))].command.Name())
	} else if r.random.Below(12) == 0 {
		c.Key, c.Body = "", kv.BurnKey([]string{"k1", "k2", "call-1"}[r.random.Below(3)])
	}
	r.admissions = append(r.admissions, admission{c, r.m.Time(), r.sessionOpens[session]})
	return c
}

// applyChores applies some maintenance commands (see Machine.Chores), new or long outdated, each in its own slot.
func (r *onceModel) applyChores() {
	r.chores = append(r.chores, r.m.Chores(r.m.Time(), kv.History{})...)
	for range min(len(r.chores), r.random.Below(4)) {
		body := r.chores[r.random.Below(len(r.chores))]
		e := paxos.Entry{Slot: r.m.Applied(), Value: paxos.Value{Time: r.time, Commands: []paxos.Command{{Sequence: 1, Body: body}}}}
		before := r.m.Sizes().Sessions
		outcomes, err := r.m.Apply(e)
		if err != nil {
			r.t.Fatal(err)
		}
		r.log, r.results = append(r.log, e), append(r.results, outcomes)
		if r.m.Sizes().Sessions == before {
			continue
		}
		for id := paxos.SessionID(1); id <= 3; id++ {
			if bytes.HasPrefix(body, append(kv.Encode(kv.ExpireSession{})[:2], binary.BigEndian.AppendUint64(nil, uint64(id))...)) {
				if r.open[id] && r.m.Time()-r.used[id] < day {
					r.t.Fatalf("session %d was used %d ms ago and is closed", id, r.m.Time()-r.used[id])
				}
				r.open[id] = false
			}
		}
	}
}

// applySlot advances the log's time, and applies a slot of new commands and copies of old ones.
func (r *onceModel) applySlot() {
	pauses := []paxos.LogTime{0, 0, 0, 1, minute, hour, 5 * hour, 23 * hour, day, day + 2*minute, 3 * day}
	if r.shortPauses { // no session expires, but keys do
		pauses = pauses[:7]
	}
	r.time += pauses[r.random.Below(len(pauses))]
	e := paxos.Entry{Slot: r.m.Applied(),
		Value: paxos.Value{Time: r.time - min(r.time, paxos.LogTime(r.random.Below(2)*hour))}}
	var copies []admission
	if r.random.Below(3) == 0 {
		r.admit() // admitted now, but applied later or never
	}
	for range r.random.Below(4) {
		if len(r.admissions) == 0 || r.random.Below(3) == 0 {
			r.admit()
			copies = append(copies, r.admissions[len(r.admissions)-1])
		} else {
			copies = append(copies, r.admissions[r.random.Below(len(r.admissions))])
		}
		c := copies[len(copies)-1].command
		if r.random.Below(20) == 0 { // the client confirms some of its commands
			c.Confirmed = paxos.Sequence(r.random.Below(int(c.Sequence) + 1))
		}
		e.Value.Commands = append(e.Value.Commands, c)
	}
	count := r.m.Count()
	outcomes, err := r.m.Apply(e)
	if err != nil {
		r.t.Fatal(err)
	}
	r.log, r.results = append(r.log, e), append(r.results, outcomes)
	fresh, _ := r.m.Values(e.Slot, 0, 100)
	if count+len(fresh) != r.m.Count() {
		r.t.Fatalf("%d values became %d", count, r.m.Count())
	}
	effect := map[uint32]bool{}
	for _, v := range fresh {
		effect[v.Position] = true
	}
	for i, o := range outcomes {
		r.check(e.Slot, uint32(i), e.Value.Commands[i], copies[i], effect[uint32(i)], o)
	}
}

// check compares the outcome of one copy of a command with the model. effect is true if the copy appended its value.
func (r *onceModel) check(slot paxos.Slot, position uint32, c paxos.Command, original admission, effect bool,
	o paxos.Outcome) {
	name, now, at := c.Name(), r.m.Time(), original.time
	r.verdicts[o.Verdict]++
	appliedHere := o.Verdict == paxos.Applied && o.Slot == slot && o.Position == position
	if effect && !appliedHere {
		r.t.Fatalf("%v took effect at %d.%d but has the outcome %+v", name, slot, position, o)
	}
	first, had := r.effects[name]
	if had && appliedHere {
		r.t.Fatalf("%v took effect twice: %+v and at %d.%d", name, first, slot, position)
	}
	if had && o.Verdict == paxos.Applied && !cmp.Equal(first, o) {
		r.t.Fatalf("a copy of %v has the outcome %+v, the first had %+v", name, o, first)
	}
	if appliedHere {
		r.effects[name] = o
		if r.burnt[name] {
			r.t.Fatalf("%v was burnt and took effect", name)
		}
	}
	if effect && c.Key != "" {
		// A generated key may be forgotten early, but then no older copy applies.
		last, ok := r.keySlot[c.Key]
		if ok && (!isGeneratedKey(c.Key) && now-r.keyTime[c.Key] <= day || c.Admitted <= last) {
			r.t.Fatalf("key %q took effect at slot %d and again at %d, %d ms later, admitted at %d", c.Key, last, slot, now-r.keyTime[c.Key], c.Admitted)
		}
		r.keySlot[c.Key], r.keyTime[c.Key] = slot, now
	}
	r.floors[c.Session] = max(r.floors[c.Session], c.Confirmed)
	if o.Verdict == paxos.Confirmed && c.Sequence >= r.floors[c.Session] {
		r.t.Fatalf("%v has the verdict Confirmed, but the floor is %d", name, r.floors[c.Session])
	}
	if o.Verdict == paxos.Expired && r.open[c.Session] && original.sessionOpens == r.sessionOpens[c.Session] {
		r.t.Fatalf("%v has the verdict Expired, but its session is open", name)
	}
	opens := bytes.Equal(c.Body, kv.Encode(kv.Open{}))
	if o.Verdict == paxos.Late {
		if had && !opens {
			r.t.Fatalf("%v took effect, but a copy has the verdict Late", name)
		}
		if now-at < day && !isGeneratedKey(c.Key) || c.Key == "" && !opens {
			r.t.Fatalf("%v is %d ms old, but has the verdict Late", name, now-at)
		}
	}
	if appliedHere && !effect && c.Key != "" && !r.refusedForKeys(o) {
		r.t.Fatalf("%v has the outcome %+v, but had no effect", name, o)
	}
	if effect && !r.open[c.Session] {
		r.t.Fatalf("%v took effect and its session is not open", name)
	}
	if appliedHere {
		r.used[c.Session] = now
		if opens && !r.open[c.Session] {
			r.open[c.Session] = true
			r.sessionOpens[c.Session]++
		}
		if !opens && c.Body[1] != kv.Append("")[1] {
			r.checkBurn(slot, c, o, now)
		}
	}
}

func isGeneratedKey(key string) bool { return strings.HasPrefix(key, paxos.CallKeyPrefix) }

// refusedForKeys reports whether a command was refused because of too many keys, and checks that the refusal was
// justified.
func (r *onceModel) refusedForKeys(o paxos.Outcome) bool {
	res, err := kv.DecodeResult(o.Result)
	if err != nil || res.Failure == nil {
		return false
	}
	liveKeys := 0
	for key, time := range r.keyTime {
		if !isGeneratedKey(key) && r.m.Time()-time <= day {
			liveKeys++
		}
	}
	if res.Failure.Code != kv.FailKeys || liveKeys < 2 {
		r.t.Fatalf("%+v with %d keys", res.Failure, liveKeys)
	}
	r.refusals++
	return true
}

// checkBurn checks the result of a burn, and records the name or key that it cancelled.
func (r *onceModel) checkBurn(slot paxos.Slot, c paxos.Command, o paxos.Outcome, now paxos.LogTime) {
	if r.refusedForKeys(o) {
		return
	}
	targetOutcome, err := paxos.DecodeOutcome(o.Result)
	if err != nil {
		r.t.Fatal(err)
	}
	if targetOutcome.Verdict != paxos.Burnt && targetOutcome.Verdict != paxos.Expired || targetOutcome.Slot != slot {
		return // the burn came after the command, or after another burn
	}
	for _, old := range r.admissions {
		if bytes.Equal(c.Body, kv.Burn(old.command.Name())) {
			_, had := r.effects[old.command.Name()]
			if open := r.open[old.command.Session]; had && open && now-old.time <= day ||
				open == (targetOutcome.Verdict == paxos.Expired) {
				r.t.Fatalf("%v took effect: %v; its session is open: %v; burnt, it is %v", old.command.Name(), had,
					open, targetOutcome.Verdict)
			}
			r.burnt[old.command.Name()] = true
		}
	}
	for _, key := range []string{"k1", "k2", "call-1"} {
		if bytes.Equal(c.Body, kv.BurnKey(key)) {
			r.keySlot[key], r.keyTime[key] = slot, now
		}
	}
}

func TestCommandTakesEffectOnceDespiteReorderedCopies(t *testing.T) {
	verdicts, refusals := map[paxos.Verdict]int{}, 0
	rapid.Check(t, func(t *rapid.T) {
		r := &onceModel{t: t, m: kv.New(), random: paxos.Dice(rapid.Uint64().Draw(t, "seed")),
			effects:      map[paxos.CommandName]paxos.Outcome{},
			sessionOpens: map[paxos.SessionID]int{}, open: map[paxos.SessionID]bool{},
			used:    map[paxos.SessionID]paxos.LogTime{},
			keySlot: map[string]paxos.Slot{}, keyTime: map[string]paxos.LogTime{},
			burnt: map[paxos.CommandName]bool{}, floors: map[paxos.SessionID]paxos.Sequence{}, verdicts: verdicts}
		r.shortPauses = r.random.Below(2) == 0
		r.m.LimitKeys(2, 1, 1<<20)
		for range 80 {
			r.applySlot()
			r.applyChores()
		}
		refusals += r.refusals
		again := kv.New()
		again.LimitKeys(2, 1, 1<<20)
		for i, e := range r.log {
			outcomes, err := again.Apply(e)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(r.results[i], outcomes); diff != "" {
				t.Fatalf("the same log gave other outcomes in slot %d: %s", e.Slot, diff)
			}
		}
		if !bytes.Equal(encodeState(r.t, r.m), encodeState(r.t, again)) {
			t.Fatal("the same log gave another state")
		}
	})
	for _, v := range []paxos.Verdict{paxos.Applied, paxos.Confirmed, paxos.KeyReused, paxos.Expired, paxos.Burnt, paxos.Late} {
		if verdicts[v] < 50 {
			t.Errorf("the verdict %v occurred only %d times: the test tests nothing", v, verdicts[v])
		}
	}
	if refusals < 50 {
		t.Errorf("%d commands were refused because of too many keys: the test tests nothing", refusals)
	}
}
