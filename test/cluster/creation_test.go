//go:build full

package cluster

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/internal/disk/snapshot"
	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// firstVersionBackup writes a backup of cluster version 1 with one key, and returns its name.
func firstVersionBackup(t *testing.T) string {
	machine := kv.New()
	put := kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "old", Value: "v"}}}}
	_, err := machine.Apply(paxos.Entry{Slot: 1, Value: paxos.Value{Commands: []paxos.Command{
		{Session: 1, Sequence: 1, Admitted: 1, Body: kv.Encode(kv.Open{})},
		{Session: 1, Sequence: 2, Admitted: 1, Body: kv.Encode(put)},
	}}})
	testutil.Must(t, err)
	var backup bytes.Buffer
	_, err = snapshot.Write(&backup, snapshot.Header{Cluster: paxos.ClusterID{8}, Slot: 1}, machine.View())
	name := filepath.Join(t.TempDir(), "backup")
	testutil.Must(t, err, os.WriteFile(name, backup.Bytes(), 0o600))
	return name
}

// startFirstWrite retries a put in the background while the cluster is unavailable, and returns a channel with the
// result. The put has a TTL, which old cluster versions do not support.
func startFirstWrite(c *driver) <-chan error {
	host, written := c.cluster.With(paxos.ClientRole)[0], make(chan error, 1)
	go func() {
		for end := time.Now().Add(time.Minute); ; c.cluster.Sleep(10 * time.Millisecond) {
			got := host.Do(paxos.ClientRole, "PUT /kv/first?ttl=1h", "v")
			if got.Status != 0 && got.Status != http.StatusServiceUnavailable || time.Now().After(end) {
				written <- got.Err()
				return
			}
		}
	}()
	return written
}

// However a cluster is created, it must start at the newest cluster version, which is paxos.Reads. It must not wait for
// --raise-after, the delay of an ordinary upgrade.
func TestClusterStartsAtTheNewestVersion(t *testing.T) {
	initialise := func(c *driver) { c.mustCtl("init") }
	postInit := func(c *driver) { c.must(c.host("m1").Do(paxos.AcceptorRole, "POST /init", "").Err()) }
	restore := func(c *driver) {
		c.mustCtl("restore " + firstVersionBackup(c.t))
		c.must(c.cluster.With(paxos.ClientRole)[0].Get("old").Want(http.StatusOK, "v"))
	}
	for name, variant := range map[string]struct {
		machines int
		create   func(*driver)
	}{
		"init of nodes":       {0, initialise},
		"init of machines":    {3, initialise},
		"POST /init":          {3, postInit},
		"a machine by itself": {1, func(*driver) {}},
		"restore to nodes":    {0, restore},
		"restore to machines": {3, restore},
	} {
		for _, after := range []time.Duration{0, time.Hour} {
			t.Run(fmt.Sprint(name, ", ", after), func(t *testing.T) {
				o := machinesWithoutTLS(variant.machines, fmt.Sprint("--raise-after=", after))
				o.Stopped = true
				runWithDriver(t, o, func(_ *testing.T, c *driver) {
					c.cluster.Start()
					written := startFirstWrite(c)
					c.cluster.Sleep(2 * time.Second)
					variant.create(c)
					c.must(<-written)
					c.AwaitVersion(paxos.Reads)
				})
			})
		}
	}
}

func TestInitAndRestoreWaitForNodesThatStart(t *testing.T) {
	for _, machines := range testutil.Sample(t, 1, []int{0, 3}) {
		for _, line := range testutil.Sample(t, 2, []string{"init", "init --timeout 20s", "restore"}) {
			t.Run(fmt.Sprint(machines, " machines, ", line), func(t *testing.T) {
				words := strings.Fields(line)
				if line == "restore" {
					words = append(words, firstVersionBackup(t))
				}
				runWithDriver(t, testcluster.Options{Machines: machines, Stopped: true}, func(t *testing.T, c *driver) {
					run, ended := c.cluster.PreparePaxosctl(words...), make(chan testcluster.Result, 1)
					go func() { ended <- run(t.Context()) }()
					learners := c.cluster.With(paxos.LearnerRole)
					last := learners[len(learners)-1]
					c.cluster.Sleep(2 * time.Second)
					for _, h := range c.cluster.Except(last) {
						h.Start()
					}
					c.cluster.Sleep(13 * time.Second)
					last.Start()
					if r := <-ended; r.Code != 0 {
						t.Fatal(r)
					}
					c.must(<-startFirstWrite(c))
				})
			})
		}
	}
}

// Learners that are killed before their first snapshot have a state of version 1, while the client services remember
// the newest version.
func TestClusterIsRecoveredAtTheNewestVersion(t *testing.T) {
	for _, after := range []time.Duration{0, time.Hour} {
		t.Run(fmt.Sprint(after), func(t *testing.T) {
			runWithDriver(t, nodesWithoutTLS(fmt.Sprint("--raise-after=", after)), func(_ *testing.T, c *driver) {
				c.kill(c.IDs(paxos.LearnerRole)...)
				c.loseDisks(c.IDs(paxos.AcceptorRole)...)
				c.start(c.IDs(paxos.LearnerRole)...)
				c.runRecovery("--allow-older")
				c.must(<-startFirstWrite(c))
				c.AwaitVersion(paxos.Reads)
			})
		})
	}
}

// The running learner must not wait for the absent learner, nor for a proposer that has just died.
func TestClusterStartsThoughNodesDieJustAfterInit(t *testing.T) {
	runWithDriver(t, testcluster.Options{Stopped: true}, func(_ *testing.T, c *driver) {
		c.cluster.Start()
		c.cluster.Sleep(2 * time.Second)
		c.must(c.host("acceptor1").Do(paxos.AcceptorRole, "POST /init", "").Err())
		c.cluster.Isolate(c.hosts("learner2", "acceptor3", "proposer3")...)
		c.must(<-startFirstWrite(c))
	})
}

// paxosctl init asks the acceptors that gossip has found so far, which may lack the first one.
func TestInitWithTLSWorksAtAnyAcceptor(t *testing.T) {
	t.Parallel()
	o := testcluster.Options{Machines: 3, TLS: true, GossipKey: true, Stopped: true}
	testcluster.Run(t, o, func(_ *testing.T, c *testcluster.Cluster) {
		c.Start()
		c.Await("init at the last acceptor", func() error {
			return c.Host("m3").Do(paxos.AcceptorRole, "POST /init", "").Want(http.StatusOK, `"done"`)
		})
	})
}
