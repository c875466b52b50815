package gossip

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

// TestMain fails the package when a stopped node leaves a goroutine behind.
func TestMain(m *testing.M) {
	testutil.SetParallel(16)
	code := m.Run()
	left := ""
	for deadline := time.Now().Add(10 * time.Second); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		if left = leakedGoroutine(); left == "" {
			os.Exit(code)
		}
	}
	fmt.Fprintf(os.Stderr, "goroutines left behind:\n%s\n", left)
	os.Exit(1)
}

func leakedGoroutine() string {
	buf := make([]byte, 1<<20)
	for g := range bytes.SplitSeq(buf[:runtime.Stack(buf, true)], []byte("\n\n")) {
		if bytes.Contains(g, []byte("memberlist.")) || bytes.Contains(g, []byte("gossip.(*")) {
			return string(g)
		}
	}
	return ""
}

// recordingLog is a Log that keeps its lines.
type recordingLog struct {
	mu    sync.Mutex
	lines []string
}

func (r *recordingLog) put(level, format string, args []any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lines = append(r.lines, level+" "+fmt.Sprintf(format, args...))
}

func (r *recordingLog) Debugf(format string, args ...any) { r.put("debug", format, args) }
func (r *recordingLog) Infof(format string, args ...any)  { r.put("info", format, args) }
func (r *recordingLog) Warnf(format string, args ...any)  { r.put("warn", format, args) }

// has reports whether some line contains all parts.
func (r *recordingLog) has(parts ...string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.lines, func(line string) bool {
		return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(line, part) })
	})
}

func testOptions(id paxos.NodeID, role paxos.RoleName, rest string, seeds ...string) Options {
	return Options{
		Node: id, Role: role, Bind: "127.0.0.1:0", REST: rest, Label: "test", Seeds: seeds,
		RejoinInterval: 500 * time.Millisecond, Fast: true,
	}
}

func startNode(t *testing.T, o Options) *Gossip {
	t.Helper()
	g, err := Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), testutil.Patience)
		defer cancel()
		_ = g.Stop(ctx) // an undelivered announcement does not matter here
	})
	return g
}

// kill ends a node as kill -9 does: its sockets close without an announcement.
func kill(g *Gossip) {
	g.cancel()
	_ = g.list.Shutdown()
	g.once.Do(func() { g.loops.Wait(); close(g.stopped) })
}

func memberState(g *Gossip, id paxos.NodeID) State {
	for _, m := range g.Members() {
		if m.ID == id {
			return m.State
		}
	}
	return ""
}

// startThreeNodes starts three nodes with one seed, and waits until each sees the others.
func startThreeNodes(t *testing.T) []*Gossip {
	t.Helper()
	a := startNode(t, testOptions("acceptor1", paxos.AcceptorRole, "127.0.0.1:4001"))
	b := startNode(t, testOptions("acceptor2", paxos.AcceptorRole, "127.0.0.1:4002", a.Address()))
	c := startNode(t, testOptions("proposer1", paxos.ProposerRole, "127.0.0.1:3001", a.Address()))
	all := []*Gossip{a, b, c}
	testutil.Until(t, "all see all", func() bool {
		return !slices.ContainsFunc(all, func(g *Gossip) bool { return len(g.Members()) != 3 })
	})
	return all
}

// wantNoJoin fails the test if a join makes either node known to the other.
func wantNoJoin(t *testing.T, a, b *Gossip) {
	t.Helper()
	if n, err := b.Join([]string{a.Address()}); n != 0 || err == nil {
		t.Errorf("Join() = %d, %v; want an error", n, err)
	} else {
		t.Log(err)
	}
	for _, g := range []*Gossip{a, b} {
		if n := len(g.Members()); n != 1 {
			t.Errorf("a node has %d members, want only itself", n)
		}
	}
}

func randomKeyFile(t *testing.T, size int) string {
	t.Helper()
	key := make([]byte, size)
	_, _ = rand.Read(key)
	return writeKeyFile(t, base64.StdEncoding.EncodeToString(key)+"\n")
}

func writeKeyFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
