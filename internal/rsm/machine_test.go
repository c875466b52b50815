package rsm

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"paxos/internal/base/codec"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// testApp is an Application without state. It calls onEffect for each command that is not one of package rsm's own.
type testApp struct {
	*Machine
	onEffect func(*paxos.Command, paxos.Outcome)
}

func (*testApp) BeginSlot(*paxos.Entry) {}
func (*testApp) EndSlot()               {}
func (*testApp) IsEmpty() bool          { return false }
func (*testApp) StoredBytes() int       { return 0 }
func (*testApp) LimitBytes() int        { return 0 }

func (*testApp) Decode(commands []paxos.Command, traits []Traits) error {
	for i, c := range commands {
		command, _ := Decode(c.Body)
		traits[i] = TraitsOf(command)
	}
	return nil
}

func (a *testApp) Execute(c *paxos.Command, at paxos.Outcome) paxos.Outcome {
	if command, err := Decode(c.Body); err == nil {
		a.Perform(command, at)
		return at
	}
	if first, known := a.Repeat(c.Key, c.Body, at); known {
		return first
	}
	if a.CheckKeyRoom(c.Key) != nil {
		at.Result = []byte(noRoom)
		return at
	}
	if at.Result = resultAt(at); c.Key != "" {
		a.Remember(KeyNote{Key: c.Key, Body: Checksum(c.Body), Outcome: at})
	}
	a.onEffect(c, at)
	return at
}

func newTestMachine(b Bounds, onEffect func(*paxos.Command, paxos.Outcome)) *Machine {
	state, app := NewState(), &testApp{onEffect: onEffect}
	app.Machine = New(&state, app, Options{SnapshotBytes: 1000, SnapshotSlots: 50})
	app.Bounds = b
	return app.Machine
}

// modelTest applies one random log to the model and to two machines, and compares them.
type modelTest struct {
	*testing.T
	rng        *rand.Rand
	model      model
	continuous *Machine
	restored   *Machine // often replaced by a snapshot of the first machine
	keys       int      // the number of distinct idempotency keys that clients use
	sent       []paxos.Command
	effects    map[paxos.CommandName]bool
	byKey      map[string]modelKey // the latest effect under each idempotency key
}

func newModelTest(t *testing.T, seed uint64) *modelTest {
	rng := rand.New(rand.NewPCG(seed, 0))
	r := &modelTest{T: t, rng: rng, keys: pick(rng, 3, 30, 1000), effects: map[paxos.CommandName]bool{},
		byKey: map[string]modelKey{}}
	drawAmount := func() KeyAmount { // at most maxDropsPerSlot: the model forgets all expired keys at once
		return pick(rng, KeyAmount{2, 1 << 20}, KeyAmount{100, 1000}, KeyAmount{pageSize + 20, 1 << 20})
	}
	b := Bounds{
		Keys:     [keyClasses]KeyAmount{drawAmount(), drawAmount()},
		Results:  pick(rng, 4, 30, 1<<20),
		Sessions: pick(rng, 1, 3, 100, 100),
		KeyLife:  pick[paxos.LogTime](rng, 0, 1000, 20_000),
	}
	r.model = model{bounds: b, sessions: map[paxos.SessionID]*modelSession{}}
	r.continuous, r.restored = newTestMachine(b, r.checkOnce), newTestMachine(b, func(*paxos.Command, paxos.Outcome) {})
	return r
}

func pick[T any](rng *rand.Rand, list ...T) T { return list[rng.IntN(len(list))] }

// checkOnce checks directly that no command takes effect twice. That finds bugs which the model has too.
func (r *modelTest) checkOnce(c *paxos.Command, at paxos.Outcome) {
	if r.effects[c.Name()] {
		r.Fatalf("slot %d: %+v takes effect twice", at.Slot, c)
	}
	if last, ok := r.byKey[c.Key]; ok && c.Key != "" && (c.Admitted <= last.outcome.Slot ||
		classOf(c.Key) == userKeys && r.continuous.Time()-last.used <= r.model.keyLifetime(userKeys)) {
		r.Fatalf("slot %d: %+v takes effect during the life of its key: %+v", at.Slot, c, last)
	}
	r.effects[c.Name()], r.byKey[c.Key] = true, modelKey{used: r.continuous.Time(), outcome: at}
}

// addCommand adds a new command to the commands that may be chosen. It reopens sessions that were forgotten.
func (r *modelTest) addCommand() {
	n := len(r.sent) + 1
	c := paxos.Command{Session: paxos.SessionID(1 + r.rng.IntN(4)), Sequence: paxos.Sequence(n),
		Confirmed: paxos.Sequence(max(0, n-r.rng.IntN(60))), Admitted: r.continuous.Applied(), Body: []byte("a")}
	switch roll := r.rng.IntN(40); {
	case roll == 0 || roll < 20 && r.model.sessions[c.Session] == nil:
		c.Body = Encode(Open{})
	case roll == 1:
		c.Body = Encode(Touch{})
	case roll == 2:
		c.Session = 0
	case roll < 30:
		c.Key = fmt.Sprint(pick(r.rng, "key", paxos.CallKeyPrefix), r.rng.IntN(r.keys))
		c.Body = []byte(pick(r.rng, "a", "a", "b"))
	}
	r.sent = append(r.sent, c)
}

