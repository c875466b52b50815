//go:build full

package release

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/cluster/local"
	"paxos/internal/wire/nodeclient"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// compiled holds the programs that tests have asked for, by commit.
var compiled struct {
	sync.Mutex
	dir      string
	programs map[string]Programs
}

// TestMain removes the programs.
func TestMain(m *testing.M) {
	code := m.Run()
	if err := os.RemoveAll(compiled.dir); err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	os.Exit(code)
}

// buildOnce returns the programs of a commit. The first caller builds them.
func buildOnce(t *testing.T, commit string, build func(testing.TB, string) Programs) Programs {
	t.Helper()
	compiled.Lock()
	defer compiled.Unlock()
	if compiled.dir == "" {
		dir, err := os.MkdirTemp("", "release")
		testutil.Must(t, err)
		compiled.dir, compiled.programs = dir, map[string]Programs{}
	}
	if _, ok := compiled.programs[commit]; !ok {
		compiled.programs[commit] = build(t, filepath.Join(compiled.dir, commit))
	}
	return compiled.programs[commit]
}

// todaysPrograms returns the programs of the working tree.
func todaysPrograms(t *testing.T) Programs { return buildOnce(t, "today", BuildToday) }

func lastRelease(t *testing.T) Programs { return buildOnce(t, Last().Commit, Last().Build) }

// mixedCluster is a cluster in which each process can run a different release.
type mixedCluster struct {
	*harness.Cluster
	t        *testing.T
	wrapper  string                  // the script that starts a node with its program
	programs map[paxos.NodeID]string // by process
}

// newStoppedCluster returns a cluster of which no node runs yet. All processes have the given programs.
func newStoppedCluster(t *testing.T, p Programs, o local.Options) *mixedCluster {
	t.Helper()
	dir := t.TempDir()
	m := &mixedCluster{t: t, wrapper: filepath.Join(dir, "node"), programs: map[paxos.NodeID]string{}}
	o.Dir, o.PortOffset, o.Program = filepath.Join(dir, "cluster"), ports.Offset(t), []string{"sh", m.wrapper}
	m.Cluster = harness.New(t, o)
	m.setPrograms(p, m.processes()...)
	return m
}

// startCluster returns a new cluster that takes writes, and has at least the last release's version.
func startCluster(t *testing.T, p Programs, o local.Options) *mixedCluster {
	t.Helper()
	m := newStoppedCluster(t, p, o)
	m.Boot(2 * time.Minute)
	m.AwaitVersion(Last().Version)
	m.startAndAwaitReady()
	return m
}

// processes returns the nodes or machines, in the order in which docs/operate/upgrade.md replaces them.
func (m *mixedCluster) processes() (list []paxos.NodeID) {
	for _, role := range []paxos.RoleName{paxos.AcceptorRole, paxos.LearnerRole, paxos.ClientRole, paxos.ProposerRole} {
		for _, id := range m.IDs(role) {
			if process := local.ProcessOf(id); !slices.Contains(list, process) {
				list = append(list, process)
			}
		}
	}
	return list
}

// services returns the addresses of the client services.
func (m *mixedCluster) services() (addresses []string) {
	for _, n := range m.NodesWithRole(paxos.ClientRole) {
		addresses = append(addresses, n.Address)
	}
	return addresses
}

// setPrograms sets the programs with which these processes start from now on.
func (m *mixedCluster) setPrograms(p Programs, processes ...paxos.NodeID) {
	for _, id := range processes {
		m.programs[id] = p.Ctl
	}
	script := "case $3 in\n" // the arguments begin with ROLE --id ID, or machine --machine NAME
	for id, program := range m.programs {
		script += fmt.Sprintf("%s) exec '%s' node \"$@\" ;;\n", id, program)
	}
	testutil.Must(m.t, os.WriteFile(m.wrapper, []byte(script+"esac\n"), 0o600))
}

// addFlags gives further flags to the nodes that start from now on.
func (m *mixedCluster) addFlags(flags ...string) {
	o := m.Options
	o.Args = slices.Concat(o.Args, flags)
	m.SetOptions(o)
}

