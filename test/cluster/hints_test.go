//go:build full

package cluster

// A hint is a message of paxosctl, a log or an HTTP response that tells an operator what to do. Each test causes a
// fault, waits for the hint that names its remedy, and follows that advice. runHintScenario first writes hintKeys keys,
// and at the end checks that the cluster serves and still has them.

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/internal/base/exit"
	"paxos/paxos"
	"paxos/test/support/testcluster"
)

const (
	hintKeys    = 20
	hintTimeout = 2 * time.Minute
)

// runHintScenario runs a scenario on a cluster with some keys. Afterwards the cluster must serve, and still have those
// keys.
func runHintScenario(t *testing.T, o testcluster.Options, scenario func(c *driver)) {
	o.Flags = append(o.Flags, "--heal-after=2s")
	t.Parallel()
	testcluster.Run(t, o, func(t *testing.T, cluster *testcluster.Cluster) {
		c := newDriver(t, cluster)
		if !o.Stopped {
			c.putHintKeys()
		}
		scenario(c)
		c.awaitServing()
		c.wantNumbered(0, hintKeys)
	})
}

// machinesWithoutTLS returns the options of the given number of machines, without TLS. 0 means ten separate nodes.
func machinesWithoutTLS(machines int, flags ...string) testcluster.Options {
	return testcluster.Options{Machines: machines, Flags: flags}
}

// nodesWithoutTLS returns the options of ten separate nodes, without TLS.
func nodesWithoutTLS(flags ...string) testcluster.Options { return machinesWithoutTLS(0, flags...) }

func (c *driver) putHintKeys() {
	c.awaitServing()
	for i := range hintKeys {
		c.must(c.firstClientService().Put(numberedKey(i), numberedValue(i)).Err())
	}
	c.cluster.Sleep(time.Second) // until all nodes have the keys
}

func (c *driver) firstClientService() *testcluster.Host { return c.cluster.With(paxos.ClientRole)[0] }

func (c *driver) awaitServing() {
	c.t.Helper()
	c.awaitText("a write", "200", func() string { return fmt.Sprint(c.firstClientService().Put("probe", "v").Status) })
	for _, h := range c.cluster.Hosts {
		c.awaitText(h.Name+"'s readiness", "<nil>", func() string { return fmt.Sprint(h.Ready()) })
	}
	c.awaitCtl("explain", exit.OK, "")
}

// awaitText calls read until its result contains part. source names it in the failure message.
func (c *driver) awaitText(source, part string, read func() string) {
	c.t.Helper()
	c.cluster.Within(hintTimeout, source, func() error {
		if got := read(); !strings.Contains(strings.Join(strings.Fields(got), " "), part) {
			c.cluster.Sleep(time.Second)
			return fmt.Errorf("want %q, got:\n%s", part, got[max(0, len(got)-3000):])
		}
		return nil
	})
}

// awaitCtlHint repeats a command until it prints a hint.
func (c *driver) awaitCtlHint(line, part string) {
	c.t.Helper()
	c.awaitText("paxosctl "+line, part, func() string { _, out := c.ctl(line); return out })
}

// awaitHTTPHint repeats a request until the answer has a hint.
func (c *driver) awaitHTTPHint(id paxos.NodeID, line, part string) {
	c.t.Helper()
	c.awaitText(line, part, func() string { return c.host(id).Do(roleInName(id), line, "v").Body })
}

func (c *driver) awaitLogHint(id paxos.NodeID, part string) {
	c.t.Helper()
	c.awaitText(string(id)+"'s log", part, c.host(id).Log)
}

// wantExitHint starts a host, whose process must end with a hint.
func (c *driver) wantExitHint(id paxos.NodeID, part string) {
	c.t.Helper()
	c.start(id)
	if err := c.host(id).Wait(); !strings.Contains(fmt.Sprint(err), part) {
		c.t.Fatalf("%s ends without %q: %v", id, part, err)
	}
}

// restart stops these hosts in turn, or else all hosts, and starts each with further flags.
func (c *driver) restart(flags string, ids ...paxos.NodeID) {
	for _, h := range c.hosts(ids...) {
		if h.Running() {
			h.Stop()
		}
		h.Flags = append(h.Flags, strings.Fields(flags)...)
		h.Start()
		c.cluster.Sleep(2 * time.Second)
	}
}

