//go:build release

package release

import (
	"net/http"
	"os/exec"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/outsider"
	"paxos/test/support/testutil"
)

// TestClosedClusterServesNoOutsiderDuringAnUpgrade enables users on a cluster of the last release, which closes it to
// callers without a credential. Such a caller, the outsider, tries all ports while the machines are upgraded to today's
// tree, rolled back and upgraded again, and while the cluster version is raised.
func TestClosedClusterServesNoOutsiderDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	old, today := lastRelease(t), todaysPrograms(t)
	m := newStoppedCluster(t, old, local.Options{Machines: 3, TLS: true})
	m.Boot(2 * time.Minute)
	files, _ := m.TLS()
	operator, err := files.Config()
	testutil.Must(t, err)
	m.Connect(&http.Transport{TLSClientConfig: operator}, func() []client.Option {
		return []client.Option{client.WithTLS(operator)}
	})
	m.AwaitVersion(Last().Version)
	m.startAndAwaitReady()
	m.addFlags("--raise-after=0")
	asOperator := func(p Programs, args ...string) {
		command := exec.CommandContext(t.Context(), p.Ctl, args...)
		command.Env = append(command.Environ(), "PAXOS_DATA="+m.Options.Dir)
		if out, err := command.CombinedOutput(); err != nil {
			t.Fatalf("paxosctl %q: %v\n%s", args, err, out)
		}
	}
	asOperator(old, "put", "private", "v")
	asOperator(old, "auth", "enable", "--add-root")
	m.awaitEqualSnapshots()

	o := outsider.Start(t, outsider.Options{Ports: m.ports(), Pause: 200 * time.Millisecond})
	defer o.Stop()
	for _, p := range []Programs{today, old, today} {
		for _, process := range m.processes() {
			m.restartWith(process, p)
			o.TryAll()
		}
	}
	asOperator(today, "version", "--raise")
	m.AwaitVersion(paxos.Reads) // the newest version
	o.TryAll()
	if keys, err := m.Store().Count(harness.Context(t), client.Prefix("p")); keys.Count != 1 {
		t.Errorf("%d keys begin with p, want only private: %v", keys.Count, err)
	}
}

func (m *mixedCluster) ports() (list []outsider.Port) {
	for _, n := range m.Nodes() {
		list = append(list, outsider.Port{API: n.Role, Address: n.Address})
		if n.Role == paxos.ClientRole {
			list = append(list, outsider.Port{API: outsider.Etcd, Address: n.Etcd},
				outsider.Port{API: outsider.Consul, Address: n.Consul})
		}
	}
	return list
}
