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

// compile returns the programs of a commit. The first caller builds them.
func compile(t *testing.T, commit string, build func(testing.TB, string) Programs) Programs {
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

func today(t *testing.T) Programs { return compile(t, "today", BuildToday) }

func lastRelease(t *testing.T) Programs { return compile(t, Last().Commit, Last().Build) }

// mixed is a cluster in which each process has its own program.
type mixed struct {
	*harness.Cluster
	t        *testing.T
	wrapper  string                  // the script that starts a node with its program
	programs map[paxos.NodeID]string // by process
}

// stopped returns a cluster of which no node runs yet. All processes have the given programs.
func stopped(t *testing.T, p Programs, o local.Options) *mixed {
	t.Helper()
	dir := t.TempDir()
	m := &mixed{t: t, wrapper: filepath.Join(dir, "node"), programs: map[paxos.NodeID]string{}}
	o.Dir, o.PortOffset, o.Program = filepath.Join(dir, "cluster"), ports.Offset(t), []string{"sh", m.wrapper}
	m.Cluster = harness.New(t, o)
	m.use(p, m.processes()...)
	return m
}

// start returns a new cluster that takes writes, and has at least the last release's version.
func start(t *testing.T, p Programs, o local.Options) *mixed {
	t.Helper()
	m := stopped(t, p, o)
	m.Boot(2 * time.Minute)
	m.AwaitVersion(Last().Version)
	m.begin()
	return m
}

// processes returns the nodes or machines, in the order in which docs/operate/upgrade.md replaces them.
func (m *mixed) processes() (list []paxos.NodeID) {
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
func (m *mixed) services() (addresses []string) {
	for _, n := range m.Of(paxos.ClientRole) {
		addresses = append(addresses, n.Address)
	}
	return addresses
}

// use sets the programs with which these processes start from now on.
func (m *mixed) use(p Programs, processes ...paxos.NodeID) {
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
func (m *mixed) addFlags(flags ...string) {
	o := m.Options
	o.Args = slices.Concat(o.Args, flags)
	m.SetOptions(o)
}

// stop ends these processes gracefully, or all if there are none.
func (m *mixed) stop(processes ...paxos.NodeID) {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(m.t.Context(), testutil.Patience)
	defer cancel()
	testutil.Must(m.t, m.Stop(ctx, local.NodesOf(processes...)...))
}

// replace restarts a process with other programs, as a rolling upgrade does. It waits until the cluster can do without
// the process, and afterwards until the process is ready.
func (m *mixed) replace(process paxos.NodeID, p Programs) {
	m.t.Helper()
	nodes := local.NodesOf(process)
	m.awaitSpare(process)
	m.stop(process)
	m.use(p, process)
	testutil.Must(m.t, m.Start(nodes...))
	for _, id := range nodes {
		m.await(id, string(id)+" is ready", m.ready)
	}
}

// awaitSpare waits until the cluster can do without a process.
func (m *mixed) awaitSpare(process paxos.NodeID) {
	m.t.Helper()
	for _, id := range local.NodesOf(process) {
		m.await(id, string(id)+" can be missed", m.spare)
	}
}

// begin starts all nodes, and waits until they take writes.
func (m *mixed) begin() { m.BootReady(2 * time.Minute) }

// alike waits until all learners give the same snapshot.
func (m *mixed) alike() {
	m.t.Helper()
	store := m.Store()
	m.Await(testutil.Patience, "the learners' states are equal", func() bool {
		sums := map[string]bool{}
		for _, n := range m.Of(paxos.LearnerRole) {
			s, err := store.Snapshot(m.t.Context(), n.Address)
			testutil.Must(m.t, err)
			sum := sha256.New()
			_, err = s.WriteTo(sum)
			testutil.Must(m.t, err)
			s.Close()
			if s.Config.IsZero() || s.Cluster.IsZero() {
				m.t.Fatalf("%s does not say whose state it has: %+v", n.ID, s)
			}
			sums[string(sum.Sum(nil))] = true
		}
		return len(sums) == 1
	})
}

// await waits until why returns no objection about the node.
func (m *mixed) await(id paxos.NodeID, what string, why func(paxos.NodeID) string) {
	m.t.Helper()
	var last string
	done := func() bool { last = why(id); return last == "" }
	if err := harness.Until(m.t.Context(), time.Minute, what, done); err != nil {
		m.t.Fatalf("%v: %s; %s: %+v", err, last, id, m.State(id))
	}
}

// ready returns why a node is not ready, or "".
func (m *mixed) ready(id paxos.NodeID) string {
	if _, err := m.Read(id, "/readyz"); err != nil {
		return err.Error()
	}
	return ""
}

// spare says why a node cannot be stopped, as scripts/lib/turns.sh does: the leader must
// hear all other acceptors, and the other learners must be ready.
func (m *mixed) spare(id paxos.NodeID) string {
	switch n, _ := m.Node(id); n.Role {
	case paxos.AcceptorRole:
		for _, p := range m.Of(paxos.ProposerRole) {
			var l client.Leader
			if m.Get(p.ID, "/leader", &l) && l.Leading {
				for _, seen := range l.Acceptors {
					if seen.Node != id && !seen.Answering {
						return fmt.Sprintf("%s does not hear %s", p.ID, seen.Node)
					}
				}
				return ""
			}
		}
		return "nobody leads"
	case paxos.LearnerRole:
		for _, other := range m.IDs(paxos.LearnerRole) {
			if why := m.ready(other); other != id && why != "" {
				return why
			}
		}
	}
	return ""
}