// stop ends these processes gracefully, or all if there are none.
func (m *mixedCluster) stop(processes ...paxos.NodeID) {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(m.t.Context(), testutil.Patience)
	defer cancel()
	testutil.Must(m.t, m.Stop(ctx, local.NodesOf(processes...)...))
}

// restartWith restarts a process with other programs, as a rolling upgrade does. It first waits until the process is
// safe to stop, and afterwards until the process is ready.
func (m *mixedCluster) restartWith(process paxos.NodeID, p Programs) {
	m.t.Helper()
	nodes := local.NodesOf(process)
	m.awaitSafeToStop(process)
	m.stop(process)
	m.setPrograms(p, process)
	testutil.Must(m.t, m.Start(nodes...))
	for _, id := range nodes {
		m.await(id, string(id)+" is ready", m.whyNotReady)
	}
}

// awaitSafeToStop waits until the cluster can do without a process.
func (m *mixedCluster) awaitSafeToStop(process paxos.NodeID) {
	m.t.Helper()
	for _, id := range local.NodesOf(process) {
		m.await(id, string(id)+" is safe to stop", m.whyNotStoppable)
	}
}

// startAndAwaitReady starts all nodes, and waits until they take writes.
func (m *mixedCluster) startAndAwaitReady() { m.BootReady(2 * time.Minute) }

// awaitEqualSnapshots waits until all learners return the same snapshot.
func (m *mixedCluster) awaitEqualSnapshots() {
	m.t.Helper()
	store := m.Store()
	m.Await(testutil.Patience, "the learners' states are equal", func() bool {
		sums := map[string]bool{}
		for _, n := range m.NodesWithRole(paxos.LearnerRole) {
			s, err := client.NodeClientOf(store).Snapshot(m.t.Context(), n.Address,
				nodeclient.SnapshotOptions{})
			testutil.Must(m.t, err)
			sum := sha256.New()
			_, err = s.WriteTo(sum)
			testutil.Must(m.t, err)
			s.Close()
			if s.Config.IsZero() || s.Cluster.IsZero() {
				m.t.Fatalf("the snapshot of %s lacks its cluster or configuration: %+v", n.ID, s)
			}
			sums[string(sum.Sum(nil))] = true
		}
		return len(sums) == 1
	})
}

// await waits until whyNot returns "" for the node. On a timeout, the failure shows the last reason.
func (m *mixedCluster) await(id paxos.NodeID, what string, whyNot func(paxos.NodeID) string) {
	m.t.Helper()
	var last string
	done := func() bool { last = whyNot(id); return last == "" }
	if err := harness.Until(m.t.Context(), time.Minute, what, done); err != nil {
		m.t.Fatalf("%v: %s; %s: %+v", err, last, id, m.State(id))
	}
}

// whyNotReady returns why a node is not ready, or "".
func (m *mixedCluster) whyNotReady(id paxos.NodeID) string {
	if _, err := m.Read(id, "/readyz"); err != nil {
		return err.Error()
	}
	return ""
}

// whyNotStoppable returns why a node cannot be stopped now, or "". As in scripts/lib/turns.sh, all other acceptors must
// answer the leader, and the other learners must be ready.
func (m *mixedCluster) whyNotStoppable(id paxos.NodeID) string {
	switch n, _ := m.Node(id); n.Role {
	case paxos.AcceptorRole:
		for _, p := range m.NodesWithRole(paxos.ProposerRole) {
			var l client.Leader
			if m.Get(p.ID, "/leader", &l) && l.Leading {
				for _, seen := range l.Acceptors {
					if seen.Node != id && !seen.Answering {
						return fmt.Sprintf("%s gets no answer from %s", p.ID, seen.Node)
					}
				}
				return ""
			}
		}
		return "nobody leads"
	case paxos.LearnerRole:
		for _, other := range m.IDs(paxos.LearnerRole) {
			if why := m.whyNotReady(other); other != id && why != "" {
				return why
			}
		}
	}
	return ""
}
