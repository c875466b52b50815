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

// Load is a group of running copies of the program testdata/users.
type Load struct {
	t         testing.TB
	processes []*userProcess
}

// userProcess is a program that writes until its standard input is closed.
type userProcess struct {
	*exec.Cmd
	stdin  io.Closer
	output bytes.Buffer
}

// StartLoad starts the program testdata/users, as built by the last release and by the working tree, and lets it run
// until End. Each client service is the first endpoint of one copy of each build. pause is the time between two rounds
// of requests. env has further environment variables.
func StartLoad(t testing.TB, old, today Programs, pause time.Duration, services []string, env ...string) *Load {
	t.Helper()
	l := &Load{t: t}
	for _, user := range []struct{ of, program string }{{"release", old.Users}, {"tree", today.Users}} {
		for i := range services {
			name := fmt.Sprintf("%s-%d", user.of, i)
			args := slices.Concat([]string{pause.String(), name}, services[i:], services[:i])
			r := &userProcess{Cmd: exec.CommandContext(t.Context(), user.program, args...)}
			r.Env = append(r.Environ(), env...)
			stdin, err := r.StdinPipe()
			testutil.Must(t, err)
			r.stdin, r.Stdout, r.Stderr = stdin, &r.output, &r.output
			testutil.Must(t, r.Start())
			l.processes = append(l.processes, r)
		}
	}
	return l
}

// userReport is the output of testdata/users.
type userReport struct {
	Writes              int
	Failed, Lost, Twice []string
	Slowest             time.Duration
}

// End stops the programs, which then check their results. It logs the totals, and fails the test if a write failed, was
// lost or was applied twice.
func (l *Load) End() {
	l.t.Helper()
	for _, r := range l.processes {
		testutil.Must(l.t, r.stdin.Close())
	}
	var total userReport
	for _, r := range l.processes {
		var report userReport
		if err := r.Wait(); err != nil || json.Unmarshal(r.output.Bytes(), &report) != nil {
			l.t.Errorf("%v: %v: %s", r.Args, err, &r.output)
		}
		total.Writes += report.Writes
		total.Failed = append(total.Failed, report.Failed...)
		total.Lost = append(total.Lost, report.Lost...)
		total.Twice = append(total.Twice, report.Twice...)
		total.Slowest = max(total.Slowest, report.Slowest)
	}
	l.t.Logf("%d writes: %d failed, %d lost, %d twice; the slowest took %v",
		total.Writes, len(total.Failed), len(total.Lost), len(total.Twice), total.Slowest.Round(time.Millisecond))
	if problems := slices.Concat(total.Failed, total.Lost, total.Twice); len(problems) > 0 || total.Writes < 1000 {
		l.t.Errorf("%d writes, of which this went wrong:\n%s",
			total.Writes, strings.Join(problems[:min(20, len(problems))], "\n"))
	}
}