// restartWiped starts these hosts, or else all hosts, with new data directories.
func (c *driver) restartWiped(ids ...paxos.NodeID) {
	c.kill(ids...)
	for _, h := range c.hosts(ids...) {
		h.Wipe()
	}
	c.start(ids...)
}

func (c *driver) backUp(flags string) (file string) {
	file = filepath.Join(c.t.TempDir(), "backup")
	c.awaitCtl("backup "+flags+" "+file, exit.OK, "")
	return file
}

func TestHintsOnProposers(t *testing.T) {
	runHintScenario(t, nodesWithoutTLS(), func(c *driver) {
		for _, h := range c.cluster.With(paxos.ProposerRole) {
			c.must(h.Do(h.Role, "POST /hold?for=30m", "").Err())
		}
		c.awaitHTTPHint("proposer1", "POST /hold?for=long", "DELETE /hold ends a hold")
		c.awaitCtlHint("explain", "DELETE /hold at")
		for _, h := range c.cluster.With(paxos.ProposerRole) {
			c.must(h.Do(h.Role, "DELETE /hold", "").Err())
		}

		c.awaitCtl("member remove proposer1 proposer2", exit.OK, "")
		c.awaitCtlHint("member remove proposer3", "or restart a retired one")
		c.restart("", "proposer1")
		c.awaitCtl("member remove proposer3", exit.OK, "")
		c.remove("proposer2", "proposer3")
	})
}

func TestHintsOnMembers(t *testing.T) {
	runHintScenario(t, nodesWithoutTLS(), func(c *driver) {
		c.awaitCtlHint("member remove client2", "which keeps nothing: stop it")
		c.remove("client2")

		c.awaitCtlHint("explain --can-stop acceptor1,acceptor2", "stop one at a time")
		for _, id := range []paxos.NodeID{"acceptor1", "acceptor2"} {
			c.awaitCtl("explain --can-stop "+string(id), exit.OK, "")
			c.stop(id)
			c.awaitText("a write", "200",
				func() string { return fmt.Sprint(c.firstClientService().Put("probe", "v").Status) })
			c.start(id)
		}

		c.awaitCtlHint("member add acceptor4", "start it with a new data directory, and with the address")
		c.add("acceptor4")
		c.kill("learner2")
		c.cluster.Sleep(time.Minute)
		c.awaitCtlHint("member add acceptor4", "start or replace them first")
		c.start("learner2")
		c.awaitCtl("member add acceptor4", exit.OK, "")

		c.mustCtl("member remove acceptor3")
		c.awaitCtlHint("member add acceptor3", "its disk has left for good")
		c.restartWiped("acceptor3")
		c.awaitCtl("member add acceptor3", exit.OK, "")
	})
}

func TestHintsOnListsBeforeInit(t *testing.T) {
	runHintScenario(t, testcluster.Options{Stopped: true}, func(c *driver) {
		c.host("acceptor3").Flags = []string{"--acceptors=acceptor2,acceptor3"}
		c.start()
		c.awaitCtlHint("explain", "start all nodes with the same list of acceptors")
		c.awaitCtlHint("init --timeout 5s", "or all single nodes with the same --acceptors")
		c.restart("--acceptors=acceptor1,acceptor2,acceptor3")
		c.awaitCtl("init", exit.OK, "")
		c.putHintKeys()
	})
}

func TestHintOnAMachineInTheDirectoryOfASingleNode(t *testing.T) {
	runHintScenario(t, nodesWithoutTLS(), func(c *driver) {
		m := c.cluster.AddHost("m1", "")
		m.Flags = []string{"--machines=m1=" + m.HostName(),
			"--join=" + c.firstClientService().Address(testcluster.GossipPort),
			"--acceptors=acceptor1,acceptor2,acceptor3", "--learners=learner1,learner2"}
		m.Disk = c.host("learner1").CopyDisk()
		c.wantExitHint("m1", "give the machine a new directory")
		m.Wipe()
		c.start("m1")
		c.awaitCtl("member add m1", exit.OK, "")
	})
}

