package diagnose

import (
	"strings"
	"testing"
)

func TestQuorumSummaryMentionsAcceptorsThatOnlyTheLeaderHears(t *testing.T) {
	for want, q := range map[string]quorum{
		"3 vote, 1 more may fail":                                 {Needed: 2, Voting: 3, Tolerated: 1},
		"1 votes, 0 more may fail":                                {Needed: 2, Voting: 1},
		"2 vote and the leader hears others too, 1 more may fail": {Needed: 2, Voting: 2, Tolerated: 1},
	} {
		if got := q.summary(); !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
