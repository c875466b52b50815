package diagnose

import (
	"fmt"
	"slices"

	"paxos/client/api"
	"paxos/internal/security/access"
	"paxos/internal/security/tlsnet"
	"paxos/paxos"
)

// accessVerdict says who gets the cluster's data, as far as the nodes that answer tell.
type accessVerdict struct {
	// Closed is set if no caller without a credential gets or changes a key.
	Closed   bool   `json:"closed"`
	Sentence string `json:"sentence"`
}

const seeSecurity = "; docs/operate/security.md says how to close it"

func findAccess(nodes []NodeStatus) accessVerdict {
	var healths []*api.Health
	for _, n := range nodes {
		if n.Health != nil {
			healths = append(healths, n.Health)
		}
	}
	some := func(has func(*api.Health) bool) bool { return slices.ContainsFunc(healths, has) }
	all := func(has func(*api.Health) bool) bool { return !some(func(h *api.Health) bool { return !has(h) }) }
	says := func(users string) bool { return some(func(h *api.Health) bool { return h.Users == users }) }
	hasTLS := all(func(h *api.Health) bool { return tlsnet.Requirement(h.TLSEnforced).Exceeds(tlsnet.RequireNone) })
	who := "whoever reaches a port"
	if all(func(h *api.Health) bool { return access.Mode(h.Access) == access.Loopback }) {
		who = "every program on the nodes' host"
	}
	switch {
	case len(healths) == 0:
		return accessVerdict{Sentence: "unknown: no node answers"}
	case !hasTLS && says(api.UsersEnabled):
		return accessVerdict{Sentence: "open: without TLS between the nodes, " + who + " can bypass the users" +
			seeSecurity}
	case hasTLS && all(func(h *api.Health) bool { return h.Custom }):
		return closedAccess(healths, "only nodes and operators get the state")
	case all(func(h *api.Health) bool { return h.NeedsCertificate }):
		return closedAccess(healths, "callers need a certificate")
	case !hasTLS || says(api.UsersDisabled):
		return accessVerdict{Sentence: "open: " + who + " can read and change all data" + seeSecurity}
	case says(api.UsersEnabled):
		return closedAccess(healths, "callers need a user")
	case says(api.UsersPending):
		return closedAccess(healths, "only operators are served, until a learner has the newest users")
	}
	return accessVerdict{Sentence: "unknown: no learner says whether users are enabled"}
}

func closedAccess(healths []*api.Health, how string) accessVerdict {
	if slices.ContainsFunc(healths, func(h *api.Health) bool { return h.PlainGossip }) {
		return accessVerdict{Sentence: how + ", but gossip has no key, so a backup is enough to forge a login" +
			seeSecurity}
	}
	if slices.ContainsFunc(healths, func(h *api.Health) bool { return h.TLSEnforced == string(tlsnet.RequireNodes) }) {
		how += ", and may connect without TLS"
	}
	return accessVerdict{Closed: true, Sentence: "closed: " + how}
}

// CheckNewCluster is access.CheckNewCluster for the nodes that answer. advice names the ways out of its error.
func CheckNewCluster(nodes []NodeStatus) (isClosed bool, advice string, err error) {
	modes, isReplica := map[paxos.NodeID]access.Mode{}, false
	for _, n := range nodes {
		if n.Health != nil {
			modes[n.ID], isReplica = access.Mode(n.Health.Access), n.Health.Custom
		}
	}
	isClosed, err = access.CheckNewCluster(modes)
	return isClosed, access.Advice(isReplica), err
}

// consentRemedy returns what must be done before these nodes can make a cluster, or "".
func consentRemedy(nodes []NodeStatus) string {
	if _, advice, err := CheckNewCluster(nodes); err != nil {
		return fmt.Sprintf("first %s: %v", advice, err)
	}
	return ""
}
