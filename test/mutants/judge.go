package mutants

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Swarm is a series of simulations, one for each seed. The simulator without a bug and all its mutants run the same
// seeds, in the same order.
type Swarm struct {
	First   uint64
	Seeds   int64 // 0: as many as can run within For
	For     time.Duration
	Workers int
}

// Verdict is what a swarm found in a program.
type Verdict struct {
	Checker  string // the simulator's check that failed; "" if none did
	Text     string
	Seed     uint64
	Seeds    int64 // how many ran
	Events   int64
	Took     time.Duration
	TimedOut bool // the failure was found only after Swarm.For had passed
}

// Caught reports whether the swarm found a failure within its limits.
func (v Verdict) Caught() bool { return v.Checker != "" && !v.TimedOut }

// outputLine is a line of the simulator's output: a failure, or the summary.
type outputLine struct {
	Seed    uint64           `json:"seed"`
	Checker string           `json:"checker"`
	Text    string           `json:"text"`
	Sums    map[string]int64 `json:"sums"`
}

// gracePeriod is how long a simulation may continue after Swarm.For has passed, so that it can finish its checks.
const gracePeriod = time.Minute

// Judge runs the simulator program with the swarm's seeds, until the first failure. An error means that there is no
// verdict.
func (s Swarm) Judge(ctx context.Context, program string) (Verdict, error) {
	args := []string{"-seed", strconv.FormatUint(s.First, 10), "-for", s.For.String(), "-workers",
		strconv.Itoa(s.Workers), "-fail-fast", "-o", "json"}
	if s.Seeds > 0 {
		args = append(args, "-seeds", strconv.FormatInt(s.Seeds, 10))
	}
	runCtx, cancel := context.WithTimeout(ctx, s.For+gracePeriod)
	defer cancel()
	run := exec.CommandContext(runCtx, program, args...)
	run.Cancel = func() error { return run.Process.Signal(syscall.SIGTERM) }
	run.WaitDelay = 5 * time.Second
	var out, errs bytes.Buffer
	run.Stdout, run.Stderr = &out, &errs
	begun := time.Now()
	err := run.Run()
	took := time.Since(begun)
	switch {
	case ctx.Err() != nil:
		return Verdict{}, ctx.Err()
	case runCtx.Err() != nil:
		return Verdict{}, fmt.Errorf("the simulator ran for %v with a limit of %v: a simulation hangs",
			took.Round(time.Second), s.For)
	}
	v, parseErr := parseVerdict(out.Bytes(), errs.String(), err)
	v.Took, v.TimedOut = took, v.Checker != "" && took > s.For
	return v, parseErr
}

// parseVerdict parses the simulator's exit code, 0 or 1, and its output. A crash is not a verdict, because it names no
// seed to replay.
func parseVerdict(out []byte, stderr string, err error) (Verdict, error) {
	var v Verdict
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		return v, err
	}
	if exit != nil && exit.ExitCode() != 1 {
		return v, fmt.Errorf("the simulator ended with %w, and named no seed; it said %q", err, crashMessage(stderr))
	}
	for _, text := range bytes.Split(bytes.TrimSpace(out), []byte("\n")) {
		var l outputLine
		if err := json.Unmarshal(text, &l); err != nil {
			return v, fmt.Errorf("the simulator said %q, which is not JSON; and %q", text, strings.TrimSpace(stderr))
		}
		if l.Sums != nil {
			v.Seeds, v.Events = l.Sums["seeds"], l.Sums["events"]
		} else if l.Checker != "" && (v.Checker == "" || l.Seed < v.Seed) {
			v.Checker, v.Text, v.Seed = l.Checker, l.Text, l.Seed
		}
	}
	switch {
	case v.Seeds == 0:
		return v, errors.New("the simulator did not say how many seeds it ran")
	case (exit == nil) == (v.Checker != ""):
		return v, fmt.Errorf("the simulator ended with %v, and found %q; it said %q",
			err, v.Checker, strings.TrimSpace(stderr))
	case v.Checker != "" && v.Seed == 0:
		return v, fmt.Errorf("the simulator found %q, and named no seed", v.Checker)
	}
	return v, nil
}

// crashMessage returns a program's crash message, without the goroutine stacks.
func crashMessage(stderr string) string {
	for _, prefix := range []string{"panic: ", "fatal error: "} {
		if at := strings.Index(stderr, prefix); at >= 0 {
			stderr, _, _ = strings.Cut(stderr[at:], "\n")
		}
	}
	return strings.TrimSpace(stderr)
}
