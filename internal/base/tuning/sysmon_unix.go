//go:build unix

package tuning

import (
	"os"
	"slices"
	"strings"
	"syscall"
)

// Go's runtime has a monitor thread (sysmon in runtime/proc.go). It sleeps deeply
// while nothing runs, is woken by the first message that comes, and then looks every
// 20 µs for a while. A node that gets a message every millisecond wakes it every
// millisecond. With schedtrace it never sleeps deeply, and looks every 10 ms when
// nothing runs. The trace itself is a line on stderr every 24.8 days, the longest
// time that can be set, and one at the start on a machine that has run for longer.
const schedtrace = "schedtrace="

// commandLine is the command line as it came, whatever becomes of os.Args.
var commandLine = slices.Clone(os.Args)

// Restart starts this program again as the same process with Environment, unless it
// has that already: the runtime reads GODEBUG only at its start. Call it before
// signals are caught, or one could be lost. PR_SET_PDEATHSIG may be lost too: a parent
// that uses it must start its child with Environment.
func Restart() {
	env := Environment(os.Environ(), commandLine)
	if slices.Equal(env, os.Environ()) {
		return
	}
	if self, err := os.Executable(); err == nil {
		// #nosec G204 -- this program again
		_ = syscall.Exec(self, commandLine, env) // without it, a node only works more
	}
}

// Environment returns env with a GODEBUG that keeps the monitor thread from deep
// sleep, unless the program's arguments, PAXOS_TUNING or GODEBUG say otherwise.
func Environment(env, args []string) []string {
	godebug, _ := lookUp(env, "GODEBUG")
	if !Has(setting(env, args), Monitor) || strings.Contains(godebug, schedtrace) {
		return env
	}
	godebug = strings.TrimPrefix(godebug+","+schedtrace+"2147483647", ",")
	others := slices.DeleteFunc(slices.Clone(env), func(v string) bool { return strings.HasPrefix(v, "GODEBUG=") })
	return append(others, "GODEBUG="+godebug)
}

// setting gives the value of --tuning before flags are read.
func setting(env, args []string) (names []string) {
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
