//go:build full

package ctl

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"paxos/client"
	"paxos/test/support/testutil"
)

// processTreeScript ignores SIGTERM, and starts a grandchild and a daemon. It prints its parent's process id when all
// three run. All three hold standard output open, so the output ends only when the last of them has exited.
const processTreeScript = `trap '' TERM
sh -c 'sleep 120; true' &
(setsid sh -c "echo $PPID; exec sleep 120" &)
`

// lockProcess is a paxosctl process that runs a script under a lock or an election.
type lockProcess struct {
	*exec.Cmd
	t   *testing.T
	out *bufio.Reader
	err fmt.Stringer
}

func newLockProcess(t *testing.T, addr, verb, script string) *lockProcess {
	sb := &sandbox{t, t.TempDir(), "0"}
	cmd, _, errs := sb.command(append(strings.Fields(verb), "--endpoints", addr, "--", "sh", "-c", script)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	return &lockProcess{Cmd: cmd, t: t, err: errs}
}

func (c *lockProcess) start() {
	from, to, err := os.Pipe()
	c.Stdout, c.out = to, bufio.NewReader(from)
	testutil.Must(c.t, err, c.Start(), to.Close(), from.SetReadDeadline(time.Now().Add(testutil.Patience)))
	c.t.Cleanup(func() { _, _ = c.Process.Kill(), from.Close() })
}

func (c *lockProcess) readLine() string {
	c.t.Helper()
	line, err := c.out.ReadString('\n')
	testutil.Must(c.t, err)
	return strings.TrimSpace(line)
}

// checkExit waits for paxosctl and for all processes that hold its output open. It then checks the exit code and
// standard error.
func (c *lockProcess) checkExit(code int, wantText string) {
	c.t.Helper()
	if _, err := io.Copy(io.Discard, c.out); err != nil {
		c.t.Fatalf("a process is still running: %v", err)
	}
	if _ = c.Wait(); c.ProcessState.ExitCode() != code || !strings.Contains(c.err.String(), wantText) {
		c.t.Errorf("got %v, %q; want %d, %q", c.ProcessState, c.err, code, wantText)
	}
}

func TestLockEndsAllProcessesOfItsCommand(t *testing.T) {
	t.Parallel()
	// Where the signal goes: to paxosctl, to its process group (the job), to the guard, or nowhere. The guard is the
	// process between paxosctl and the script. In a case, last is the script's last line.
	const toPaxosctl, toJob, toGuard, toNobody = 0, 1, 2, 3
	for name, c := range map[string]struct {
		verb, last string
		to         int
		signal     syscall.Signal
		code       int
		wantText   string
	}{
		"killed":        {"lock l", "wait", toPaxosctl, syscall.SIGKILL, -1, ""},
		"job killed":    {"elect e v", "wait", toJob, syscall.SIGKILL, -1, ""},
		"guard killed":  {"lock l", "wait", toGuard, syscall.SIGKILL, 1, "guard"},
		"interrupted":   {"lock l", "wait", toPaxosctl, syscall.SIGTERM, 137, ""},
		"command exits": {"lock l", "exit 9", toNobody, 0, 9, "had left running"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			process := newLockProcess(t, startLongLeaseLock(t, nil), c.verb, processTreeScript+c.last)
			process.start()
			parent, err := strconv.Atoi(process.readLine())
			testutil.Must(t, err)
			if c.to != toNobody {
				testutil.Must(t, syscall.Kill([]int{process.Process.Pid, -process.Process.Pid, parent}[c.to], c.signal))
			}
			process.checkExit(c.code, c.wantText)
		})
	}
}

// startLongLeaseLock starts a fake client service with a lock whose lease needs no renewal. Its watch reports that the
// lock's key was deleted once deleted is closed.
func startLongLeaseLock(t *testing.T, deleted <-chan struct{}) string {
	return startServer(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/watch":
			select {
			case <-deleted:
				fmt.Fprint(w, "event: change\nid: 8\n", `data: {"revision":"8","events":[{"type":"delete"}]}`, "\n\n")
			case <-r.Context().Done():
			}
		case strings.HasPrefix(r.URL.Path, "/lease"):
			_ = json.NewEncoder(w).Encode(client.Leased{Lease: client.Lease{ID: 0xab, TTL: 3_600_000}})
		default:
			place := client.Place{Name: "l", Key: "locks/l/x", Held: true, Token: 7, Lease: 0xab}
			if r.Method == http.MethodGet {
				_ = json.NewEncoder(w).Encode(client.Queue{Holder: &place})
			} else {
				_ = json.NewEncoder(w).Encode(client.Placed{Place: place})
			}
		}
	})
}

func TestLockWhoseKeyIsDeletedEndsItsCommand(t *testing.T) {
	t.Parallel()
	deleted := make(chan struct{})
	process := newLockProcess(t, startLongLeaseLock(t, deleted), "lock l", processTreeScript+"wait")
	process.start()
	process.readLine()
	close(deleted)
	process.checkExit(ExitConflict, "its key was deleted")
}

func TestLockEndsItsCommandWhilePaxosctlIsStopped(t *testing.T) {
	t.Parallel()
	addr, _ := startLockService(t, func() bool { return false })
	process := newLockProcess(t, addr, "lock l", `(setsid sh -c 'echo $$; exec sleep 120' &); sleep 120`)
	process.start()
	daemon := "/proc/" + process.readLine()
	testutil.Must(t, process.Process.Signal(syscall.SIGSTOP))
	testutil.Until(t, "the daemon is gone", func() bool { _, err := os.Stat(daemon); return err != nil })
	testutil.Must(t, process.Process.Signal(syscall.SIGCONT))
	process.checkExit(ExitConflict, "could not be renewed in time")
}

func TestLockLeavesTheTerminalAndOpenFilesToItsCommand(t *testing.T) {
	t.Parallel()
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Skip(err)
	}
	defer keyboard.Close()
	number, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	testutil.Must(t, err, unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0))
	terminal, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|syscall.O_NOCTTY, 0)
	testutil.Must(t, err)
	defer terminal.Close()
	process := newLockProcess(t, startLongLeaseLock(t, nil), "lock l",
		`trap '' TERM; trap 'exit 7' INT; read a; read b <&3; echo $a $b; while :; do sleep 0.1; done`)
	process.Stdin, process.ExtraFiles = terminal, []*os.File{terminal}
	process.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	process.start()
	fmt.Fprint(keyboard, "one\ntwo\n")
	if got := process.readLine(); got != "one two" {
		t.Errorf("got %q", got)
	}
	fmt.Fprint(keyboard, "\x03")
	process.checkExit(7, "")
}
