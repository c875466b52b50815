package crash

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"runtime"
	"runtime/debug"
	"slices"
	"time"

	"paxos/test/support/tool"
)

const usage = `usage: crash [-packs] [-states N] [-for TIME] [-seed N] [-workers N]
       crash -at PLACE

Loses the power at every point of the lives of acceptors' and learners' disks,
in memory, and judges what nodes make of what is left. Life 0 has every kind of
step in it, in order; all others are drawn.

  go run ./test/cmd/crash                     10^5 states
  go run ./test/cmd/crash -states 10000000    a long run
  go run ./test/cmd/crash -at learner:7       one life
  go run ./test/cmd/crash -at acceptor:0/111+4!0.1.0.1/4fk/9!0
                                         one state, as a failure names it

A PLACE is a life, and for each start in it where that ended, and how:

  acceptor:0  the life of an acceptor (learner, packs) that is drawn from seed 0
  /111        after 111 changes of the disk since the start: what is created,
              written, synced, renamed or removed
  +4          and after 4 sectors of 512 bytes of the next, which is a write
  !0.1.0.1    the power went: of each thing that was not durable, in this order,
              which version survived. 0 is the one before; of a sector 1, 2, ...
              are those that were written since; a name that was made, changed
              or removed, and the growth of a file, survived (1) or not (0).
              What is left out is 0. -at prints the things in their order.
  k           instead: the process died, and all that it wrote is seen
  fk          it died because the next change, a sync, failed

The last line printed is the verdict.

Exit code 0: nothing was wrong, in so many states; 1: something was wrong, or
there were fewer states; 2: wrong usage.

`

// flags holds the command's flags. In the output, a "life" is a lifecycle: a sequence of disk operations of one node,
// generated from a seed. A "place" is a crashPath, which names one crash state.
type flags struct {
	states  int64
	length  time.Duration
	seed    int64
	workers int
	at      string
	packs   bool
}

// Run runs the command crash, and returns the exit code.
func Run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	var f flags
	set := flag.NewFlagSet("crash", flag.ContinueOnError)
	set.SetOutput(stderr)
	set.Int64Var(&f.states, "states", 100_000, "end with the life in which so many crash states were judged")
	set.DurationVar(&f.length, "for", 0, "begin no more lives after this time, at most 1h; 0: no bound")
	set.Int64Var(&f.seed, "seed", 0, "the seed of the first lives")
	set.IntVar(&f.workers, "workers", runtime.NumCPU(), "lives at once")
	set.BoolVar(&f.packs, "packs", false, "only lives of learners whose values move to tiny packs")
	set.StringVar(&f.at, "at", "", "judge the state at this PLACE only, and say how it comes about")
	if code, ok := tool.ParseFlags(set, usage, args, stdout); !ok {
		return code
	}
	if err := f.check(set.NArg()); err != nil {
		fmt.Fprintf(stderr, "crash: %v; see -h\n", err)
		return 2
	}
	if f.at != "" {
		return f.runOne(stdout, stderr)
	}
	return f.runMany(ctx, stdout, stderr)
}

func (f *flags) check(rest int) error {
	switch {
	case rest > 0:
		return errors.New("there are only flags")
	case f.states < 1 || f.workers < 1:
		return errors.New("-states and -workers must be at least 1")
	case f.length < 0 || f.length > time.Hour:
		return errors.New("-for: from 0 to 1h are possible")
	case f.seed < 0:
		return errors.New("-seed must not be negative")
	}
	return nil
}

func (f *flags) runOne(stdout, stderr io.Writer) int {
	p, err := parseCrashPath(f.at)
	var failed *Failure
	if err == nil {
		e := &explorer{bounds: defaultBounds(p.kind, p.seed)}
		// Also try every further fault on this disk.
		if len(p.ends) > 0 {
			e.bounds.damageEvery, e.bounds.recrashEvery = 1, 1<<62
		}
		failed, err = e.replay(p)
	}
	if err != nil {
		fmt.Fprintf(stderr, "crash: -at: %v; see -h\n", err)
		return 2
	}
	if failed == nil {
		return f.printVerdict(p, fmt.Sprintf("nothing is wrong at %s", f.at), 0, stdout, stderr)
	}
	// The failure may be in a step after the requested state.
	if p, err = parseCrashPath(failed.Where); err != nil {
		fmt.Fprintf(stderr, "crash: %v\n", err)
	}
	return f.printVerdict(p, fmt.Sprintf("something is wrong at %v", failed), 1, stdout, stderr)
}

// printVerdict prints the steps that lead to a crash state, and the verdict.
func (f *flags) printVerdict(p crashPath, verdict string, code int, stdout, stderr io.Writer) int {
	_, _, lines, err := new(explorer).walk(p)
	if err != nil {
		fmt.Fprintf(stderr, "crash: %v\n", err)
	}
	for _, line := range append(lines, verdict) {
		fmt.Fprintln(stdout, line)
	}
	return code
}

func (f *flags) runMany(ctx context.Context, stdout, stderr io.Writer) int {
	first := f.seed
	if !f.packs {
		first *= int64(len(jobOrder))
	}
	// Nearly all allocations are short-lived, so collect less often.
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	begun := time.Now()
	s := &Runner{First: first, Packs: f.packs, States: f.states, Workers: f.workers, Progress: func(sums Sums) {
		fmt.Fprintf(stderr, "%6.0f s: %d lives, %d states, %d damage states\n", time.Since(begun).Seconds(),
			sums[lifecyclesKey], sums[statesKey], sums[damagedKey])
	}}
	if f.length > 0 {
		s.Until = begun.Add(f.length)
	}
	sums, failed := s.Run(ctx)
	for _, name := range slices.Sorted(maps.Keys(sums)) {
		fmt.Fprintf(stdout, "%12d  %s\n", sums[name], name)
	}
	fmt.Fprintf(stdout, "%12.1f  seconds by this host's clock\n", time.Since(begun).Seconds())
	if failed != nil {
		fmt.Fprintf(stdout, "  go run ./test/cmd/crash -at '%s'\nsomething is wrong at %v\n", failed.Where, failed)
		return 1
	}
	if sums[statesKey] < f.states {
		fmt.Fprintf(stdout,
			"too little happened: %d states were judged, and %d were to be; nothing was wrong in them\n",
			sums[statesKey], f.states)
		return 1
	}
	fmt.Fprintf(stdout, "nothing was wrong in %d states of %d lives\n", sums[statesKey], sums[lifecyclesKey])
	return 0
}