// nextEntry returns the next entry. A command may be chosen any number of times, however late.
func (r *modelTest) nextEntry() paxos.Entry {
	e := paxos.Entry{Slot: r.continuous.Applied()}
	e.Value.Time = r.continuous.Time() + pick[paxos.LogTime](r.rng, 0, 250, 500)
	if r.rng.IntN(80) == 0 {
		e.Value.Time = pick(r.rng, 0, e.Value.Time+10*minute, e.Value.Time+day)
	}
	for _, body := range r.continuous.AppendChores(nil, e.Value.Time+1000) { // a learner's clock may be ahead
		r.sent = append(r.sent, paxos.Command{Body: body})
	}
	for range 1 + r.rng.IntN(6) {
		r.addCommand()
		age := r.rng.IntN(min(len(r.sent), pick(r.rng, 1, 1, 8, 40, len(r.sent))))
		e.Value.Commands = append(e.Value.Commands, r.sent[len(r.sent)-1-age])
	}
	return e
}

func equalOutcomes(a, b paxos.Outcome) bool {
	return bytes.Equal(paxos.AppendOutcome(nil, a), paxos.AppendOutcome(nil, b))
}

func (r *modelTest) applyNext() []paxos.Outcome {
	e := r.nextEntry()
	want := r.model.apply(e)
	for _, m := range []*Machine{r.continuous, r.restored} {
		if got, err := m.Apply(e); err != nil || !slices.EqualFunc(got, want, equalOutcomes) {
			r.Fatalf("%+v\n got %+v, %v\nwant %+v", e, got, err, want)
		}
	}
	summary := func(m *Machine) any { return []any{m.Header(), m.SnapshotDue(), m.HeapBytes(), m.StoredBytes()} }
	if a, b := summary(r.continuous), summary(r.restored); !reflect.DeepEqual(a, b) {
		r.Fatalf("slot %d: the restored machine has %+v, want %+v", e.Slot, b, a)
	}
	return want
}

func (r *modelTest) encode(s *State) []byte {
	var b bytes.Buffer
	w := NewRecordWriter(&b, "")
	s.WriteTable(w)
	if _, err := w.Flush(); err != nil {
		r.Fatal(err)
	}
	return b.Bytes()
}

// restore replaces the state of the second machine with a frozen state, or with its binary form.
func (r *modelTest) restore(frozen State, table []byte) {
	if r.rng.IntN(2) == 0 {
		h, header, in := frozen.Header(), codec.NewReader(nil), NewRecordReader(bytes.NewReader(table))
		frozen = NewState()
		frozen.SetHeader(&h, &header)
		if err := errors.Join(header.Err(ErrFormat), frozen.ReadTable(in, &h), in.End()); err != nil {
			r.Fatal(err)
		}
	}
	*r.restored.State = frozen.Thaw()
	r.restored.Restored()
}

func (r *modelTest) run(verdicts map[paxos.Verdict]int) {
	for range 20 {
		frozen, keys := r.continuous.Freeze(), slices.Concat(r.model.keys[:]...)
		table := r.encode(&frozen)
		if !bytes.Equal(r.encode(r.restored.State), table) {
			r.Fatalf("the machines differ before slot %d", frozen.Applied())
		}
		r.restore(frozen, table)
		for range r.rng.IntN(40) {
			for _, o := range r.applyNext() {
				verdicts[o.Verdict]++
			}
		}
		if !bytes.Equal(r.encode(&frozen), table) {
			r.Fatalf("the state that was frozen before slot %d has changed", frozen.Applied())
		}
		for _, k := range keys {
			if got, _ := frozen.Outcome(k.key); !equalOutcomes(got, k.outcome) {
				r.Fatalf("a frozen state has %+v for %+v", got, k)
			}
		}
	}
}

func TestMachineAppliesEachCommandOnce(t *testing.T) {
	seeds, verdicts := uint64(30), map[paxos.Verdict]int{}
	if testutil.Long() {
		seeds = 5000
	}
	wholeMask := HashMask
	defer func() { HashMask = wholeMask }()
	for seed := range seeds {
		HashMask = []uint32{wholeMask, 7}[seed%2]
		if !t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { newModelTest(t, seed).run(verdicts) }) {
			return
		}
	}
	t.Log(verdicts)
	for _, v := range []paxos.Verdict{paxos.Applied, paxos.Confirmed, paxos.KeyReused, paxos.Expired, paxos.Late} {
		if verdicts[v] == 0 {
			t.Errorf("no command got the verdict %v", v)
		}
	}
}
