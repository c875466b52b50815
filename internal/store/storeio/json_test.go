package storeio

import (
	"testing"

	"paxos/internal/kv"
	"paxos/internal/store"
	"paxos/paxos"
)

// Bundled puts share one command name. The outcome under that name has no revision, and says whether all puts took
// effect.
func TestBundleOutcomeReportsWhetherAllWasApplied(t *testing.T) {
	put := func(key, name string) kv.Part {
		return kv.Part{Key: name, Body: kv.Encode(kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: key, Value: "1"}}}})}
	}
	machine := kv.New()
	apply := func(sequence paxos.Sequence, body []byte) paxos.Outcome {
		outcomes, err := machine.Apply(paxos.Entry{Slot: machine.Applied(), Value: paxos.Value{Time: 1,
			Commands: []paxos.Command{{Session: 1, Sequence: sequence, Body: body}}}})
		if err != nil {
			t.Fatal(err)
		}
		return outcomes[0]
	}
	apply(1, kv.Encode(kv.Open{}))
	for i, c := range []struct {
		bundle kv.Bundle
		want   string
	}{
		{kv.Bundle{put("a", ""), put("b", "n")}, "applied"},
		{kv.Bundle{put("a", ""), put("other", "n")}, "partly"}, // the idempotency key n was used for another put
	} {
		o := apply(paxos.Sequence(i+2), kv.AppendBundle(nil, c.bundle))
		out, err := OutcomeJSON(store.OutcomeOf(o))
		if err != nil || out.Status != c.want || out.Revision != 0 || out.Slot != o.Slot || out.Result != nil {
			t.Errorf("outcome = %+v, %v, want the status %q and no revision", out, err, c.want)
		}
	}
}
