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

// background starts a command on the machine's cluster. It returns a function that waits for a line of its output.
func (m *machine) background(args ...string) (_ *exec.Cmd, await func(line string)) {
	cmd, _, _ := m.command(slices.Insert(args, 2, "--data", filepath.Join(m.dir, "data"))...)
	cmd.Stdout = nil
	out, err := cmd.StdoutPipe()
	testutil.Must(m.t, err, cmd.Start())
	m.t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	lines := bufio.NewReader(out)
	return cmd, func(want string) {
		m.t.Helper()
		defer time.AfterFunc(time.Minute, func() { _ = out.Close() }).Stop()
		if got, err := lines.ReadString('\n'); strings.Join(strings.Fields(got), " ") != want {
			m.t.Fatalf("%s prints %q (%v), want %q", args[:2], got, err, want)
		}
	}
}

func TestServiceRunRegistersAProgramWhileItLives(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.up()
	for want, args := range map[string][]string{
		"--port is needed": {"web"},
		"field Address":    {"web", "--port=80", "--address=a b", "--", "true"},
	} {
		if got := m.must(ExitUsage, append([]string{"service", "run"}, args...)...); !strings.Contains(got.err, want) {
			t.Errorf("%s: %v", args, got)
		}
	}
	m.must(7, "service", "run", "web", "--port=80", "--", "sh", "-c", "exit 7")
	if got := m.must(ExitOK, "lease", "list"); strings.Contains(got.out, "0000") {
		t.Errorf("a lease is left: %v", got)
	}

	_, shown := m.background("service", "watch")
	for port, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		run, prints := m.background("service", "run", "web", fmt.Sprint("--port=8", port), "--ttl=2s", "--tag=\x1b[2J",
			"--", "sh", "-c", "echo started; exec sleep 300")
		prints("started")
		instance := fmt.Sprintf("web web-8%d 127.0.0.1:8%[1]d", port)
		shown("passing " + instance)
		if got := m.must(ExitOK, "service", "list", "WEB"); !strings.Contains(got.out, `"\x1b[2J"`) {
			t.Errorf("the tag is not shown as text: %v", got)
		}
		testutil.Must(t, run.Process.Signal(signal))
		shown("gone " + instance)
	}

	cluster, err := m.cluster()
	testutil.Must(t, err)
	consul := "http://" + cluster.Of(paxos.ClientRole)[0].Consul + "/v1/agent/service/register"
	request, err := http.NewRequest(http.MethodPut, consul, strings.NewReader(`{"Name":"db"}`))
	testutil.Must(t, err)
	response, err := http.DefaultClient.Do(request)
	testutil.Must(t, err)
	testutil.Must(t, response.Body.Close())
	shown("passing db db 127.0.0.1:0")
	if got := m.must(ExitOK, "export", "-"); strings.Contains(got.out, "key_base64") {
		t.Errorf("an export has the catalog: %v", got)
	}

	m.must(ExitUsage, "put", "--ttl=10ms", "k", "v")
	m.must(ExitOK, "put", "--ttl=1", "k", "v")
	m.until(ExitNotFound, "get", "k")

	testutil.Must(t, os.WriteFile(filepath.Join(m.dir, "secret"), []byte("open sesame"), 0o600))
	m.must(ExitOK, "user", "add", "root", "--new-password-file", "secret")
	m.must(ExitOK, "role", "add", "root")
	m.must(ExitOK, "user", "grant-role", "root", "root")
	m.must(ExitOK, "auth", "enable")
	testutil.Until(t, "explain says that DNS is off", func() bool {
		return strings.Contains(m.run("explain").out, "--catalog-user")
	})
}

// drainingServer prints its signals, and ends when the file "drained" exists or its directory is gone.
const drainingServer = `for s in HUP USR1 USR2 INT TERM; do trap "echo $s" $s; done
echo started
while [ ! -e drained ] && [ -d "$PWD" ]; do sleep 0.05; done
rm drained; echo ended; exit 7`

func TestServiceRunSupervisesItsProgram(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.up()
	for name, test := range map[string]func(*machine){
		"signals": passesSignalsOn, "wrapper": waitsBehindAWrapper, "check": probesBesideTheServer, "tags": keepsTags,
		"nohup": obeysNohup,
	} {
		t.Run(name, func(t *testing.T) {
			own := *m
			own.t = t
			test(&own)
		})
	}
}

