//go:build unix

package tuning

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestTheEnvironmentSetsSchedtraceUnlessToldOtherwise(t *testing.T) {
	const set = "GODEBUG=schedtrace=2147483647"
	for name, c := range map[string]struct{ env, want []string }{
		"nothing": {[]string{"A=1"}, []string{"A=1", set}},
		"empty":   {[]string{"GODEBUG=", "B=2"}, []string{"B=2", set}},
		"something else": {[]string{"GODEBUG=gctrace=1", "B=2"},
			[]string{"B=2", "GODEBUG=gctrace=1,schedtrace=2147483647"}},
		"set already":   {[]string{set}, []string{set}},
		"another value": {[]string{"GODEBUG=schedtrace=0,gctrace=1"}, []string{"GODEBUG=schedtrace=0,gctrace=1"}},
		"named":         {[]string{"PAXOS_TUNING=collector,monitor"}, []string{"PAXOS_TUNING=collector,monitor", set}},
		"not named":     {[]string{"PAXOS_TUNING=collector"}, []string{"PAXOS_TUNING=collector"}},
		"none":          {[]string{"PAXOS_TUNING=none"}, []string{"PAXOS_TUNING=none"}},
	} {
		t.Run(name, func(t *testing.T) {
			before := slices.Clone(c.env)
			if got := Environment(c.env, nil); !slices.Equal(got, c.want) {
				t.Errorf("%q; want %q", got, c.want)
			}
			if !slices.Equal(before, c.env) {
				t.Errorf("Environment changed its argument to %q", c.env)
			}
		})
	}
}

func TestFlagOverridesTheVariable(t *testing.T) {
	for _, c := range []struct {
		variable, args string
		setsGODEBUG    bool
	}{
		{"all", "node --tuning=none", false},
		{"all", "node --tuning collector --id monitor", false},
		{"none", "node --tuning collector --tuning=processors,monitor", true},
	} {
		_, setsGODEBUG := lookUp(Environment([]string{"PAXOS_TUNING=" + c.variable}, strings.Fields(c.args)), "GODEBUG")
		if setsGODEBUG != c.setsGODEBUG {
			t.Errorf("PAXOS_TUNING=%s %s: GODEBUG is set = %v, want %v", c.variable, c.args, setsGODEBUG, c.setsGODEBUG)
		}
	}
}

// restartHelper names the environment variable that makes the test binary execute itself again.
const restartHelper = "PAXOS_TEST_RESTART"

func TestProgramReexecutesOnceInTheSameProcess(t *testing.T) {
	if os.Getenv(restartHelper) != "" {
		Restart()
		fmt.Printf("it is %d with %s\n", os.Getpid(), os.Getenv("GODEBUG"))
		return
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(self, "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), "GODEBUG=", restartHelper+"=1")
	var out strings.Builder
	cmd.Stdout, cmd.Stderr = &out, os.Stderr
	if err := cmd.Run(); err != nil {
		t.Fatal(err, out.String())
	}
	want := fmt.Sprintf("it is %d with schedtrace=2147483647\n", cmd.Process.Pid)
	if strings.Count(out.String(), want) != 1 {
		t.Errorf("output = %q, want exactly one %q", out.String(), want)
	}
}
