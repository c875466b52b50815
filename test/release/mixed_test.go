//go:build full

package release

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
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

// forReleases runs a test in parallel for each of the releases, with that release's programs and today's.
func forReleases(t *testing.T, list []Release, test func(t *testing.T, old, now Programs)) {
	t.Parallel()
	for _, r := range list {
		t.Run(r.Commit, func(t *testing.T) {
			t.Parallel()
			test(t, compile(t, r.Commit, r.Build), today(t))
		})
	}
}

// mixed is a cluster in which some nodes are of the release.
type mixed struct {
	*harness.Cluster
	t        *testing.T
	switchTo func(old ...paxos.NodeID)
}

// start starts a cluster whose nodes are of the release if they are named, else today's.
func start(t *testing.T, old, now Programs, o local.Options, ids ...paxos.NodeID) *mixed {
	t.Helper()
	m := stopped(t, old, now, o, ids...)
	m.begin()
	return m
}

// stopped is a cluster of which no node runs yet.
func stopped(t *testing.T, old, now Programs, o local.Options, ids ...paxos.NodeID) *mixed {
	t.Helper()
	dir := t.TempDir()
	wrapper := filepath.Join(dir, "node")
	m := &mixed{t: t, switchTo: func(ids ...paxos.NodeID) {
		var script strings.Builder
		script.WriteString("case \" $* \" in\n")
		for _, id := range ids {
			fmt.Fprintf(&script, "*' --id %s '*|*' --id=%s '*) exec '%s' node \"$@\" ;;\n", id, id, old.Ctl)
		}
		fmt.Fprintf(&script, "esac\nexec '%s' node \"$@\"\n", now.Ctl)
		testutil.Must(t, os.WriteFile(wrapper, []byte(script.String()), 0o600))
	}}
	m.switchTo(ids...)
	o.Dir, o.PortOffset, o.Program = filepath.Join(dir, "cluster"), ports.Offset(t), []string{"sh", wrapper}
	m.Cluster = harness.New(t, o)
	return m
}

// begin starts all nodes, and waits until they take writes.
func (m *mixed) begin() { m.BootReady(2 * time.Minute) }

// alike waits until both learners have written the same snapshot.
func (m *mixed) alike() {
	m.t.Helper()
	users, err := client.New([]string{m.Of(paxos.ClientRole)[0].Address})
	testutil.Must(m.t, err)
	defer users.Close()
	var seen [2][sha256.Size]byte
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		for i, n := range m.Of(paxos.LearnerRole) {
			// As a backup does, from learners of the release too.
			s, err := users.Snapshot(m.t.Context(), n.Address)
			testutil.Must(m.t, err)
			sum := sha256.New()
			_, err = s.WriteTo(sum)
			testutil.Must(m.t, err)
			s.Close()
			if s.Config.IsZero() || s.Cluster.IsZero() {
				m.t.Fatalf("%s does not say whose state it has: %+v", n.ID, s)
			}
			seen[i] = [sha256.Size]byte(sum.Sum(nil))
		}
		if seen[0] == seen[1] {
			return
		}
	}
	m.t.Fatalf("the learners' states differ: %x, %x", seen[0], seen[1])
}

// work runs each user's program at each client service, all at once, and kills the leader
// meanwhile.
func (m *mixed) work(round int, old, now Programs, clients []local.Node) {
	m.t.Helper()
	type end struct {
		name string
		out  []byte
		err  error
	}
	ends := make(chan end, 4)
	for i, p := range []Programs{old, now} {
		for j := range clients {
			name := fmt.Sprintf("round%d-%d-%d", round, i, j)
			c := exec.CommandContext(m.t.Context(), p.User, name, clients[j].Address)
			go func() {
				out, err := c.CombinedOutput()
				ends <- end{name, bytes.TrimSpace(out), err}
			}()
		}
	}
	ctx, cancel := context.WithTimeout(m.t.Context(), time.Minute)
	defer cancel()
	leader, err := m.WaitLeader(ctx)
	testutil.Must(m.t, err)
	testutil.Must(m.t, m.Kill(leader))
	for range cap(ends) {
		if e := <-ends; e.err != nil {
			m.t.Errorf("%s: %v: %s", e.name, e.err, e.out)
		}
	}
	testutil.Must(m.t, m.Start(leader))
}
