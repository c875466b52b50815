package diagnose

import (
	"fmt"
	"slices"

	"paxos/client/api"
	"paxos/internal/base/human"
	"paxos/internal/security/access"
	"paxos/internal/security/tlsnet"
	"paxos/paxos"
)

// accessVerdict says who can access the cluster's data, judged from the nodes that answer.
type accessVerdict struct {
	// Closed is set if a caller needs a credential to read or change a key.
	Closed   bool   `json:"closed"`
	Sentence string `json:"sentence"`
}

const seeSecurity = "; docs/operate/security.md says how to close it"

// findAccess derives the verdict from the TLS and user settings in the nodes' health reports. Health.Custom marks a
// node that replicates a program's own state machine instead of the key-value store.
func findAccess(nodes []NodeStatus) accessVerdict {
	var healths []*api.Health
	for _, n := range nodes {
		if n.Health != nil {
			healths = append(healths, n.Health)
		}
	}
	anyNode := func(has func(*api.Health) bool) bool { return slices.ContainsFunc(healths, has) }
	allNodes := func(has func(*api.Health) bool) bool { return !anyNode(func(h *api.Health) bool { return !has(h) }) }
	anyUsers := func(users string) bool { return anyNode(func(h *api.Health) bool { return h.Users == users }) }
	hasTLS := allNodes(func(h *api.Health) bool {
		return tlsnet.Requirement(h.TLSEnforced).Exceeds(tlsnet.RequireNone)
	})
	anyone := "whoever reaches a port"
	if allNodes(func(h *api.Health) bool { return access.Mode(h.Access) == access.Loopback }) {
		anyone = "every program on the nodes' host"
	}
	switch {
	case len(healths) == 0:
		return accessVerdict{Sentence: "unknown: no node answers"}
	case !hasTLS && anyUsers(api.UsersEnabled):
		return accessVerdict{Sentence: "open: without TLS between the nodes, " + anyone + " can bypass the users" +
			seeSecurity}
	case hasTLS && allNodes(func(h *api.Health) bool { return h.Custom }):
		return closedAccess(healths, "only nodes and operators get the state")
	case allNodes(func(h *api.Health) bool { return h.NeedsCertificate }):
		return closedAccess(healths, "callers need a certificate")
	case !hasTLS || anyUsers(api.UsersDisabled):
		return accessVerdict{Sentence: "open: " + anyone + " can read and change all data" + seeSecurity}
	case anyUsers(api.UsersEnabled):
		return closedAccess(healths, "callers need a user")
	case anyUsers(api.UsersPending):
		return closedAccess(healths, "only operators are served, until a learner has the newest users")
	case anyUsers(api.UsersMissing):
		return closedAccess(healths, "only operators are served, until users are enabled")
	}
	return accessVerdict{Sentence: "unknown: no learner says whether users are enabled"}
}

// closedAccess returns the verdict for a cluster that needs credentials, which requirement describes. If gossip is not
// encrypted, the cluster counts as open all the same.
func closedAccess(healths []*api.Health, requirement string) accessVerdict {
	if slices.ContainsFunc(healths, func(h *api.Health) bool { return h.PlainGossip }) {
		return accessVerdict{Sentence: requirement + ", but gossip has no key, so a backup is enough to forge a login" +
			seeSecurity}
	}
	if slices.ContainsFunc(healths, func(h *api.Health) bool { return h.TLSEnforced == string(tlsnet.RequireNodes) }) {
		requirement += ", and may connect without TLS"
	}
	return accessVerdict{Closed: true, Sentence: "closed: " + requirement}
}

// CheckNewCluster calls access.CheckNewCluster for the nodes that answer. advice says how to resolve its error.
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

// newClusterAccessRemedy returns what the operator must change before these nodes may form a cluster, or "".
func newClusterAccessRemedy(nodes []NodeStatus) string {
	if _, advice, err := CheckNewCluster(nodes); err != nil {
		return fmt.Sprintf("first %s: %v", advice, err)
	}
	return ""
}

// suggestUsers names the nodes that wait for an operator to enable users.
func (e *Explanation) suggestUsers() {
	var waiting []paxos.NodeID
	for _, x := range slices.Concat(e.Learners, e.Clients) {
		if x.Health != nil && x.Health.Users == api.UsersMissing {
			waiting = append(waiting, x.ID)
		}
	}
	if len(waiting) > 0 {
		e.addRemedy("", fmt.Sprintf("only operators are served at %s, because users are not enabled: %s",
			human.List(waiting), access.UsersAdvice))
	}
}
