//go:build release

package ctl

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"paxos/client"
	"paxos/paxos"

	"paxos/test/support/testutil"
)

// A sandbox (smoke_test.go) runs paxosctl as a real process against a local cluster of its own.

// startBackground starts a command on the sandbox's cluster. It returns a function that reads the next line of its
// output, and checks it.
func (sb *sandbox) startBackground(args ...string) (_ *exec.Cmd, await func(line string)) {
	cmd, _, _ := sb.command(slices.Insert(args, 2, "--data", filepath.Join(sb.dir, "data"))...)
	cmd.Stdout = nil
	out, err := cmd.StdoutPipe()
	testutil.Must(sb.t, err, cmd.Start())
	sb.t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	lines := bufio.NewReader(out)
	return cmd, func(want string) {
		sb.t.Helper()
		defer time.AfterFunc(time.Minute, func() { _ = out.Close() }).Stop()
		if got, err := lines.ReadString('\n'); strings.Join(strings.Fields(got), " ") != want {
			sb.t.Fatalf("%s prints %q (%v), want %q", args[:2], got, err, want)
		}
	}
}

func TestServiceRunRegistersAProgramWhileItLives(t *testing.T) {
	t.Parallel()
	sb := newSandbox(t)
	sb.startCluster()
	for want, args := range map[string][]string{
		"--port is needed": {"web"},
		"field Address":    {"web", "--port=80", "--address=a b", "--", "true"},
	} {
		got := sb.mustRun(ExitUsage, append([]string{"service", "run"}, args...)...)
		if !strings.Contains(got.stderr, want) {
			t.Errorf("%s: %v", args, got)
		}
	}
	sb.mustRun(7, "service", "run", "web", "--port=80", "--", "sh", "-c", "exit 7")
	if got := sb.mustRun(ExitOK, "lease", "list"); strings.Contains(got.stdout, "0000") {
		t.Errorf("a lease is left: %v", got)
	}

	_, awaitWatch := sb.startBackground("service", "watch")
	for port, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		run, awaitLine := sb.startBackground("service", "run", "web", fmt.Sprint("--port=8", port), "--ttl=2s",
			"--tag=\x1b[2J",
			"--", "sh", "-c", "echo started; exec sleep 300")
		awaitLine("started")
		instance := fmt.Sprintf("web web-8%d 127.0.0.1:8%[1]d", port)
		awaitWatch("passing " + instance)
		if got := sb.mustRun(ExitOK, "service", "list", "WEB"); !strings.Contains(got.stdout, `"\x1b[2J"`) {
			t.Errorf("the tag is not shown as text: %v", got)
		}
		testutil.Must(t, run.Process.Signal(signal))
		awaitWatch("gone " + instance)
	}

	cluster, err := sb.cluster()
	testutil.Must(t, err)
	consul := "http://" + cluster.NodesWithRole(paxos.ClientRole)[0].Consul + "/v1/agent/service/register"
	request, err := http.NewRequest(http.MethodPut, consul, strings.NewReader(`{"Name":"db"}`))
	testutil.Must(t, err)
	response, err := http.DefaultClient.Do(request)
	testutil.Must(t, err)
	testutil.Must(t, response.Body.Close())
	awaitWatch("passing db db 127.0.0.1:0")
	if got := sb.mustRun(ExitOK, "export", "-"); strings.Contains(got.stdout, "key_base64") {
		t.Errorf("an export has the catalog: %v", got)
	}

	sb.mustRun(ExitUsage, "put", "--ttl=10ms", "k", "v")
	sb.mustRun(ExitOK, "put", "--ttl=1", "k", "v")
	sb.runUntil(ExitNotFound, "get", "k")

	testutil.Must(t, os.WriteFile(filepath.Join(sb.dir, "secret"), []byte("open sesame"), 0o600))
	sb.mustRun(ExitOK, "user", "add", "root", "--new-password-file", "secret")
	sb.mustRun(ExitOK, "role", "add", "root")
	sb.mustRun(ExitOK, "user", "grant-role", "root", "root")
	sb.mustRun(ExitOK, "auth", "enable")
	testutil.Until(t, "explain says that DNS is off", func() bool {
		return strings.Contains(sb.run("explain").stdout, "--catalog-user")
	})
}

// drainingServer prints its signals, and ends when the file "drained" exists or its directory is gone.
const drainingServer = `for s in HUP USR1 USR2 INT TERM; do trap "echo $s" $s; done
echo started
while [ ! -e drained ] && [ -d "$PWD" ]; do sleep 0.05; done
rm drained; echo ended; exit 7`

func TestServiceRunSupervisesItsProgram(t *testing.T) {
	t.Parallel()
	sb := newSandbox(t)
	sb.startCluster()
	for name, test := range map[string]func(*sandbox){
		"signals": checkForwardsSignals, "wrapper": checkWaitsForWrappedServer, "check": checkHealthProbes,
		"tags":  checkTagParsing,
		"nohup": checkNohup,
	} {
		t.Run(name, func(t *testing.T) {
			subSandbox := *sb
			subSandbox.t = t
			test(&subSandbox)
		})
	}
}

