package failpoint

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// childVariable names the environment variable that makes the test binary hit a failpoint three times.
const childVariable = "PAXOS_TEST_FAILPOINT_CHILD"

func TestMain(m *testing.M) {
	if name := os.Getenv(childVariable); name != "" {
		Enable()
		for range 3 {
			Hit(name)
			_, _ = os.Stdout.WriteString("x")
		}
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// runChild runs the test binary with Variable set to setting. The child hits the failpoint name three times, and prints
// an x after each hit.
func runChild(t *testing.T, setting, name string) (out string, state *os.ProcessState) {
	t.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), Variable+"="+setting, childVariable+"="+name)
	b, err := cmd.Output()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return string(b), cmd.ProcessState
}

func TestProcessExitsAtTheRequestedHitOfAFailpoint(t *testing.T) {
	for setting, want := range map[string]string{
		"": "xxx", "truncate-after-sync=kill": "", "truncate-after-sync=kill:3": "xx", "truncate-after-sync=kill:4": "xxx",
		"truncate-before-sync=kill": "xxx", "truncate-before-sync=kill,truncate-after-sync=kill:2": "x",
	} {
		out, state := runChild(t, setting, "truncate-after-sync")
		killed := state.Sys().(syscall.WaitStatus).Signaled() &&
			state.Sys().(syscall.WaitStatus).Signal() == syscall.SIGKILL
		if out != want || killed != (len(want) < 3) {
			t.Errorf("%q: the child printed %q and ended with %v", setting, out, state)
		}
	}
}

func TestFailpointDelaysAProcess(t *testing.T) {
	begin := time.Now()
	out, _ := runChild(t, "truncate-after-sync=sleep:50ms", "truncate-after-sync")
	if took := time.Since(begin); out != "xxx" || took < 150*time.Millisecond {
		t.Errorf("the child printed %q after %v, want xxx after three sleeps of 50 ms", out, took)
	}
}

func TestInvalidVariableEndsTheProcess(t *testing.T) {
	for _, setting := range []string{"nowhere=kill", "truncate-after-sync", "truncate-after-sync=die",
		"truncate-after-sync=kill:0",
		"truncate-after-sync=kill:x", "truncate-after-sync=sleep:soon", "truncate-after-sync=kill,"} {
		if out, state := runChild(t, setting, "truncate-after-sync"); state.ExitCode() != 2 || out != "" {
			t.Errorf("%q: the child printed %q and ended with %v", setting, out, state)
		}
	}
}

// If no code hits a failpoint, a crash test that uses it passes without ever crashing.
func TestDeclaredFailpointsMatchThoseInTheCode(t *testing.T) {
	call := regexp.MustCompile(`"([a-z]+-(?:before|after)-[a-z-]+)"`)
	var hit []string
	for _, dir := range []string{"../../disk/packs", "../../disk/snapshot", "../../node", "../../service"} {
		files, err := filepath.Glob(filepath.Join(dir, "*.go"))
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			for _, m := range call.FindAllStringSubmatch(string(text), -1) {
				hit = append(hit, m[1])
			}
		}
	}
	for _, name := range Names {
		if !slices.Contains(hit, name) {
			t.Errorf("%s is hit nowhere", name)
		}
	}
	for _, name := range hit {
		if !slices.Contains(Names, name) {
			t.Errorf("%s is hit but is missing from Names", name)
		}
	}
}
