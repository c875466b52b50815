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

// A cluster of ten separate nodes is converted to three machines, with the commands of docs/operate/machines.md.
// Writers and readers run throughout, first at the old client services and then at the machines, and none may fail.
func TestMachinesTakeOverFromTenNodesUnderLoad(t *testing.T) {
	t.Parallel()
	const oldMembers = "acceptor1 acceptor2 acceptor3 learner1 learner2 proposer1 proposer2 proposer3"
	c, written := startCluster(t), harness.Written{}
	c.AwaitVersion(paxos.MachinesVersion)
	c.PutNew(written, 50)
	oldLoad := c.StartCheckedLoad()
	for _, line := range []string{"local add m1 m2 m3", "member add m1 m2 m3", "member remove " + oldMembers} {
		c.mustCtl(line)
		oldLoad.Progress()
	}
	machines, o := c.clone(), c.Options
	o.Removed = []paxos.NodeID{"client1", "client2"}
	machines.SetOptions(o)
	newLoad := machines.StartCounters("moved/")
	oldLoad.End("at the old client services")
	c.mustCtl("local remove client1 client2 " + oldMembers)
	newLoad.End("at the machines")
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
	c := startClusterAsGiven(t, local.Options{Machines: 3, TLS: true})
	c.enableUsers("served")
	c.mustCtl("put secret 1")
	for _, id := range c.IDs(paxos.ClientRole) {
		c.CheckServes(id, string(id))
		if status := c.status(id, "/kv/secret"); status != http.StatusForbidden {
			t.Errorf("%s: user %s reads a forbidden key with status %d, want 403", id, users.Name, status)
		}
	}
	c.mustCtl("local add m4")
	c.mustCtl("member replace m1=m4")
	c.mustCtl("local remove m1")
	c.mustCtl("local kill m2")
	c.CheckServes("m4-client", "with the vote of a new machine")
}
