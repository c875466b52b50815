//go:build full

package cluster

import (
	"errors"
	"strings"
	"testing"

	"paxos/internal/base/exit"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// The cluster is split in two, and recovered on one side. In each case, at is the host that runs paxosctl, cut lists
// the hosts on the other side, and add those of them that must be wiped and added again.
func TestRecoveryAtOneOfTwoSitesSaysHowTheOtherJoins(t *testing.T) {
	for _, site := range []struct {
		machines            int
		at, flags, cut, add string
	}{
		{3, "m1", "--onto=m1 --without=m2,m3", "m2 m3", "m2 m3"},
		{0, "client1", "--onto=acceptor1 --without=learner2", "proposer3 client2 acceptor2 acceptor3 learner2",
			"acceptor2 acceptor3 learner2"},
	} {
		testcluster.Run(t, testcluster.Options{Machines: site.machines}, func(t *testing.T, c *testcluster.Cluster) {
			at := c.Host(site.at)
			wantCtl := func(line string, code int, text string) (printed string) {
				t.Helper()
				c.Await(line, func() error {
					got := at.Paxosctl(strings.Fields(line)...)
					if printed = got.Out + got.Err; got.Code != code || !strings.Contains(printed, text) {
						return errors.New(got.String())
					}
					return nil
				})
				return printed
			}
			testutil.Must(t, at.Put("k", "v").Err(), at.Get("k").Err())
			c.Sleep(testcluster.SettleTime) // all learners have the key, and gossip has spread the nodes
			var other []*testcluster.Host
			for name := range strings.FieldsSeq(site.cut) {
				other = append(other, c.Host(name))
			}
			c.Isolate(other...)
			wantCtl("recover --accept-loss "+site.flags, exit.OK, "takes the place")
			c.Heal()

			add := "member add " + site.add
			if got := wantCtl("explain", exit.OK, add); strings.Contains(got, "paxosctl recover") {
				t.Errorf("explain still suggests a recovery: %s", got)
			}
			wantCtl("recover", exit.Conflict, add)
			for name := range strings.FieldsSeq(site.add) {
				c.Host(name).Kill()
				c.Host(name).Wipe()
			}
			c.Start()
			wantCtl(add, exit.OK, "")
			c.AwaitReady()
			testutil.Must(t, at.Get("k").Err())
		})
	}
}
