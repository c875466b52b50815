package session_test

import (
	"strings"
	"testing"

	"paxos/internal/session"
	"paxos/paxos"
)

// The own learner runs in the session's process. The user gets its result, even if other learners report sooner, unless
// it is overdue, stopped or not a member. In the names of the cases, "it" is the own learner.
func TestOwnLearnerDecidesTheResult(t *testing.T) {
	seeds := paxos.Seeds{Acceptors: config.Acceptors, Learners: []paxos.NodeID{"l1", "l2", "l3"}}
	for name, c := range map[string]struct {
		own     paxos.NodeID
		stopped bool
		steps   string // LEARNER=RESULT, or a long wait; only the last step must settle the command
	}{
		"it is slower than a broken one":   {"l1", false, "l3=bad l1=good"},
		"it is slower than two others":     {"l1", false, "l3=bad l2=bad l1=good"},
		"it is overdue, and one answers":   {"l1", false, "l3=bad wait l3=bad l1=good"},
		"it is overdue, and two differ":    {"l1", false, "wait l3=bad l2=good l1=good"},
		"it is overdue, and two agree":     {"l1", false, "l2=good l3=good wait l2=good"},
		"it is stopped, and two agree":     {"l1", true, "l3=good l2=good"},
		"it is stopped, and another stops": {"l1", true, "l3=bad l2=good l3=bad wait l2=good"},
		"it is not a member":               {"l4", false, "l3=bad l2=good l1=good"},
	} {
		t.Run(name, func(t *testing.T) {
			d := &fixture{t: t, s: session.New(session.Config{Node: "c1", Seeds: seeds, Session: sessionID,
				SurveyTicks: 2,
				ProbeTicks:  2, ResendTicks: resendTicks, RetryTicks: retryTicks, MaxPending: maxPending,
				MaxBytes: maxBytes, OwnLearner: c.own, OwnLearnerStopped: func() bool { return c.stopped }})}
			d.adoptCluster()
			d.deliver("l1", paxos.Notify{Applied: 5})
			d.deliver("c1", paxos.Directory{Proposers: []paxos.NodeID{"p1"}, Leader: "p1"})
			d.submit("u1", "x", 1000)
			d.flush()
			d.takeOnlyPropose()
			for step := range strings.FieldsSeq(c.steps) {
				if got := d.takeAnswers("u1"); len(got) > 0 {
					t.Fatalf("before %s the user got %q", step, got[0].Outcome.Result)
				}
				if learner, result, ok := strings.Cut(step, "="); ok {
					o := outcome(1)
					o.Result = []byte(result)
					d.deliver(paxos.NodeID(learner), paxos.Notify{Applied: 10, Outcomes: []paxos.Outcome{o}})
				} else if d.tick(30); len(d.takeProposes()) == 0 {
					t.Fatal("no copy was sent, so a learner that installed a snapshot would never report")
				}
			}
			if got := d.takeOnlyAnswer("u1").Outcome.Result; string(got) != "good" {
				t.Errorf("the user got %q", got)
			}
		})
	}
}
