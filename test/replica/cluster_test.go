//go:build release

package replica

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/test/support/harness"
	"paxos/test/support/netns"
	"paxos/test/support/testutil"
)

func buildCounter(t *testing.T) string {
	files := readExample(t, "counter")
	if lines := strings.Count(files["main.go"], "\n"); lines > 80 {
		t.Errorf("the counter has %d lines, and the docs promise 80", lines)
	}
	return buildInExternalModule(t, files)
}

// readExample returns the files of an example, by name.
func readExample(t *testing.T, name string) map[string]string {
	paths, err := filepath.Glob("../../examples/" + name + "/*.go")
	testutil.Must(t, err)
	files := map[string]string{}
	for _, path := range paths {
		source, err := os.ReadFile(path)
		testutil.Must(t, err)
		files[filepath.Base(path)] = string(source)
	}
	return files
}

// buildInExternalModule builds a program in a module of its own, as docs/guides/replica.md says. The module begins with
// our own requirements, because go mod tidy would need the network.
func buildInExternalModule(t *testing.T, files map[string]string) string {
	testutil.DependOnProduct(t)
	root, err := filepath.Abs("../..")
	sums, sumsErr := os.ReadFile(root + "/go.sum")
	goMod, oursErr := os.ReadFile(root + "/go.mod")
	testutil.Must(t, err, sumsErr, oursErr)
	dir := t.TempDir()
	module := fmt.Appendf(nil, "module outside%s\nrequire paxos v0.0.0\n\nreplace paxos => %q\n",
		strings.TrimPrefix(string(goMod), "module paxos"), root)
	testutil.Must(t, os.WriteFile(dir+"/go.mod", module, 0o600), os.WriteFile(dir+"/go.sum", sums, 0o600))
	for name, source := range files {
		testutil.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(source), 0o600))
	}
	program, err := testutil.Builder{Module: dir}.Build("outside", dir)
	testutil.Must(t, err)
	return program
}

var members = []string{"m1", "m2", "m3"}

// counterCluster is three replicas of examples/counter, a spare host m4, and a host for paxosctl. Each host is a
// network namespace. A replica is one process of a user's replicated program.
type counterCluster struct {
	*netns.World
	t                 *testing.T
	counter, paxosctl string
	dir               string
	flags             func(name string) []string // returns further flags for a host; may be nil
	ctlFlags          []string
	http              *http.Client
	running           map[string]*exec.Cmd
}

func newCluster(t *testing.T, counter, paxosctl string) *counterCluster {
	w, err := netns.NewFree("pxrep", "m1", "m2", "m3", "m4", "operator")
	testutil.Must(t, err)
	c := &counterCluster{World: w, t: t, counter: counter, paxosctl: paxosctl, dir: harness.Dir(t),
		http: &http.Client{Transport: &http.Transport{DialContext: w.Dial}}, running: map[string]*exec.Cmd{}}
	t.Cleanup(func() {
		for name := range c.running {
			c.kill(name)
		}
		testutil.Must(t, w.Close())
	})
	return c
}

func memberList(w *netns.World, names ...string) string {
	var list []string
	for _, name := range names {
		list = append(list, fmt.Sprintf("%s=%v", name, w.Address(name)))
	}
	return strings.Join(list, ",")
}

// start starts the counter on a host, with further flags for the program itself.
func (c *counterCluster) start(name string, programFlags ...string) {
	args := append(programFlags, "-name", name, "-members", memberList(c.World, members...), "-dir",
		filepath.Join(c.dir, name),
		"-listen", ":8080", "--", "--snapshot-slots=200", "--heal-after=1s", "--segment-bytes=1048576",
		"--insecure")
	if !slices.Contains(members, name) {
		args = append(args, "--address="+c.Address(name).String())
	}
	if args = append(args, harness.DiskFlags(c.dir)...); c.flags != nil {
		args = append(args, c.flags(name)...)
	}
	log, err := os.OpenFile(filepath.Join(c.dir, name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	testutil.Must(c.t, err)
	cmd := c.Command(context.Background(), name, c.counter, args...)
	cmd.Stderr, c.running[name] = log, cmd
	testutil.Must(c.t, cmd.Start(), log.Close())
}

func (c *counterCluster) kill(name string) {
	_ = c.running[name].Process.Kill()
	_ = c.running[name].Wait()
	delete(c.running, name)
}

func (c *counterCluster) loseDisk(name string) {
	c.kill(name)
	testutil.Must(c.t, os.RemoveAll(filepath.Join(c.dir, name)))
}

func (c *counterCluster) call(method, url string) (string, error) {
	return send(c.t.Context(), c.http, request{method: method, url: url})
}

type request struct{ method, url, idempotencyKey, body string }

// send returns the body of a 200. Any other answer is an error with its text.
func send(ctx context.Context, client *http.Client, r request) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 7*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, r.method, r.url, strings.NewReader(r.body))
	if err != nil {
		return "", err
	}
	if r.idempotencyKey != "" {
		req.Header.Set("Idempotency-Key", r.idempotencyKey)
	}
	response, err := client.Do(req)
	if err != nil {
		return "", err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", response.Status, body)
	}
	return strings.TrimSpace(string(body)), err
}

func countURL(name string) string { return "http://" + name + ":8080/count/home" }

// awaitCount waits until a replica reads the given count.
func (c *counterCluster) awaitCount(name, want string) {
	c.t.Helper()
	testutil.Until(c.t, name+" counts "+want, func() bool {
		got, err := c.call(http.MethodGet, countURL(name))
		return err == nil && got == want
	})
}

// ctl runs paxosctl against m1. The command must succeed and print want.
func (c *counterCluster) ctl(want string, args ...string) {
	c.t.Helper()
	cmd := c.Command(c.t.Context(), "operator", c.paxosctl, append(args, c.ctlFlags...)...)
	cmd.Dir, cmd.Env = c.dir, append(os.Environ(), fmt.Sprintf("PAXOS_ENDPOINTS=%v:6001", c.Address("m1")))
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), want) {
		c.t.Fatalf("paxosctl %v: %v; want %q in:\n%s", args, err, want, out)
	} else {
		c.t.Logf("paxosctl %v:\n%s", args, out)
	}
}
