package replica_test

import (
	"context"
	"errors"
	"regexp"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"paxos/paxos"
	"paxos/test/support/memnet"
)

// runWithBlockedLearner runs test while the first replica applies a command that another replica has acknowledged.
// Its Apply returns when test calls release, so all reads before that reach its learner in one turn.
func runWithBlockedLearner(t *testing.T, test func(_ *testing.T, _ cluster[*counter], release func())) {
	var released chan struct{}
	block := func(string) []byte { <-released; return nil }
	runCluster(t, withReplicas(3), withHook(0, block), func(t *testing.T, c cluster[*counter]) {
		released = make(chan struct{})
		propose(t, c.replica(1), "a")
		c.Sleep(10 * time.Millisecond)
		test(t, c, func() { synctest.Wait(); close(released) })
	})
}

func TestReadsShareAQuestion(t *testing.T) {
	t.Parallel()
	runWithBlockedLearner(t, func(t *testing.T, c cluster[*counter], release func()) {
		const reads = 500
		var readers sync.WaitGroup
		for range reads {
			readers.Go(func() { wantCount(t, c, 0, "a", 1) })
		}
		release()
		readers.Wait()
		// Questions of local callers all have the same kind.
		sample := regexp.MustCompile(`paxos_messages_stepped_total\{.*kind="` + paxos.KindLocal.String() + `".* (\d+)`).
			FindStringSubmatch(c.Hosts[0].Do(paxos.LearnerRole, "GET /metrics", "").Body)
		if sample == nil {
			t.Fatal("the learner does not count its questions")
		}
		if questions, _ := strconv.Atoi(sample[1]); questions > reads/2 {
			t.Errorf("%d reads have asked %v questions", reads, questions)
		}
	})
}

func TestReadsOfOneTurnKeepTheirTimeouts(t *testing.T) {
	t.Parallel()
	runWithBlockedLearner(t, func(t *testing.T, c cluster[*counter], release func()) {
		const roundTrip = 200 * time.Millisecond
		for _, other := range c.Hosts[1:] {
			c.SetLink(c.Hosts[0], other, memnet.Link{Delay: roundTrip})
		}
		var readers sync.WaitGroup
		begun := time.Now()
		readers.Go(func() {
			err := c.replica(0).Read(timeoutCtx(t, roundTrip*3/4), func() { t.Error("f was called") })
			wantErrorText(t, err, "no quorum")
		})
		readers.Go(func() { wantCount(t, c, 0, "a", 1) })
		release()
		readers.Wait()
		if took := time.Since(begun); took > roundTrip*5/4 {
			t.Errorf("the read with the long timeout took %v of simulated time, so it was repeated", took)
		}
	})
}

func TestReadWithoutADeadlineEndsAfterAMinute(t *testing.T) {
	t.Parallel()
	runCluster(t, withReplicas(3, "--request-timeout=10s"), newCounter, func(t *testing.T, c cluster[*counter]) {
		c.Hosts[1].Stop()
		c.Hosts[2].Stop()
		begun := time.Now()
		err := c.replica(0).Read(t.Context(), func() { t.Error("f was called") })
		wantErrorText(t, err, "no quorum")
		took := time.Since(begun)
		if !errors.Is(err, context.DeadlineExceeded) || took.Round(time.Second) != time.Minute {
			t.Errorf("after %v of simulated time: %v", took, err)
		}
	})
}

// A caller that stayed counted as waking would hold back every later call.
func TestLoneCallIsNotHeldAfterAbandonedCalls(t *testing.T) {
	t.Parallel()
	runWithBlockedLearner(t, func(t *testing.T, c cluster[*counter], release func()) {
		r := c.replica(0)
		var callers sync.WaitGroup
		for _, limit := range []time.Duration{time.Millisecond, testTimeout} {
			for range 100 {
				callers.Go(func() { _, _ = r.Propose(timeoutCtx(t, limit), []byte("b")) })
				callers.Go(func() { _ = r.Read(timeoutCtx(t, limit), func() {}) })
			}
		}
		c.Sleep(20 * time.Millisecond)
		release()
		callers.Wait()
		c.Sleep(time.Second)
		begun := time.Now()
		propose(t, r, "c")
		wantCount(t, c, 0, "c", 1)
		if took := time.Since(begun); took >= 5*time.Millisecond {
			t.Errorf("a proposal and a read took %v of simulated time", took)
		}
	})
}
