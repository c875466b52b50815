package service_test

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"paxos/paxos"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// withoutCore is a command prefix that disables core dumps, as the systemd unit does.
var withoutCore = []string{"sh", "-c", `ulimit -c 0 && exec "$@"`, "sh"}

// unitSetting returns all values of a setting in the package's systemd unit.
func unitSetting(t *testing.T, name string) (values []string) {
	unit, err := os.ReadFile("../../packaging/linux/paxos.service")
	testutil.Must(t, err)
	for line := range strings.Lines(string(unit)) {
		if value, found := strings.CutPrefix(line, name+"="); found {
			values = append(values, strings.Fields(value)...)
		}
	}
	return values
}

func TestHangupPipeAndUserSignalsDoNotEndANode(t *testing.T) {
	t.Parallel()
	p := launch(t, paxos.ProposerRole, ports.Free(t), nil)
	awaitLive(t, p.address)
	for _, signal := range []os.Signal{syscall.SIGHUP, syscall.SIGPIPE, syscall.SIGUSR1, syscall.SIGUSR2} {
		testutil.Must(t, p.cmd.Process.Signal(signal))
		healthOf(t, p.address)
	}
	p.stop(t)
}

func TestNodeOutlivesTheReaderOfItsLog(t *testing.T) {
	t.Parallel()
	reader, log, err := os.Pipe()
	testutil.Must(t, err, reader.Close())
	p := &process{address: ports.Free(t)}
	p.cmd = exec.CommandContext(t.Context(), os.Args[0], baseFlags(p.address)...)
	p.cmd.Env, p.cmd.Stderr = append(os.Environ(), roleVariable+"=proposer"), log
	testutil.Must(t, p.cmd.Start(), log.Close())
	awaitLive(t, p.address)
	p.stop(t)
}

// systemd's watchdog sends SIGABRT. Go's runtime then ends the process in the same way as after a panic.
func TestCrashDoesNotExitLikeAWrongSetting(t *testing.T) {
	t.Parallel()
	p := launch(t, paxos.ProposerRole, ports.Free(t), withoutCore)
	awaitLive(t, p.address)
	testutil.Must(t, p.cmd.Process.Signal(syscall.SIGABRT))
	if p.exitCode(t); p.cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGABRT {
		t.Errorf("the node ended with %s, want SIGABRT", p.cmd.ProcessState)
	}
	if !strings.Contains(p.output.String(), "internal/node.(*Loop).Run") {
		t.Errorf("the log lacks the stack of the loop:\n%s", p.output.String())
	}
	if code := launch(t, paxos.ProposerRole, p.address, nil, "--tick", "2s").exitCode(t); code != 2 {
		t.Errorf("a wrong setting exits with %d, want 2", code)
	}
}

// The drill "packages" in test/e2e shows what these settings do under a real systemd.
func TestUnitRestartsAfterExitsAndDoesNotDelayBoot(t *testing.T) {
	for name, want := range map[string][]string{
		"Restart":                  {"always"},
		"RestartPreventExitStatus": {"2"},
		"StartLimitIntervalSec":    {"0"},
		"DefaultDependencies":      {"no"},
		"Conflicts":                {"shutdown.target"},
		"JobRunningTimeoutSec":     {"2min"},
		"TimeoutStartSec":          {"infinity"},
	} {
		if got := unitSetting(t, name); !slices.Equal(got, want) {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}
