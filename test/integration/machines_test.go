//go:build release

package integration

import (
	"net/http"
	"testing"

	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/users"
)

// The commands are those of docs/operate/machines.md.
func TestMachinesTakeOverFromTenNodesUnderLoad(t *testing.T) {
	t.Parallel()
	const members = "acceptor1 acceptor2 acceptor3 learner1 learner2 proposer1 proposer2 proposer3"
	c, written := startCluster(t), harness.Written{}
	c.AwaitVersion(paxos.MachinesVersion)
	c.PutNew(written, 50)
	old := c.StartCheckedLoad()
	for _, line := range []string{"local add m1 m2 m3", "member add m1 m2 m3", "member remove " + members} {
		c.mustCtl(line)
		old.Progress()
	}
	machines, o := c.clone(), c.Options
	o.Removed = []paxos.NodeID{"client1", "client2"}
	machines.SetOptions(o)
	moved := machines.StartCounters("moved/")
	old.End("at the old client services")
	c.mustCtl("local remove client1 client2 " + members)
	moved.End("at the machines")
	c.AwaitMachines("m1", "m2", "m3")
	c.CheckWritten(written)
	c.AwaitEqualStates()

	before := c.Keys()
	c.must(c.Kill())
	c.must(c.Start())
	c.CheckKeys(before)
}

func TestMachinesWithTLSAndUsers(t *testing.T) {
	t.Parallel()
	c := startExactCluster(t, local.Options{Machines: 3, TLS: true})
	c.enableUsers("served")
	c.mustCtl("put secret 1")
	for _, id := range c.IDs(paxos.ClientRole) {
		c.CheckServes(id, string(id))
		if status := c.status(id, "/kv/secret"); status != http.StatusForbidden {
			t.Errorf("%s answers %s, who may not read the key, with %d", id, users.Name, status)
		}
	}
	c.mustCtl("local add m4")
	c.mustCtl("member replace m1=m4")
	c.mustCtl("local remove m1")
	c.mustCtl("local kill m2")
	c.CheckServes("m4-client", "with the vote of a new machine")
}