func TestHintOnTheTLSRequirementOfAPlainCluster(t *testing.T) {
	runHintScenario(t, machinesWithoutTLS(3), func(c *driver) {
		m1 := c.host("m1")
		rule := m1.Dir(paxos.AcceptorRole) + "/tls-required"
		c.stop("m1")
		f, err := m1.Disk.Create(rule)
		c.must(err)
		_, err = f.WriteAt([]byte("all 0\n"), 0)
		c.must(err)
		c.must(f.Close())
		c.wantExitHint("m1", "If the other nodes run without TLS, delete that file")
		c.must(m1.Disk.Remove(rule))
		c.start("m1")
	})
}

func TestHintsOnMemory(t *testing.T) {
	runHintScenario(t, testcluster.Options{Machines: 1, Memory: 32 << 20}, func(c *driver) {
		c.asSpaceCluster().putLargeValues(130)
		m1 := c.firstClientService()
		c.must(m1.Consul("GET /v1/kv/large/?recurse", "").Want(http.StatusRequestEntityTooLarge, ""))
		c.awaitCtlHint("explain", "give the nodes more memory")
		c.awaitLogHint("m1", "Give the nodes more memory")
		m1.Limits.Memory = 512 << 20
		c.restart("")
		c.cluster.Await("the read", func() error { return m1.Consul("GET /v1/kv/large/?recurse", "").Err() })
	})
}

func TestHintsOnConnections(t *testing.T) {
	runHintScenario(t, testcluster.Options{Machines: 1}, func(c *driver) {
		m1 := c.firstClientService()
		m1.Limits.Files = 400
		c.restart("")
		var leaked []*http.Response
		for range 400 {
			r, err := c.cluster.HTTP.Get(m1.URL(testcluster.Port(paxos.ClientRole)) + "/watch?key=k")
			if err == nil && r.StatusCode == http.StatusOK {
				leaked = append(leaked, r)
			} else if err == nil {
				c.must(r.Body.Close())
				break
			}
		}
		c.awaitHTTPHint("m1-client", "PUT /kv/k", "raise this node's memory or ulimit -n")
		c.awaitCtlHint("explain", "make the heaviest caller close some")
		for _, r := range leaked {
			c.must(r.Body.Close())
		}
		c.awaitServing()
	})
}

func TestHintOnANodeThatAloneNeedsCertificates(t *testing.T) {
	runHintScenario(t, testcluster.Options{Machines: 3, TLS: true, Flags: []string{"--dns-listen="}}, func(c *driver) {
		c.cluster.Isolate(c.host("m1"))
		c.restart("--tls-require=certificates", "m1")
		c.awaitCtlHint("explain --endpoints "+c.host("m2").URL(testcluster.Port(paxos.ClientRole)),
			"start all nodes with --tls-require certificates")
		c.restart("--tls-require=certificates")
		c.cluster.Heal()
	})
}

func TestHintOfRecoverForReplicas(t *testing.T) {
	t.Parallel()
	runHistory(t, 3, true, func(r *historyRun) {
		c := newDriver(r.t, r.Cluster)
		r.mustWrite(c.host("m1"), hintKeys)
		c.restartWiped("m2", "m3")
		c.awaitCtlHint("recover", "start all replicas with new directories, and run paxosctl restore")
		backup := c.backUp("--stale")
		c.restartWiped()
		c.awaitCtl("restore "+backup, exit.OK, "")
		r.mustWrite(c.host("m2"), 1)
		r.awaitServing(3)
	})
}

func TestHintOnARootWithoutAPassword(t *testing.T) {
	runHintScenario(t, machinesWithoutTLS(1), func(c *driver) {
		c.mustCtl("user add root --no-password")
		c.mustCtl("user grant-role root root")
		c.awaitCtlHint("auth enable", "first give root a password")
		password := filepath.Join(c.t.TempDir(), "password")
		c.must(os.WriteFile(password, []byte("secret"), 0o600))
		c.mustCtl("user passwd root --new-password-file " + password)
		c.mustCtl("auth enable")
		c.mustCtl("auth disable --user root --password-file " + password)
	})
}

func (c *driver) asSpaceCluster() spaceCluster {
	return spaceCluster{c.cluster, c.t, c.firstClientService(), c.cluster.With(paxos.LearnerRole)[0]}
}
