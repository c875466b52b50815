package learners

import (
	"testing"
	"time"

	"paxos/internal/security/tlsnet"
	"paxos/internal/store"
	"paxos/internal/store/query"
	"paxos/internal/store/storetest"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

func TestAgeAtALearnerThatTellsNone(t *testing.T) {
	s, _ := storetest.New(t)
	s.Settings.Learners, s.ClusterVersion = []string{"learner1"}, func() paxos.Number { return paxos.Reads }
	c := New(s.Node, fixedBook{"learner1": newFakeLearner(t).address}, tlsnet.Dialer{}, nil)
	defer c.Close()
	for want, fresh := range map[int64]store.Freshness{
		-1: {Consistency: store.Session}, 2000: {Consistency: store.Bounded, MaxAge: 2 * time.Second},
	} {
		a, err := c.Query(t.Context(), store.Read{Freshness: fresh, Timeout: testutil.Patience}, &query.Query{})
		if err != nil || a.Source.Age != want {
			t.Errorf("%v: the age is %d (%v), want %d", fresh, a.Source.Age, err, want)
		}
	}
}