func (sb *sandbox) serviceListHas(service, text string) bool {
	return strings.Contains(sb.mustRun(ExitOK, "service", "list", service).stdout, text)
}

// checkNohup checks that the program inherits an ignored SIGHUP, as under nohup.
func checkNohup(sb *sandbox) {
	run, _, _ := sb.command("service", "run", "kept", "--port=80", "--data", filepath.Join(sb.dir, "data"), "--",
		"sh", "-c", "kill -HUP $$")
	run.Path, run.Args = "/bin/sh", append([]string{"sh", "-c", `trap '' HUP; exec "$@"`, "sh"}, run.Args...)
	testutil.Must(sb.t, run.Run())
}

// checkForwardsSignals checks that the program gets every signal, and that the service stays registered until the first
// SIGTERM.
func checkForwardsSignals(sb *sandbox) {
	if signal.Ignored(syscall.SIGHUP) { // a shell cannot trap a signal that it inherits as ignored
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
	run, awaitLine := sb.startBackground("service", "run", "web", "--port=80", "--ttl=1h", "--", "sh", "-c",
		drainingServer)
	awaitLine("started")
	for i, name := range []string{"HUP", "USR1", "HUP", "USR2", "TERM", "INT", "TERM"} {
		testutil.Must(sb.t, run.Process.Signal(unix.SignalNum("SIG"+name)))
		if awaitLine(name); sb.serviceListHas("web", "passing") != (i < 4) {
			sb.t.Fatalf("after signal %d, %s, the registration is wrong", i, name)
		}
	}
	testutil.Must(sb.t, os.WriteFile(filepath.Join(sb.dir, "drained"), nil, 0o600))
	if awaitLine("ended"); run.Wait() == nil || run.ProcessState.ExitCode() != 7 {
		sb.t.Errorf("paxosctl ends with %v", run.ProcessState)
	}
}

// checkWaitsForWrappedServer runs a shell that ends at once on SIGTERM, around a server that drains for longer than a
// lock's command may. paxosctl must wait for the server.
func checkWaitsForWrappedServer(sb *sandbox) {
	const server = `trap 'sleep 6; : >finished; exit' TERM; echo started; while [ -d "$PWD" ]; do sleep 0.05; done`
	run, awaitLine := sb.startBackground("service", "run", "wrapped", "--port=80", "--",
		"sh", "-c", `sh -c "$0" 2>/dev/null; true`, server)
	awaitLine("started")
	testutil.Must(sb.t, run.Process.Signal(syscall.SIGTERM))
	_ = run.Wait() // the exit status is the shell's
	if _, err := os.Stat(filepath.Join(sb.dir, "finished")); err != nil {
		sb.t.Error("paxosctl has not waited for the server")
	}
}

func checkHealthProbes(sb *sandbox) {
	var status atomic.Int64
	status.Store(http.StatusServiceUnavailable)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(int(status.Load()))
	}))
	defer server.Close()
	for _, wrong := range []string{"--check=/health", "--check=tcp://localhost", "--check=", "--check-interval=1s"} {
		sb.mustRun(ExitUsage, "service", "run", "http", "--port=80", wrong, "--", "true")
	}
	for name, url := range map[string]string{"http": server.URL, "tcp": "tcp://" + server.Listener.Addr().String()} {
		sb.startBackground("service", "run", name, "--port=80", "--ttl=1h", "--check-interval=100ms", "--check", url)
	}
	await := func(service, text string) {
		testutil.Until(sb.t, service+" shows "+text, func() bool { return sb.serviceListHas(service, text) })
	}
	await("http", "HTTP status 503")
	status.Store(http.StatusOK)
	await("http", "passing")
	await("tcp", "passing")
	status.Store(http.StatusTooManyRequests)
	await("http", "warning")
}

func checkTagParsing(sb *sandbox) {
	_, awaitLine := sb.startBackground("service", "run", "tagged", "--port=80", "--ttl=1h", "--tag=a=gzip,auth",
		"--tag=h.cache=public,max-age=3",
		`--tag=rule=Host("a")`, "--tag=blue,green", `--tag="b=c,d",e`, "--tag=x=1,y=2", "--tag=dn=cn=a,dc=b",
		"--", "sh", "-c", "echo started; exec sleep 300")
	awaitLine("started")
	var list client.Services
	testutil.Must(sb.t, json.Unmarshal([]byte(sb.mustRun(ExitOK, "service", "list", "tagged", "-o", "json").stdout),
		&list))
	want := []string{"a=gzip,auth", "h.cache=public,max-age=3", `rule=Host("a")`, "blue", "green",
		"b=c,d", "e", "x=1", "y=2", "dn=cn=a,dc=b"}
	if got := list.Instances[0].Tags; !slices.Equal(got, want) {
		sb.t.Errorf("the tags are %q", got)
	}
}
