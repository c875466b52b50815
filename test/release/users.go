package release

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/test/support/testutil"
)

// Load is a group of running Users programs.
type Load struct {
	t       testing.TB
	running []*running
}

// running is a program that writes until its standard input is closed.
type running struct {
	*exec.Cmd
	stdin  io.Closer
	output bytes.Buffer
}

// Use starts the users of the last release and today's, who work until End. Each client service is the first choice of
// some of them. Each user waits for the pause between two rounds. env has further variables for testdata/users.
func Use(t testing.TB, old, now Programs, pause time.Duration, services []string, env ...string) *Load {
	t.Helper()
	l := &Load{t: t}
	for _, user := range []struct{ of, program string }{{"release", old.Users}, {"tree", now.Users}} {
		for i := range services {
			name := fmt.Sprintf("%s-%d", user.of, i)
			args := slices.Concat([]string{pause.String(), name}, services[i:], services[:i])
			r := &running{Cmd: exec.CommandContext(t.Context(), user.program, args...)}
			r.Env = append(r.Environ(), env...)
			stdin, err := r.StdinPipe()
			testutil.Must(t, err)
			r.stdin, r.Stdout, r.Stderr = stdin, &r.output, &r.output
			testutil.Must(t, r.Start())
			l.running = append(l.running, r)
		}
	}
	return l
}

// told is the output of testdata/users.
type told struct {
	Writes              int
	Failed, Lost, Twice []string
	Slowest             time.Duration
}

// End lets the users check their results, and prints the figures of all.
func (l *Load) End() {
	l.t.Helper()
	for _, r := range l.running {
		testutil.Must(l.t, r.stdin.Close())
	}
	var all told
	for _, r := range l.running {
		var one told
		if err := r.Wait(); err != nil || json.Unmarshal(r.output.Bytes(), &one) != nil {
			l.t.Errorf("%v: %v: %s", r.Args, err, &r.output)
		}
		all.Writes += one.Writes
		all.Failed = append(all.Failed, one.Failed...)
		all.Lost = append(all.Lost, one.Lost...)
		all.Twice = append(all.Twice, one.Twice...)
		all.Slowest = max(all.Slowest, one.Slowest)
	}
	l.t.Logf("%d writes: %d failed, %d lost, %d twice; the slowest took %v",
		all.Writes, len(all.Failed), len(all.Lost), len(all.Twice), all.Slowest.Round(time.Millisecond))
	if wrong := slices.Concat(all.Failed, all.Lost, all.Twice); len(wrong) > 0 || all.Writes < 1000 {
		l.t.Errorf("%d writes, of which this went wrong:\n%s",
			all.Writes, strings.Join(wrong[:min(20, len(wrong))], "\n"))
	}
}
