package local

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"paxos/test/support/testutil"
)

func TestWaitLeaderSkipsSilentProposers(t *testing.T) {
	t.Parallel()
	for name, args := range map[string][]string{"paused": nil, "hanging": {"--hang", "proposer1"}} {
		c := newFakeCluster(t, t.TempDir(), args...)
		testutil.Must(t, c.Start("proposer1", "proposer2"))
		testutil.Must(t, c.WaitAnswering(testContext(t), nil, "proposer2"))
		if args == nil {
			testutil.Must(t, c.Pause("proposer1"))
		}
		ctx, cancel := context.WithTimeout(t.Context(), 4*nodeTimeout)
		if id, err := c.WaitLeader(ctx); err != nil || id != "proposer2" {
			t.Errorf("%s: WaitLeader = %q, %v; want proposer2", name, id, err)
		}
		cancel()
		testutil.Must(t, c.Kill())
	}
}

func TestWaitReadyFailsWhenANodeEnds(t *testing.T) {
	c := newFakeCluster(t, t.TempDir())
	testutil.Must(t, c.Start())
	_, err := c.WaitReady(testContext(t), func(pending string) {
		if pending == "a leader" {
			testutil.Must(t, c.Kill("proposer2"))
		}
	})
	var ended *EndedError
	if !errors.As(err, &ended) || ended.ID != "proposer2" || errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("WaitReady = %v, want an EndedError for proposer2", err)
	}
}

func TestWaitAnsweringNamesOnlySilentNodes(t *testing.T) {
	t.Parallel()
	c := newFakeCluster(t, t.TempDir(), "--hang", "learner1")
	testutil.Must(t, c.Start())
	testutil.Must(t, c.WaitAnswering(testContext(t), nil, "proposer1", "proposer2", "acceptor1", "client1"))
	testutil.Must(t, c.Pause("client1"))
	ctx, cancel := context.WithTimeout(t.Context(), 3*nodeTimeout)
	defer cancel()
	var reported []string
	err := c.WaitAnswering(ctx, func(s string) { reported = append(reported, s) })
	want := "learner1, client1 (paused) to answer"
	var late *WaitError
	if !errors.As(err, &late) || late.Pending != want || strings.Join(reported, "|") != want ||
		!errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("WaitAnswering = %v with progress %q, want a timeout waiting for %q", err, reported, want)
	}
	if strings.Contains(err.Error(), "context") {
		t.Errorf("the message has Go's own error text: %v", err)
	}
}

func TestPollReportsWhatWasPendingBeforeTheDeadline(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	calls := 0
	err := poll(ctx, time.Millisecond, func() (bool, string, error) {
		if calls++; calls == 1 {
			return false, "one", nil
		}
		cancel()
		return false, "everyone", nil
	})
	var late *WaitError
	if !errors.As(err, &late) || late.Pending != "one" {
		t.Error(err)
	}
}

// With --late, the fake learner1 answers its first three health checks with "waiting". WaitJoined must wait for "ok" if
// the acceptors report a cluster id, and return at once if they report the zero id.
func TestWaitJoinedWaitsForALateNode(t *testing.T) {
	const cluster = "0123456789abcdef0123456789abcdef"
	for _, id := range []string{cluster, "00000000000000000000000000000000"} {
		c := newFakeCluster(t, t.TempDir(), "--late", "learner1", "--cluster", id)
		testutil.Must(t, c.Start())
		testutil.Must(t, c.WaitAnswering(testContext(t), nil, "acceptor1"))
		testutil.Must(t, c.WaitAnswering(testContext(t), nil, "learner1")) // uses up its first "waiting"
		testutil.Must(t, c.WaitJoined(testContext(t), nil, "learner1"))
		h, err := c.Health(t.Context(), "learner1")
		// If no acceptor knows the cluster, there is nothing to wait for.
		if want := map[bool]string{true: "ok", false: "waiting"}[id == cluster]; err != nil || h.Status != want {
			t.Errorf("cluster %s: the status is %q, want %q: %v", id, h.Status, want, err)
		}
		testutil.Must(t, c.Kill())
	}
}
