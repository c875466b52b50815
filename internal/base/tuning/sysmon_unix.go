//go:build unix

package tuning

import (
	"os"
	"slices"
	"strings"
	"syscall"
)

// Go's runtime has a monitor thread (sysmon in runtime/proc.go). It sleeps deeply while nothing runs. The first message
// wakes it, and it then polls every 20 µs for a while. So a node that gets a message every millisecond wakes it every
// millisecond. With schedtrace it never sleeps deeply, and polls every 10 ms when nothing runs. The trace prints a line
// on stderr every 24.8 days, which is the longest possible interval. It also prints a line at the start if the machine
// has been up for longer than that.
const schedtrace = "schedtrace="

// commandLine is the original command line, even if os.Args is changed later.
var commandLine = slices.Clone(os.Args)

// Restart executes this program again in the same process, with the environment that Environment returns. It does
// nothing if that is the current environment. A restart is needed because the runtime reads GODEBUG only at its start.
// Call Restart before catching signals, or a signal could be lost. PR_SET_PDEATHSIG may be lost too, so a parent that
// uses it must start its child with Environment.
func Restart() {
	env := Environment(os.Environ(), commandLine)
	if slices.Equal(env, os.Environ()) {
		return
	}
	if self, err := os.Executable(); err == nil {
		// #nosec G204 -- this program again
		_ = syscall.Exec(self, commandLine, env) // on failure the node only uses more CPU
	}
}

// Environment returns env with a GODEBUG that keeps the monitor thread from deep
// sleep, unless the program's arguments, PAXOS_TUNING or GODEBUG say otherwise.
func Environment(env, args []string) []string {
	godebug, _ := lookUp(env, "GODEBUG")
	if !Has(tuningSetting(env, args), Monitor) || strings.Contains(godebug, schedtrace) {
		return env
	}
	godebug = strings.TrimPrefix(godebug+","+schedtrace+"2147483647", ",")
	others := slices.DeleteFunc(slices.Clone(env), func(v string) bool { return strings.HasPrefix(v, "GODEBUG=") })
	return append(others, "GODEBUG="+godebug)
}

// tuningSetting returns the value of --tuning. It works before the flags are parsed.
func tuningSetting(env, args []string) (names []string) {
	for i, arg := range args {
		if value, found := strings.CutPrefix(arg, "--tuning="); found {
			names = append(names, strings.Split(value, ",")...)
		} else if i > 0 && args[i-1] == "--tuning" {
			names = append(names, strings.Split(arg, ",")...)
		}
	}
	if names != nil {
		return names
	}
	if value, found := lookUp(env, "PAXOS_TUNING"); found {
		return strings.Split(value, ",")
	}
	return []string{all}
}

func lookUp(env []string, name string) (value string, found bool) {
	for _, v := range env {
		if value, found = strings.CutPrefix(v, name+"="); found {
			return value, true
		}
	}
	return "", false
}
