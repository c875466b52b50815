package learners

import (
	"testing"

	"paxos/internal/security/tlsnet"
	"paxos/internal/store"
	"paxos/internal/store/storetest"
	"paxos/test/support/testutil"
)

func TestAgeIsUnknownIfTheLearnerOmitsIt(t *testing.T) {
	s, _ := storetest.New(t)
	s.Settings.Learners = []string{"learner1"}
	c := New(s.Shared, fixedBook{"learner1": newFakeLearner(t).address}, tlsnet.Dialer{}, nil)
	defer c.Close()
	read := store.Read{Freshness: store.Freshness{Consistency: store.Session}, Timeout: testutil.Patience}
	if a, err := c.Query(t.Context(), read, &store.Query{}); err != nil || a.Source.Age != -1 {
		t.Errorf("the age is %d (%v), want -1", a.Source.Age, err)
	}
}
