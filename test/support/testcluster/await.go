package testcluster

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"paxos/paxos"
)

// SettleTime is the time in which a cluster must settle after a start, a fault or a repair.
const SettleTime = 5 * time.Second

// OneOfEach returns an Options.Nodes with one node of each role.
func OneOfEach() map[paxos.RoleName]int {
	return map[paxos.RoleName]int{
		paxos.ProposerRole: 1, paxos.AcceptorRole: 1, paxos.LearnerRole: 1, paxos.ClientRole: 1,
	}
}

// Until fails the test unless a condition holds within SettleTime.
func (c *Cluster) Until(what string, condition func() bool) {
	c.t.Helper()
	c.Within(SettleTime, fmt.Sprintf("%q", what), func() error {
		if !condition() {
			return errors.New("the condition is false")
		}
		return nil
	})
}

// AwaitLog fails the test unless the host's log contains text within SettleTime.
func (h *Host) AwaitLog(text string) {
	h.cluster.t.Helper()
	h.cluster.Until(h.Name+" logs "+text, func() bool { return strings.Contains(h.Log(), text) })
}

// Want returns an error unless the response has the given status and its body contains text.
func (r Response) Want(status int, text string) error {
	if r.Status != status || !strings.Contains(r.Body, text) {
		return fmt.Errorf("got %v, want %d with %q", r, status, text)
	}
	return nil
}
