//go:build unix

package transport

import (
	"testing"

	"paxos/test/support/testutil"
)

func TestAcceptedStreamIsAlsoWrittenDirectly(t *testing.T) {
	n := newTestNode(t)
	dial(t, n, "proposer9", "")
	testutil.Until(t, "the stream", func() bool {
		n.hub.mu.RLock()
		in := n.hub.inbound["proposer9"]
		n.hub.mu.RUnlock()
		if len(in) == 0 {
			return false
		}
		in[0].queue.mu.Lock()
		defer in[0].queue.mu.Unlock()
		return in[0].queue.writer != nil
	})
}
