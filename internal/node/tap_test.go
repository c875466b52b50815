package node_test

import (
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"paxos/internal/node"
	"paxos/paxos"
)

// tap implements node.Tap, which observes each turn. It appends its arguments to the calls of a fakeIO, after a marker
// record, so that tests can see when it was called.
type tap struct {
	*fakeIO
	err error
}

var errTap = errors.New("the tap failed")

func (t *tap) Turned(records []paxos.Record, sent []paxos.Envelope) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.calls = append(t.calls, ioCall{kept: append([]paxos.Record{paxos.PromisedRecord{}}, records...),
		sent: append([]paxos.Envelope(nil), sent...)})
	return t.err
}

func newTappedLoop(effects paxos.Effects, w *fakeIO, err error) *node.Loop {
	return node.New(node.Options{Role: &fakeRole{flush: func() paxos.Effects { return effects }}, Store: w, Network: w,
		Tick: time.Hour, Now: time.Now, Tap: &tap{w, err}})
}

func TestTapIsCalledBetweenWritingAndSending(t *testing.T) {
	record, message := paxos.FloorRecord{Floor: 7}, header.Envelope("p1", paxos.Heard{Count: 1})
	task, answer := header.Envelope(paxos.Keeper, paxos.ReadPart{}), header.Envelope("local-1", paxos.Heard{Count: 2})
	mark := paxos.PromisedRecord{}
	for name, c := range map[string]struct {
		effects paxos.Effects
		err     error
		want    []ioCall
	}{
		"records and messages": {paxos.Effects{Persist: []paxos.Record{record}, Send: []paxos.Envelope{message}}, nil,
			[]ioCall{{kept: []paxos.Record{record}}, {kept: []paxos.Record{mark, record},
				sent: []paxos.Envelope{message}}, {sent: []paxos.Envelope{message}}}},
		"messages alone": {paxos.Effects{Send: []paxos.Envelope{message}}, nil,
			[]ioCall{{kept: []paxos.Record{mark}, sent: []paxos.Envelope{message}}, {sent: []paxos.Envelope{message}}}},
		"messages for the keeper and a local caller": {paxos.Effects{Send: []paxos.Envelope{task, answer}}, nil,
			[]ioCall{{kept: []paxos.Record{mark}, sent: []paxos.Envelope{task, answer}},
				{sent: []paxos.Envelope{answer}}}},
		"nothing": {paxos.Effects{Events: []paxos.Event{{}}}, nil, nil},
		"a tap that fails": {paxos.Effects{Persist: []paxos.Record{record}, Send: []paxos.Envelope{message}}, errTap,
			[]ioCall{{kept: []paxos.Record{record}},
				{kept: []paxos.Record{mark, record}, sent: []paxos.Envelope{message}}}},
	} {
		w := &fakeIO{}
		if err := newTappedLoop(c.effects, w, c.err).Turn(nil, 0); !errors.Is(err, c.err) ||
			(err == nil) != (c.err == nil) {
			t.Errorf("%s: Turn returned %v", name, err)
		}
		if diff := cmp.Diff(c.want, w.takeCalls(), cmp.AllowUnexported(ioCall{})); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestTapIsNotCalledAfterAFailedWrite(t *testing.T) {
	w := &fakeIO{fail: errDisk}
	effects := paxos.Effects{Persist: []paxos.Record{paxos.FloorRecord{Floor: 7}}, Send: []paxos.Envelope{header.Envelope("p1", paxos.Heard{})}}
	if err := newTappedLoop(effects, w, nil).Turn(nil, 0); !errors.Is(err, errDisk) {
		t.Errorf("Turn returned %v", err)
	}
	if did := w.takeCalls(); len(did) != 1 {
		t.Errorf("calls after a failed write = %v, want none", did[1:])
	}
}
