package learner_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/paxos"
)

// A state's age counts from the query to the acceptors, not from their reply: writes acknowledged in between may be
// missing. At is the clock at a read, and Since the time up to which the state has all writes.
func TestStateAgeCountsFromTheQuery(t *testing.T) {
	f := newFixture(t)
	f.read("r1", paxos.AskRead{At: 1000})
	f.flush()
	q := f.wantQuery()
	f.deliver("l1", paxos.Clock{At: 1300}) // the acceptors answer late
	f.replyHighest("a1", q, 0)
	f.replyHighest("a2", q, 0)
	if diff := cmp.Diff([]paxos.ReadIs{{Ready: true, Since: 1000}}, f.readReplies("r1")); diff != "" {
		t.Error(diff)
	}
	f.read("r2", paxos.AskRead{At: 1401, MaxAge: 400})
	if got := f.readReplies("r2"); len(got) > 0 {
		t.Errorf("a state of age 401 served a read with MaxAge 400: %+v", got)
	}
	f.read("r3", paxos.AskRead{At: 1400, MaxAge: 400})
	if len(f.readReplies("r3")) != 1 {
		t.Error("a state of age 400 did not serve a read with MaxAge 400 at once")
	}
}
