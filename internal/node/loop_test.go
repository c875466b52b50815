package node_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"paxos/acceptor"
	"paxos/internal/node"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// effectsGenerator generates random effects. Each record and message has a unique number.
type effectsGenerator struct {
	n    int
	kept []paxos.Record
	sent []paxos.Envelope
}

func (d *effectsGenerator) effects(t *rapid.T) (out paxos.Effects) {
	for range rapid.IntRange(0, 3).Draw(t, "records") {
		d.n++
		out.Persist = append(out.Persist, paxos.FloorRecord{Floor: paxos.Slot(d.n)})
	}
	for range rapid.IntRange(0, 3).Draw(t, "messages") {
		d.n++
		out.Send = append(out.Send, header.Envelope(proposerID(d.n%3), paxos.Heard{Count: paxos.Number(d.n)}))
	}
	for range rapid.IntRange(0, 2).Draw(t, "events") {
		out.Events = append(out.Events, paxos.Event{Kind: paxos.EventAccept})
	}
	d.kept, d.sent = append(d.kept, out.Persist...), append(d.sent, out.Send...)
	return out
}

// want returns the calls that a turn with these effects must make: one Keep of all records, then one Send of all
// messages.
func (d *effectsGenerator) want() (ioCalls []ioCall) {
	if len(d.kept) > 0 {
		ioCalls = append(ioCalls, ioCall{kept: d.kept})
	}
	if len(d.sent) > 0 {
		ioCalls = append(ioCalls, ioCall{sent: d.sent})
	}
	d.kept, d.sent = nil, nil
	return ioCalls
}

func TestTurnWritesAllRecordsAtOnceAndThenSends(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var d effectsGenerator
		randomEffects := func() paxos.Effects { return d.effects(t) }
		w := &fakeIO{}
		l := newLoop(&fakeRole{step: func(paxos.Envelope) paxos.Effects { return randomEffects() },
			flush: randomEffects, tick: randomEffects}, w)
		turns := rapid.IntRange(1, 6).Draw(t, "turns")
		broken := rapid.IntRange(0, turns).Draw(t, "the disk breaks")
		for turn := 1; turn <= turns; turn++ {
			if turn == broken {
				w.fail = errDisk
			}
			batch := make([]node.Item, rapid.IntRange(0, 4).Draw(t, "batch"))
			for i := range batch {
				batch[i] = node.Item{Envelope: heartbeat(i)}
			}
			err := l.Turn(batch, rapid.IntRange(0, 2).Draw(t, "ticks"))
			keeps := len(d.kept) > 0
			want := d.want()
			if keeps && w.fail != nil {
				want = want[:1] // nothing of the turn is sent
				if !errors.Is(err, errDisk) {
					t.Fatalf("Turn with a broken disk returned %v, want errDisk", err)
				}
			} else if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(want, w.takeCalls(), cmp.AllowUnexported(ioCall{})); diff != "" {
				t.Fatalf("turn %d: %s", turn, diff)
			}
			if err != nil {
				return
			}
		}
	})
}

// script holds the batches of several turns.
type script [][]node.Item

func drawScript(t *rapid.T) (s script) {
	ballot := func() paxos.Ballot {
		return paxos.Ballot{Number: paxos.Number(rapid.IntRange(0, 4).Draw(t, "number")), Proposer: "p1", Start: 1}
	}
	for range rapid.IntRange(1, 5).Draw(t, "turns") {
		var batch []node.Item
		for range rapid.IntRange(0, 5).Draw(t, "messages") {
			var m paxos.Message = paxos.Prepare{Ballot: ballot(), First: 1}
			if rapid.Bool().Draw(t, "accept") {
				slot := paxos.Slot(rapid.IntRange(1, 4).Draw(t, "slot"))
				m = paxos.Accept{Ballot: ballot(), Proposals: []paxos.Proposal{{Slot: slot}}}
			}
			batch = append(batch, node.Item{Envelope: proposerHeader.Envelope("a1", m)})
		}
		s = append(s, batch)
	}
	return s
}

func TestTheSameTurnsGiveTheSameRecordsAndMessages(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawScript(t)
		play := func() []ioCall {
			w := &fakeIO{}
			l := newLoop(acceptor.New(memberConfig, memberIdentity), w)
			for _, batch := range s {
				if err := l.Turn(batch, 1); err != nil {
					t.Fatal(err)
				}
			}
			return w.takeCalls()
		}
		if diff := cmp.Diff(play(), play(), cmp.AllowUnexported(ioCall{})); diff != "" {
			t.Fatal(diff)
		}
	})
}

// echoAndPromise is like echo, but also persists a record.
func echoAndPromise(e paxos.Envelope) paxos.Effects {
	out := echo(e)
	out.Persist = []paxos.Record{paxos.PromisedRecord{}}
	return out
}

func TestFailedWriteEndsTheLoopAndIsNeverRetried(t *testing.T) {
	w := &fakeIO{fail: errDisk}
	l := newLoop(&fakeRole{step: echoAndPromise}, w)
	_, ended := startLoop(t, l)
	_, err := l.Do(testContext(t), heartbeat(1))
	wantError(t, err, node.ErrStopped)
	wantError(t, receive(t, ended, "the loop's end"), errDisk)
	for range 3 {
		wantError(t, l.Submit(testContext(t), heartbeat(2)), node.ErrStopped)
	}
	if ioCalls := w.takeCalls(); len(ioCalls) != 1 || ioCalls[0].sent != nil {
		t.Fatalf("after a failed write the loop did %+v", ioCalls)
	}
}

