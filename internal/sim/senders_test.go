//go:build full

package sim

import (
	"fmt"
	"testing"

	"paxos/internal/node/transport"
	"paxos/paxos"
)

// If a node's certificate names its role, streams accept only the messages that transport.RoleSends lists for that
// role. The test checks that list against the messages that simulated nodes really send, in both directions.
func TestSendersMatchTheRolesThatStreamsExpect(t *testing.T) {
	roles := []paxos.RoleName{paxos.ProposerRole, paxos.AcceptorRole, paxos.LearnerRole, paxos.ClientRole}
	missing := map[string]bool{}
	for _, role := range roles {
		for kind := range paxos.Kind(paxos.KindCount) {
			if transport.RoleSends(role, kind) {
				missing[fmt.Sprintf("%s sends %s", role, kind)] = true
			}
		}
	}
	delete(missing, "acceptor sends init") // the simulated operator asks the first acceptor, so none passes it on
	for seed := uint64(1); seed <= 20 || len(missing) > 0 && seed <= 1000; seed++ {
		s := Draw(seed)
		w := newWorld(&s, nil)
		// The hook sees every message that is sent, and drops none.
		w.drop = func(e paxos.Envelope) bool {
			if from := w.byID[e.From]; from != nil && w.byID[e.To] != nil {
				if kind := e.Message.Kind(); transport.RoleSends(from[0].role, kind) {
					delete(missing, fmt.Sprintf("%s sends %s", from[0].role, kind))
				} else {
					t.Errorf("seed %d: %s sends %s to %s", seed, e.From, kind, e.To)
				}
			}
			return false
		}
		w.run()
	}
	if len(missing) > 0 {
		t.Errorf("allowed messages that were never sent: %v", missing)
	}
}
