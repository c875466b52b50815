package node_test

import (
	"strings"
	"testing"
	"time"

	"paxos/client/api"
	"paxos/internal/node"
	"paxos/paxos"
)

func TestReleaseWatchJudgesTheOtherLearners(t *testing.T) {
	report := func(v api.ClusterVersion, caughtUp, hasStream bool) node.LearnerReport {
		health := &api.Health{ClusterVersion: &v, State: map[string]bool{"caught_up": caughtUp}}
		return node.LearnerReport{ID: "l2", Health: health, HasStream: hasStream}
	}
	// A letter stands for the report of one second.
	reports := map[rune]node.LearnerReport{
		'a': {ID: "l2"},                                                                      // absent
		's': {ID: "l2", HasStream: true},                                                     // silent
		't': report(api.ClusterVersion{Version: 5, Oldest: paxos.OldestVersion}, true, true), // this release
		'r': report(api.ClusterVersion{Version: 1}, false, true),                             // replaying
		'o': report(api.ClusterVersion{Version: 5}, false, false),                            // release 5, alone
		'4': report(api.ClusterVersion{Version: 4}, true, true),                              // at version 4
		'5': report(api.ClusterVersion{Version: 5}, true, false),                             // at version 5
		'6': report(api.ClusterVersion{Version: paxos.OldestVersion}, true, true),            // raised
	}
	// Each verdict is a character: + means clear, ? means that more reports are needed, and ! that the node must exit.
	for name, c := range map[string]struct{ reports, verdicts string }{
		"an absent learner counts as new":         {"a", "+"},
		"this release is not in the way":          {"t", "+"},
		"release 5 without a quorum is absent":    {"o", "+"},
		"a silent learner is awaited for a while": {"ssssss", "?????+"},
		"a replaying learner ends no node":        {"rrrrrrrr6", "????????+"},
		"a late report ends no node":              {"56", "?+"},
		"a climbing cluster ends no node":         {"444455556", "????????+"},
		"an old version that stays":               {"555555", "?????!"},
		"a missed answer raises nothing":          {"55a5a5", "?????!"},
		"a keeper that has stopped":               {"5aaaaa", "?????+"},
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
