package load

import (
	"context"
	"errors"
	"testing"
	"time"

	"paxos/test/bench/system"
)

// User n is in group n mod 3, and its operation takes 1, 2 or 3 ms, by group. Failed operations and those of the
// warm-up must not count.
func TestGroupsAreCountedApart(t *testing.T) {
	begin := time.Unix(1, 0)
	counts := newTally(Spec{Groups: 3, Interval: time.Second, Intervals: 1}, begin)
	for user := range 7 {
		counts.add(user, begin, begin.Add(time.Duration(user%3+1)*time.Millisecond), 1, nil)
	}
	counts.add(0, begin, begin.Add(time.Second/2), 1, errRefused)
	counts.add(1, begin.Add(-time.Second), begin.Add(-time.Second/2), 1, nil) // in the warm-up
	groups := counts.outcome().Groups
	for i, ops := range []int64{3, 2, 2} {
		if g := &groups[i]; g.Ops != ops || g.Latency.Max() != time.Duration(i+1)*time.Millisecond {
			t.Errorf("group %d: %d operations, the longest %v", i, g.Ops, g.Latency.Max())
		}
	}
}

type conditionalUser struct {
	system.User
	puts int
}

func (u *conditionalUser) PutIfUnchanged(context.Context, string, []byte) error {
	u.puts++
	return nil
}

func TestConditionalPutIsNeverAPlainPut(t *testing.T) {
	s := &fakeStore{}
	w := newTestPool(t, s, ConditionalPut).workers[0]
	if _, err := w.operate(t.Context()); !errors.Is(err, system.ErrUnsupported) {
		t.Errorf("a user without conditional puts returns %v, want ErrUnsupported", err)
	}
	user := &conditionalUser{User: w.user}
	w.user = user
	if _, err := w.operate(t.Context()); err != nil || user.puts != 1 || s.writes != 0 {
		t.Errorf("%d conditional and %d plain puts, error %v; want 1 and 0", user.puts, s.writes, err)
	}
}
