package store

import (
	"testing"

	"paxos/internal/kv"
	"paxos/internal/node"
	"paxos/internal/node/serve"
	"paxos/paxos"
)

type recordingReceiver struct {
	settled paxos.Settled
	err     error
	times   int
}

func (f *recordingReceiver) Settle(settled *paxos.Settled, err error) {
	f.settled, f.err = *settled, err
	f.times++
}

// When a bundle of puts ends without readable results, each put in it must get the bundle's error, once.
func TestBundleWithoutResultsGivesEachPartTheSameError(t *testing.T) {
	name := paxos.CommandName{Session: 1, Sequence: 2}
	applied := paxos.Settled{Fate: paxos.FateKnown, Name: name,
		Outcome: paxos.Outcome{Verdict: paxos.Applied, Result: []byte("unreadable")}}
	late := paxos.Settled{Fate: paxos.FateKnown, Name: name, Outcome: paxos.Outcome{Verdict: paxos.Late}}
	refused := paxos.Settled{Fate: paxos.FateNotApplied, Reason: paxos.NoQuorum}
	unknown := paxos.Settled{Fate: paxos.FateUnknown, Name: name}
	for _, c := range []struct {
		answer paxos.Message
		err    error
		want   serve.Code
	}{{unknown, nil, serve.Unknown}, {refused, nil, serve.NotApplied}, {late, nil, serve.Late},
		{applied, nil, serve.Unknown},
		{nil, node.ErrStopped, serve.Unknown}} {
		receivers := make([]recordingReceiver, 3)
		list := make([]Submission, len(receivers))
		for i := range list {
			list[i] = Submission{Request: Request{Body: kv.Encode(kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "k"}}}})},
				Receiver: &receivers[i]}
		}
		submit, answer := newBatcher(&Shared{}).newLoopRequest(list)
		if kv.CountCommands(submit.Body) != len(list) {
			t.Fatalf("%d commands are in the bundle", kv.CountCommands(submit.Body))
		}
		answer(paxos.Envelope{Message: c.answer}, c.err)
		for i, r := range receivers {
			err := (&Store{Shared: &Shared{Node: &serve.Node{}}}).Outcome(&r.settled, r.err, "")
			e, ok := err.(*serve.Error)
			if !ok || r.times != 1 || e.Code != c.want {
				t.Errorf("reply %+v, %v: put %d was settled %d times with %#v, want once with %q",
					c.answer, c.err, i, r.times, err, c.want)
			}
		}
	}
}

// A command that is sent again under a new name is applied again. So the hint may advise that only if the first attempt
// certainly had no effect.
func TestHintDoesNotSuggestADuplicateWrite(t *testing.T) {
	for verdict, want := range map[paxos.Verdict]string{
		paxos.Expired: "an earlier copy may have taken effect: " +
			"check what it should have written before you send it again",
		paxos.Late: "it had no effect; send it again (with the same key, if it had one)",
	} {
		settled := paxos.Settled{Fate: paxos.FateKnown, Outcome: paxos.Outcome{Verdict: verdict}}
		if e := serve.OutcomeError(&settled, "k"); e == nil || e.Hint != want {
			t.Errorf("%v: error = %+v, want the hint %q", verdict, e, want)
		}
	}
}
