package service_test

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"paxos/client"
	"paxos/internal/service"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

const testTimeout = testutil.Patience

// roleVariable names the environment variable that makes a child process of this test run a role, or a "machine".
const roleVariable = "PAXOS_TEST_ROLE"

func TestMain(m *testing.M) {
	if role := os.Getenv(roleVariable); role == "machine" {
		service.MainByName()
	} else if role != "" {
		service.Main(paxos.RoleName(role))
	}
	// A probe of memberlist ends by itself, some time after its node has left.
	probe := goleak.IgnoreAnyFunction("github.com/hashicorp/memberlist.(*Memberlist).probeNode")
	goleak.VerifyTestMain(m, probe, goleak.Cleanup(func(code int) {
		http.DefaultClient.CloseIdleConnections()
		os.Exit(code)
	}))
}

// baseFlags returns the flags of a node that finds no other nodes, unless more adds addresses.
func baseFlags(address string, more ...string) []string {
	return append([]string{"--listen", address, "--gossip-listen", "127.0.0.1:0", "--local", "--acceptors", "acceptor1", "--learners", "learner1"}, more...)
}

// syncBuffer collects what a process prints.
type syncBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (o *syncBuffer) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.Write(p)
}

func (o *syncBuffer) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.String()
}

// process is a node in a process of its own. It is for tests that need the operating system: signals, locks, mounts
// and exit codes. All others use testcluster.
type process struct {
	cmd     *exec.Cmd
	address string
	output  syncBuffer
}

// launch starts a node of the role in a new process. before is a command to run it under, such as strace, or nil.
func launch(t testing.TB, role paxos.RoleName, address string, before []string, flags ...string) *process {
	t.Helper()
	return spawn(t, role, address, slices.Concat(before, os.Args[:1], baseFlags(address, flags...)))
}

func spawn(t testing.TB, role paxos.RoleName, address string, args []string) *process {
	t.Helper()
	p := &process{cmd: exec.Command(args[0], args[1:]...), address: address}
	p.cmd.Env = append(os.Environ(), roleVariable+"="+string(role))
	p.cmd.Stderr, p.cmd.Stdout = &p.output, &p.output
	// Use a new process group, so that the cleanup also kills the children.
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	testutil.Must(t, p.cmd.Start())
	t.Cleanup(func() { _ = syscall.Kill(-p.cmd.Process.Pid, syscall.SIGKILL); _ = p.cmd.Wait() })
	return p
}

func (p *process) exitCode(t testing.TB) int {
	t.Helper()
	ended := make(chan error, 1)
	go func() { ended <- p.cmd.Wait() }()
	select {
	case <-ended:
	case <-time.After(testTimeout):
		t.Fatalf("the process does not end; it said:\n%s", p.output.String())
	}
	return p.cmd.ProcessState.ExitCode()
}

func (p *process) stop(t testing.TB) {
	t.Helper()
	testutil.Must(t, p.cmd.Process.Signal(syscall.SIGTERM))
	if code := p.exitCode(t); code != 0 {
		t.Fatalf("after SIGTERM it exits with %d and says:\n%s", code, p.output.String())
	}
}

func get(address, path string) (int, []byte, error) {
	return readResponse(http.Get("http://" + address + path))
}

func post(address, path, body string) (int, []byte, error) {
	return readResponse(http.Post("http://"+address+path, "application/json", strings.NewReader(body)))
}

func readResponse(r *http.Response, err error) (int, []byte, error) {
	if err != nil {
		return 0, nil, err
	}
	defer func() { _ = r.Body.Close() }()
	b, err := io.ReadAll(r.Body)
	return r.StatusCode, b, err
}

func awaitLive(t testing.TB, address string) {
	t.Helper()
	testutil.Until(t, address+" answers", func() bool {
		code, _, err := get(address, "/livez")
		return err == nil && code == http.StatusOK
	})
}

func healthOf(t testing.TB, address string) (h client.Health) {
	t.Helper()
	code, b, err := get(address, "/health")
	testutil.Must(t, err)
	if code != http.StatusOK {
		t.Fatalf("/health says %d: %s", code, b)
	}
	testutil.Must(t, json.Unmarshal(b, &h))
	return h
}

// initialise forms a cluster with the acceptor at address as its only acceptor.
func initialise(t testing.TB, address string) {
	t.Helper()
	awaitLive(t, address)
	code, b, err := post(address, "/init?force", "")
	testutil.Must(t, err)
	if code != http.StatusOK {
		t.Fatalf("/init says %d: %s", code, b)
	}
}

func dataFlags(dir string) []string {
	return []string{"--data", dir, "--allow-unsafe-filesystem", "--segment-bytes", "65536"}
}

// wantFailure checks that the process exits with 1, and prints the texts.
func (p *process) wantFailure(t testing.TB, texts ...string) {
	t.Helper()
	code := p.exitCode(t)
	for _, text := range texts {
		if code != 1 || !strings.Contains(p.output.String(), text) {
			t.Errorf("the process exits with %d, want 1 with %q:\n%s", code, text, &p.output)
		}
	}
}
