//go:build full

package scripts

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/internal/cluster/local"
	"paxos/internal/ctl"
	"paxos/internal/service"
	"paxos/paxos"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

const (
	repository = "../.."
	scriptsDir = repository + "/scripts"
)

// TestMain is also the main of the nodes, and of the paxosctl that the scripts find in the PATH.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "paxosctl" {
		os.Exit(ctl.Main(os.Args, ctl.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}))
	}
	if len(os.Args) > 2 && os.Args[1] == "node" {
		role := os.Args[2]
		os.Args = append([]string{role}, os.Args[3:]...)
		service.Main(paxos.RoleName(role))
		return
	}
	// A shell that runs this test in the background makes it ignore Ctrl-C, and the scripts would inherit that.
	if signal.Ignored(os.Interrupt) {
		signal.Notify(make(chan os.Signal, 1), os.Interrupt)
	}
	// The stubs in scripts/test/absent hide any kind cluster or minikube on this host from the tests.
	absent, err := filepath.Abs(filepath.Join(scriptsDir, "test", "absent"))
	self, selfErr := os.Executable()
	bin, binErr := os.MkdirTemp("", "paxos-scripts-")
	paxosctl = filepath.Join(bin, "paxosctl")
	if err := errors.Join(err, selfErr, binErr, os.Symlink(self, paxosctl),
		os.Setenv("PATH", absent+":"+bin+":"+os.Getenv("PATH"))); err != nil {
		panic(err)
	}
	testutil.SetParallel(4)
	code := m.Run()
	if err := errors.Join(stopSharedCluster(), os.RemoveAll(bin)); err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	os.Exit(code)
}

// paxosctl is the path of a link that runs this test binary as paxosctl.
var paxosctl string

// shared is the cluster of the tests that stop no node.
var shared struct {
	sync.Mutex
	*local.Cluster
	dir     string
	release func() error // releases its ports
}

// sharedCluster returns the shared cluster. The first caller starts it.
func sharedCluster(t *testing.T) *local.Cluster {
	t.Helper()
	shared.Lock()
	defer shared.Unlock()
	if shared.Cluster == nil {
		var offset int
		var err error
		shared.dir, err = os.MkdirTemp("", "paxos-scripts-")
		testutil.Must(t, err)
		offset, shared.release, err = ports.Reserve()
		testutil.Must(t, err)
		shared.Cluster = startCluster(t, shared.dir, offset)
	}
	return shared.Cluster
}

func stopSharedCluster() (err error) {
	if shared.Cluster != nil {
		err = errors.Join(shared.Kill(), shared.release())
	}
	return errors.Join(err, os.RemoveAll(shared.dir))
}

// newPrivateCluster starts a cluster for a test that stops nodes.
func newPrivateCluster(t *testing.T) *local.Cluster {
	t.Helper()
	c := startCluster(t, t.TempDir(), ports.Offset(t))
	t.Cleanup(func() { testutil.Must(t, c.Kill()) })
	return c
}

// startCluster starts ten nodes and waits for a leader. The nodes end with this process at the latest.
func startCluster(t *testing.T, dir string, offset int) *local.Cluster {
	t.Helper()
	skipWithoutBash(t)
	program, err := os.Executable()
	testutil.Must(t, err)
	c, err := local.New(local.Options{Dir: dir, Program: []string{program, "node"}, Attached: true, PortOffset: offset,
		AcceptorArgs: []string{"--allow-unsafe-filesystem"}})
	testutil.Must(t, err)
	testutil.Must(t, c.Start())
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Patience)
	defer cancel()
	_, err = c.Initialise(ctx, nil)
	testutil.Must(t, err)
	awaitLeader(t, c)
	c.WaitVersion(t.Context())
	return c
}

// awaitLeader waits for a leader, and returns its id.
func awaitLeader(t *testing.T, c *local.Cluster) paxos.NodeID {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testutil.Patience)
	defer cancel()
	leader, err := c.WaitReady(ctx, nil)
	if err != nil {
		t.Fatal(err)
	}
	return leader
}

func skipWithoutBash(t *testing.T) {
	t.Helper()
	if err := exec.Command("bash", "-c", "((BASH_VERSINFO[0] * 100 + BASH_VERSINFO[1] >= 404)) && command -v curl").Run(); err != nil {
		t.Skip("the scripts need bash 4.4 and curl")
	}
}