func TestTurnWithABrokenInvariantWritesAndSendsNothing(t *testing.T) {
	broken := errors.New("two values in one slot")
	w := &fakeIO{}
	l := newLoop(&fakeRole{step: func(e paxos.Envelope) paxos.Effects {
		out := echoAndPromise(e)
		out.Events = []paxos.Event{{Kind: paxos.EventChosen, Slot: 9}}
		if e.Message.(paxos.Heartbeat).Count == 2 {
			out.Broken = broken
		}
		return out
	}}, w)
	err := l.Turn([]node.Item{{Envelope: heartbeat(1)}, {Envelope: heartbeat(2)}, {Envelope: heartbeat(3)}}, 0)
	wantError(t, err, broken)
	if ioCalls := w.takeCalls(); len(ioCalls) != 0 {
		t.Fatalf("unexpected I/O calls: %+v", ioCalls)
	}
	if events, _, _ := l.Events(0, 10, false, anyEvent); len(events) != 3 {
		t.Fatalf("the events of the failed turn are missing: %+v", events)
	}
}

func TestTurnWithoutRecordsDoesNotTouchTheDisk(t *testing.T) {
	w := &fakeIO{fail: errDisk}
	l := newLoop(&fakeRole{step: echo}, w)
	testutil.Must(t, l.Turn([]node.Item{{Envelope: heartbeat(1)}}, 1))
	if ioCalls := w.takeCalls(); len(ioCalls) != 1 || len(ioCalls[0].sent) != 1 {
		t.Fatalf("unexpected I/O calls: %+v", ioCalls)
	}
	c := l.Counts()
	if c.Turns.Load() != 1 || c.Steps.Load() != 1 || c.Sent.Load() != 1 || c.Syncs.Load() != 0 || c.Records.Load() != 0 {
		t.Fatalf("wrong counters, want 1 turn, 1 step, 1 message sent, no sync and no record")
	}
}

// meter records what the loop reports to it.
type meter struct {
	at     time.Time
	items  []int
	events []paxos.Event
}

func (m *meter) Turned(at time.Time, items int, events []paxos.Event) {
	m.at, m.items, m.events = at, append(m.items, items), append(m.events, events...)
}

func TestMeterSeesEveryTurnAndMessagesAreCountedByKind(t *testing.T) {
	r := &fakeRole{step: func(e paxos.Envelope) paxos.Effects {
		out := paxos.Effects{Events: []paxos.Event{{Kind: paxos.EventLearn, Count: 3}}}
		if _, ask := e.Message.(paxos.Heartbeat); ask {
			out.Send = []paxos.Envelope{header.Envelope("p1", paxos.Heard{}), header.Envelope("p2", paxos.Heard{}), header.Envelope("l1", paxos.Learn{})}
		}
		return out
	}}
	m, now := &meter{}, time.Unix(7, 0)
	l := node.New(node.Options{Role: r, Network: &fakeIO{}, Tick: 1, Now: func() time.Time { return now }, Meter: m})
	testutil.Must(t, l.Turn([]node.Item{{Envelope: heartbeat(1)}, {Envelope: envelope(paxos.Learn{})}}, 1))
	testutil.Must(t, l.Turn(nil, 1))
	if !m.at.Equal(now) || !slices.Equal(m.items, []int{2, 0}) || len(m.events) != 2 || m.events[0].Count != 3 {
		t.Errorf("the meter recorded %+v", m)
	}
	c := l.Counts()
	for kind := range paxos.KindCount {
		steps, sent := c.StepsOf[kind].Load(), c.SentOf[kind].Load()
		switch paxos.Kind(kind) {
		case paxos.KindHeartbeat:
			steps--
		case paxos.KindLearn:
			steps, sent = steps-1, sent-1
		case paxos.KindHeard:
			sent -= 2
		}
		if steps != 0 || sent != 0 {
			t.Errorf("%v: the counters are off by %d steps and %d sent", paxos.Kind(kind), int64(steps), int64(sent))
		}
	}
	if c.Steps.Load() != 2 || c.Sent.Load() != 3 {
		t.Errorf("%d steps and %d sent, want 2 and 3", c.Steps.Load(), c.Sent.Load())
	}
}

func TestManyWaitingMessagesShareOneSync(t *testing.T) {
	w := &fakeIO{hold: make(chan struct{})}
	l := newLoop(&fakeRole{step: echoAndPromise}, w)
	_, _ = startLoop(t, l)
	testutil.Must(t, l.Submit(testContext(t), heartbeat(0)))
	testutil.Until(t, "the first write", func() bool { w.mu.Lock(); defer w.mu.Unlock(); return len(w.calls) == 1 })
	for i := range 500 {
		testutil.Must(t, l.Submit(testContext(t), heartbeat(i)))
	}
	close(w.hold)
	testutil.Until(t, "all written", func() bool {
		return l.Counts().Steps.Load() == 501 && l.Counts().Turns.Load() >= 2
	})
	if n := l.Counts().Syncs.Load(); n != 2 {
		t.Fatalf("%d syncs for one message and then 500 queued messages, want 2", n)
	}
}

func TestIdleTimeGrowsWhileTheDiskHangs(t *testing.T) {
	w := &fakeIO{hold: make(chan struct{})}
	l := newLoop(&fakeRole{step: echoAndPromise}, w)
	_, _ = startLoop(t, l)
	testutil.Must(t, l.Submit(testContext(t), heartbeat(0)))
	testutil.Until(t, "an idle time that grows", func() bool { return l.Idle() > 50*time.Millisecond })
	close(w.hold)
	testutil.Until(t, "a loop that turns again", func() bool { return l.Idle() < 20*time.Millisecond })
}