func (m *machine) lists(service, text string) bool {
	return strings.Contains(m.must(ExitOK, "service", "list", service).out, text)
}

func obeysNohup(m *machine) {
	run, _, _ := m.command("service", "run", "kept", "--port=80", "--data", filepath.Join(m.dir, "data"), "--",
		"sh", "-c", "kill -HUP $$")
	run.Path, run.Args = "/bin/sh", append([]string{"sh", "-c", `trap '' HUP; exec "$@"`, "sh"}, run.Args...)
	testutil.Must(m.t, run.Run())
}

func passesSignalsOn(m *machine) {
	if signal.Ignored(syscall.SIGHUP) { // a shell cannot trap a signal that it inherits as ignored
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
	run, prints := m.background("service", "run", "web", "--port=80", "--ttl=1h", "--", "sh", "-c", drainingServer)
	prints("started")
	for i, name := range []string{"HUP", "USR1", "HUP", "USR2", "TERM", "INT", "TERM"} {
		testutil.Must(m.t, run.Process.Signal(unix.SignalNum("SIG"+name)))
		if prints(name); m.lists("web", "passing") != (i < 4) {
			m.t.Fatalf("after signal %d, %s, the registration is wrong", i, name)
		}
	}
	testutil.Must(m.t, os.WriteFile(filepath.Join(m.dir, "drained"), nil, 0o600))
	if prints("ended"); run.Wait() == nil || run.ProcessState.ExitCode() != 7 {
		m.t.Errorf("paxosctl ends with %v", run.ProcessState)
	}
}

// waitsBehindAWrapper has a shell that ends at once, and a server that drains for longer than a lock's command may.
func waitsBehindAWrapper(m *machine) {
	const server = `trap 'sleep 6; : >finished; exit' TERM; echo started; while [ -d "$PWD" ]; do sleep 0.05; done`
	run, prints := m.background("service", "run", "wrapped", "--port=80", "--",
		"sh", "-c", `sh -c "$0" 2>/dev/null; true`, server)
	prints("started")
	testutil.Must(m.t, run.Process.Signal(syscall.SIGTERM))
	_ = run.Wait() // it has the shell's status
	if _, err := os.Stat(filepath.Join(m.dir, "finished")); err != nil {
		m.t.Error("paxosctl has not waited for the server")
	}
}

func probesBesideTheServer(m *machine) {
	var status atomic.Int64
	status.Store(http.StatusServiceUnavailable)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(int(status.Load()))
	}))
	defer server.Close()
	for _, wrong := range []string{"--check=/health", "--check=tcp://localhost", "--check=", "--check-interval=1s"} {
		m.must(ExitUsage, "service", "run", "http", "--port=80", wrong, "--", "true")
	}
	for name, url := range map[string]string{"http": server.URL, "tcp": "tcp://" + server.Listener.Addr().String()} {
		m.background("service", "run", name, "--port=80", "--ttl=1h", "--check-interval=100ms", "--check", url)
	}
	await := func(service, text string) {
		testutil.Until(m.t, service+" shows "+text, func() bool { return m.lists(service, text) })
	}
	await("http", "HTTP status 503")
	status.Store(http.StatusOK)
	await("http", "passing")
	await("tcp", "passing")
	status.Store(http.StatusTooManyRequests)
	await("http", "warning")
}

func keepsTags(m *machine) {
	_, prints := m.background("service", "run", "tagged", "--port=80", "--ttl=1h", "--tag=a=gzip,auth",
		"--tag=h.cache=public,max-age=3",
		`--tag=rule=Host("a")`, "--tag=blue,green", `--tag="b=c,d",e`, "--tag=x=1,y=2", "--tag=dn=cn=a,dc=b",
		"--", "sh", "-c", "echo started; exec sleep 300")
	prints("started")
	var list client.Services
	testutil.Must(m.t, json.Unmarshal([]byte(m.must(ExitOK, "service", "list", "tagged", "-o", "json").out), &list))
	want := []string{"a=gzip,auth", "h.cache=public,max-age=3", `rule=Host("a")`, "blue", "green",
		"b=c,d", "e", "x=1", "y=2", "dn=cn=a,dc=b"}
	if got := list.Instances[0].Tags; !slices.Equal(got, want) {
		m.t.Errorf("the tags are %q", got)
	}
}