// clusterEnv returns the environment that points the scripts to a cluster.
func clusterEnv(c *local.Cluster) []string {
	var list []string
	for _, n := range c.NodesWithRole(paxos.ClientRole) {
		list = append(list, n.Address)
	}
	return []string{"PAXOS_ENDPOINTS=" + strings.Join(list, ",")}
}

// scriptResult is the exit code and the output of a script.
type scriptResult struct {
	code     int
	out, err string
}

// scriptTimeout ends a script that hangs. It is long because bash is slow while other tests use the processors.
const scriptTimeout = 3 * time.Minute

// script is a call of one of the scripts.
type script struct {
	name  string
	env   []string
	stdin string
}

// command returns the script's command. Its process is killed when the test ends, at the latest.
func (s script) command(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	testutil.DependOn(t, scriptsDir)
	ctx, cancel := context.WithTimeout(context.Background(), scriptTimeout)
	t.Cleanup(cancel)
	path, err := filepath.Abs(filepath.Join(scriptsDir, s.name))
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(ctx, "bash", append([]string{path}, args...)...)
	cmd.WaitDelay = time.Second
	cmd.Dir = t.TempDir() // empty, so that a value with a glob pattern matches nothing
	cmd.Stdin = strings.NewReader(s.stdin)
	for _, v := range os.Environ() {
		if !strings.HasPrefix(v, "PAXOS_") && !strings.HasPrefix(v, "LC_") && !strings.HasPrefix(v, "LANG") {
			cmd.Env = append(cmd.Env, v)
		}
	}
	// Hide the user's kubeconfig, so that no test reaches a real Kubernetes cluster.
	cmd.Env = append(append(cmd.Env, "KUBECONFIG=/nonexistent"), s.env...)
	return cmd
}

func (s script) run(t *testing.T, args ...string) scriptResult {
	t.Helper()
	cmd := s.command(t, args...)
	var out, err bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &err
	runErr := cmd.Run()
	var exit *exec.ExitError
	if runErr != nil && !errors.As(runErr, &exit) {
		t.Fatalf("%s %q: %v", s.name, args, runErr)
	}
	return scriptResult{cmd.ProcessState.ExitCode(), out.String(), err.String()}
}

// want checks the exit code and parts of what was printed, to either stream.
func (r scriptResult) want(t *testing.T, code int, parts ...string) {
	t.Helper()
	if r.code != code {
		t.Errorf("exit code %d, want %d\nstdout: %s\nstderr: %s", r.code, code, r.out, r.err)
	}
	for _, p := range parts {
		if !strings.Contains(r.out+r.err, p) {
			t.Errorf("%q is not in the output\nstdout: %s\nstderr: %s", p, r.out, r.err)
		}
	}
	if i := strings.IndexFunc(r.out+r.err, func(c rune) bool { return c < ' ' && c != '\n' && c != '\t' || c >= 0x7f && c < 0xa0 }); i >= 0 {
		t.Errorf("a control character reached the terminal at byte %d of %q", i, r.out+r.err)
	}
}

func TestBats(t *testing.T) {
	t.Parallel()
	tool, err := exec.LookPath("bats")
	if err != nil {
		t.Skip("bats is not installed")
	}
	files, err := filepath.Glob(filepath.Join(scriptsDir, "test", "*.bats"))
	if err != nil {
		t.Fatal(err)
	}
	files = slices.DeleteFunc(files, func(file string) bool {
		text, err := os.ReadFile(file)
		return err == nil && !bytes.Contains(text, []byte("need_nodes")) // TestBatsWithStubs runs it
	})
	if len(files) == 0 {
		t.Fatal("no test needs nodes")
	}
	cmd := exec.Command(tool, files...)
	endpoints := strings.Replace(clusterEnv(sharedCluster(t))[0], "PAXOS_", "TEST_", 1) // see helpers.bash
	cmd.Env = append(os.Environ(), endpoints, "BATS_TEST_TIMEOUT=240")                  // seconds
	// With a cluster there is no reason to skip anything.
	if out, err := cmd.CombinedOutput(); err != nil || bytes.Contains(out, []byte("# skip")) {
		t.Errorf("%v\n%s", err, out)
	}
}
