package diagnose

import (
	"strings"
	"testing"

	"paxos/client/api"
)

func TestAccessIsClosedOnlyIfAllNodesSaySo(t *testing.T) {
	learner := func(tls, users string) api.Health { return api.Health{TLSEnforced: tls, Users: users} }
	// Each case maps the expected start of the verdict to the nodes' health reports.
	for want, healths := range map[string][]api.Health{
		"unknown: no node":                               {},
		"unknown: no learner":                            {learner("all", "")},
		"closed: callers need a user":                    {learner("all", "enabled"), learner("all", "pending")},
		"closed: callers need a user, and may":           {learner("nodes", "enabled")},
		"closed: only operators":                         {learner("all", "pending")},
		"closed: only operators are served, until users": {learner("all", "missing")},
		"closed: callers need a certificate": {
			{TLSEnforced: "certificates", NeedsCertificate: true, Users: "disabled"}},
		"closed: only nodes and operators": {{TLSEnforced: "all", Custom: true}},
		"open: whoever":                    {learner("all", "enabled"), learner("all", "disabled")},
		"open: without TLS":                {learner("all", "enabled"), learner("none", "")},
		"open: every program":              {{Access: "loopback", Users: "disabled"}},
		"callers need a user, but gossip":  {{TLSEnforced: "all", Users: "enabled", PlainGossip: true}},
	} {
		var nodes []NodeStatus
		for _, h := range healths {
			nodes = append(nodes, NodeStatus{Health: &h})
		}
		if got := findAccess(nodes); !strings.HasPrefix(got.Sentence, want) ||
			got.Closed != strings.HasPrefix(want, "closed") {
			t.Errorf("want %q, got %+v", want, got)
		}
	}
}
