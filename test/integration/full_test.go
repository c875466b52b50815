//go:build release

package integration

import (
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/paxos"
)

// The journals of these acceptors reach their limit long before a snapshot is due. Deletes and compaction must still
// succeed, and then writes must be accepted again.
func TestFullDiskAcceptsWritesAfterDeletesAndCompaction(t *testing.T) {
	t.Parallel()
	const limit, size = 16 << 20, 200 << 10
	c := startCluster(t, "--disk-limit-bytes", strconv.Itoa(limit), "--segment-bytes", strconv.Itoa(1<<20))
	value := strings.Repeat("v", size)
	put := func(key string) int { return c.Call(http.MethodPut, "client1", "/kv/"+key, value) }
	for round := range 2 {
		full, unknown := false, 0
		for n := 0; n < 20*limit/size && !full; n++ {
			switch code := put("a"); code {
			case http.StatusOK:
			case http.StatusInsufficientStorage:
				full = true
			case http.StatusGatewayTimeout: // a refused put is sent again, and may be on its way when its time ends
				if unknown++; unknown > 2 {
					t.Fatalf("round %d, put %d: the third put with an unknown outcome", round, n)
				}
			default:
				t.Fatalf("round %d, put %d: status %d", round, n, code)
			}
		}
		if !full {
			t.Logf("round %d: the journals were truncated before they filled up", round)
		} else if round == 0 {
			c.checkFullDisksNamePath()
		}
		if code := c.Call(http.MethodDelete, "client1", "/kv/a", ""); code != http.StatusOK {
			t.Fatalf("a full disk refuses a delete: status %d", code)
		}
		c.Within(5*time.Second, "a write is accepted again", func() bool { return put("b") == http.StatusOK })
	}
	var truncated int
	for _, id := range c.IDs(paxos.AcceptorRole) {
		var h struct {
			State struct{ Floor paxos.Slot }
		}
		if c.Get(id, "/health", &h) && h.State.Floor > 1 {
			truncated++
		}
	}
	if truncated < 2 {
		t.Errorf("%d acceptors have truncated their logs, want at least 2: the disks never filled up", truncated)
	}
	c.CheckAlive()
}

// checkFullDisksNamePath checks that each acceptor that still reports a full disk also names the disk's path.
func (c *cluster) checkFullDisksNamePath() {
	for _, id := range c.IDs(paxos.AcceptorRole) {
		var h client.Health
		if c.Get(id, "/health", &h) && h.Disk != nil && h.Disk.Full && !strings.Contains(h.Disk.Why, h.Disk.Path) {
			c.t.Errorf("%s does not name its disk: %+v", id, h.Disk)
		}
	}
}
