package node_test

import (
	"strings"
	"testing"
	"time"

	"paxos/client/api"
	"paxos/internal/node"
	"paxos/paxos"
)

// A ReleaseWatch decides from the other learners' reports whether a node of an earlier release keeps the cluster below
// paxos.OldestVersion. If so, this node must exit.
func TestReleaseWatchJudgesTheOtherLearners(t *testing.T) {
	report := func(v api.ClusterVersion, caughtUp, hasStream bool) node.LearnerReport {
		health := &api.Health{ClusterVersion: &v, State: map[string]bool{"caught_up": caughtUp}}
		return node.LearnerReport{ID: "l2", Health: health, HasStream: hasStream}
	}
	// Each letter stands for the report that learner l2 gives in one second.
	reports := map[rune]node.LearnerReport{
		'a': {ID: "l2"},                                                                      // not running
		's': {ID: "l2", HasStream: true},                                                     // connected, no answer
		't': report(api.ClusterVersion{Version: 5, Oldest: paxos.OldestVersion}, true, true), // runs this release
		'r': report(api.ClusterVersion{Version: 1}, false, true),                             // replays its log
		'o': report(api.ClusterVersion{Version: 5}, false, false),                            // old, not connected
		'4': report(api.ClusterVersion{Version: 4}, true, true),                              // old release, version 4
		'5': report(api.ClusterVersion{Version: 5}, true, false),                             // old release, version 5
		'6': report(api.ClusterVersion{Version: 6, Oldest: 6}, true, true),                   // last release, held back
		'7': report(api.ClusterVersion{Version: 7, Oldest: 6}, true, true),                   // last release, raised
	}
	// Each verdict is a character: + means clear, ? means that more reports are needed, and ! that the node must exit.
	for name, c := range map[string]struct{ reports, verdicts string }{
		"an absent learner does not block":        {"a", "+"},
		"this release does not block":             {"t", "+"},
		"an unconnected old release is ignored":   {"o", "+"},
		"a silent learner is awaited for a while": {"ssssss", "?????+"},
		"no exit while a learner replays":         {"rrrrrrrr7", "????????+"},
		"no exit if a raise is reported late":     {"67", "?+"},
		"no exit while the version rises":         {"444455557", "????????+"},
		"exit if the old version stays":           {"666666", "?????!"},
		"exit despite missed answers":             {"55a5a5", "?????!"},
		"clear once the old learner has stopped":  {"5aaaaa", "?????+"},
	} {
		var watch node.ReleaseWatch
		verdicts, now := "", time.Now()
		for i, letter := range c.reports {
			isClear, err := watch.Judge([]node.LearnerReport{reports[letter]}, now.Add(time.Duration(i)*time.Second))
			switch {
			case err != nil && strings.Contains(err.Error(), "paxosctl version --raise"):
				verdicts += "!"
			case isClear:
				verdicts += "+"
			default:
				verdicts += "?"
			}
		}
		if verdicts != c.verdicts {
			t.Errorf("%s: the verdicts on %s are %s, want %s", name, c.reports, verdicts, c.verdicts)
		}
	}
}
