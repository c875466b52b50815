package cluster

import (
	"io"
	"strings"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/replica"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// cutBound is the guaranteed time from a cut or its repair until users are served and the health indicators are
// correct.
const cutBound = 5 * time.Second

// checkRepairedSplit cuts off the last two hosts for a while. All must serve within cutBound of the repair.
func checkRepairedSplit(t *testing.T, machines int, duration time.Duration) {
	testcluster.Run(t, testcluster.Options{Machines: machines}, func(t *testing.T, c *testcluster.Cluster) {
		others := c.Except(c.Leader())
		c.Isolate(others[len(others)-2:]...)
		c.Sleep(duration)
		c.Heal()
		c.Sleep(cutBound)
		for _, h := range c.With(paxos.ClientRole) {
			testutil.Must(t, h.Put("k?timeout=100ms", "v").Err(), h.Get("k?timeout=100ms").Err(), h.Ready())
		}
	})
}

// statelessMachine is a state machine that returns each command.
type statelessMachine struct{}

func (statelessMachine) Apply(command []byte) []byte { return command }

func (statelessMachine) Snapshot(io.Writer) error { return nil }

func (statelessMachine) Restore(io.Reader) error { return nil }

// replica.Open must wait for its host's name to appear in DNS, and fail if it never does.
func TestOpenWaitsForItsOwnName(t *testing.T) {
	o := testcluster.Options{Machines: 3, Names: true, Stopped: true,
		StateMachine: func(string) replica.StateMachine { return statelessMachine{} }}
	testcluster.Run(t, o, func(t *testing.T, c *testcluster.Cluster) {
		late := c.Hosts[0]
		c.Net.SetName(late.HostName())
		late.Start()
		if err := late.Wait(); err == nil || !strings.Contains(err.Error(), "m1.test: no such host") {
			t.Errorf("with a name that never resolves, Open returns %v", err)
		}
		late.Start()
		c.Sleep(30 * time.Second)
		c.Net.SetName(late.HostName(), late.IP)
		c.Start()
		c.Init()
		_, err := late.Replica().Propose(t.Context(), []byte("x"))
		testutil.Must(t, err)
	})
}
