//go:build full

package cluster

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"paxos/internal/base/exit"
	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// awaitAncestors waits until all learners and client services name these ancestors, and returns their cluster.
func (c *driver) awaitAncestors(want ...paxos.ClusterID) (cluster paxos.ClusterID) {
	c.t.Helper()
	for _, role := range []paxos.RoleName{paxos.LearnerRole, paxos.ClientRole} {
		for _, h := range c.cluster.With(role) {
			c.cluster.Within(5*time.Second, "the ancestors at "+h.Name, func() error {
				health, err := h.Health(role)
				if err != nil || health.AncestorsPending || !slices.Equal(health.Ancestors, want) {
					return fmt.Errorf("%v, pending: %t, want %v: %v", health.Ancestors, health.AncestorsPending, want,
						err)
				}
				cluster = health.Cluster
				return nil
			})
		}
	}
	return cluster
}

// restoreAs restores a source onto new hosts.
func (c *driver) restoreAs(o testcluster.Options, source string) *driver {
	o.Stopped = true
	next := newDriver(c.t, c.cluster.NewCluster(o))
	next.cluster.Start()
	next.awaitCtl("restore "+source, exit.OK, "")
	return next
}

func (c *driver) newBackup() string {
	name := filepath.Join(c.t.TempDir(), "backup")
	c.mustCtl("backup " + name)
	return name
}

func TestAncestorsFollowRestoresAndRecoveries(t *testing.T) {
	for _, values := range []string{"--values=memory", "--values=disk"} {
		t.Run(values, func(t *testing.T) {
			runWithDriver(t, machinesWithoutTLS(1, values), func(t *testing.T, c *driver) {
				c.cluster.Sleep(5 * time.Second) // until the values have moved to disk
				first := c.awaitAncestors()

				c = c.restoreAs(nodesWithoutTLS(values), c.newBackup())
				second := c.awaitAncestors(first)

				c.loseDisks(c.IDs(paxos.AcceptorRole)...)
				c.runRecovery("")
				third := c.awaitAncestors(second, first) // the client services have not restarted
				c.restartWith()
				c.awaitAncestors(second, first)

				c = c.restoreAs(machinesWithoutTLS(3, values), c.newBackup())
				c.awaitAncestors(third, second, first)

				// A snapshot for etcd has the ancestors of its cluster, but not that cluster's id.
				etcd, err := saveEtcdSnapshot(t, c.cluster.Hosts[0], "")
				testutil.Must(t, err)
				c.restoreAs(machinesWithoutTLS(3, values), etcd).awaitAncestors(third, second, first)
			})
		})
	}
}

func TestAncestorsArePendingWithoutAState(t *testing.T) {
	runWithDriver(t, machinesWithoutTLS(1), func(t *testing.T, c *driver) {
		first := c.awaitAncestors()
		c = c.restoreAs(nodesWithoutTLS(), c.newBackup())
		learners, service := c.cluster.With(paxos.LearnerRole), c.cluster.With(paxos.ClientRole)[0]
		c.kill(c.IDs(paxos.LearnerRole)...)
		c.loseDisks(learners[0].ID(paxos.LearnerRole))
		service.Kill()
		service.Start()
		c.cluster.Sleep(10 * time.Second)
		for _, h := range []*testcluster.Host{learners[0], service} {
			if health, err := h.Health(h.Role); err != nil || health.Cluster.IsZero() || !health.AncestorsPending {
				t.Errorf("%s says %+v: %v", h, health, err)
			}
		}
		learners[1].Start()
		c.awaitAncestors(first)
	})
}
