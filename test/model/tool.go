package model

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"

	"paxos/test/model/members"
	"paxos/test/support/tool"
)

const usage = `usage: model [flags]

Visits, breadth first, every state that two proposers, three acceptors and a
learner can reach within the bounds, running the real roles, and checks each.
Messages may be lost, repeated, late and reordered in any way: there is no flag
for that, since a sent message may always arrive once more, or never. Without
-states, -for and -memory it ends when there are no more states.

With -short it searches a few small state spaces completely, as before a release.

With -change the acceptors change, still with the real roles. A digit is an
acceptor: 1,2,3 are two changes, in 1,2+3 the next set is one of two, and
123r1w3 has a read quorum of 1 and a write quorum of 3. Slot 1 holds the first
set. This search uses one thread, and needs -crashes 0 -restarts 0 -beats=false.

With -members it checks abstract models of the rules by which acceptors and
learners change; of the other flags only -short counts.

Exit code 0: no violation; 1: a violation (a shortest trace is printed), or a
run that falls short of -complete or -least, or that was interrupted;
2: wrong usage.

`

// program holds the command's flags.
type program struct {
	opts            Options
	campaigns       string
	short           bool
	checkMembers    bool
	requireComplete bool
	minStates       uint64
	out, err        io.Writer
}

func (t *program) flags() *flag.FlagSet {
	f := flag.NewFlagSet("model", flag.ContinueOnError)
	f.SetOutput(t.err)
	o := Default()
	t.opts = o
	f.StringVar(&t.campaigns, "campaigns", "2,2", "how often proposer 1 and proposer 2 stand for election")
	f.IntVar(&t.opts.Commands, "commands", o.Commands,
		"commands that clients have; each may be submitted once to each proposer")
	f.BoolVar(&t.opts.OneProposerEach, "own", false,
		"submit each command to one proposer only, alternating between proposers 1 and 2")
	f.IntVar(&t.opts.Slots, "slots", o.Slots, "the last slot that a command is put into")
	f.IntVar(&t.opts.Window, "window", o.Window, "slots that a leader may have in flight")
	f.IntVar(&t.opts.Crashes, "crashes", o.Crashes,
		"total crashes of acceptors: before a write, or between the write and the reply")
	f.IntVar(&t.opts.Restarts, "restarts", o.Restarts, "total restarts of proposers")
	f.BoolVar(&t.opts.Pages, "pages", false, "promises come in pages of one slot")
	f.BoolVar(&t.opts.Heartbeats, "beats", o.Heartbeats, "leaders send heartbeats, which tell the chosen watermark")
	f.BoolVar(&t.opts.Finish, "finish", false, "a learner may ask a leader to finish all slots")
	f.BoolVar(&t.opts.Learner, "learner", false,
		"include the learner's state; otherwise a new learner receives each state's votes in a few orders")
	f.BoolVar(&t.opts.Lives, "lives", false,
		"messages carry their acceptor's count of starts and records; needs -beats=false, and no -finish")
	f.BoolVar(&t.opts.NoSymmetry, "asis", false,
		"also visit states that differ only in the acceptors' names: about six times as many")
	f.StringVar(&t.opts.Change, "change", "", "the sets of acceptors in their order, e.g. 123,124; see above")
	f.BoolVar(&t.opts.Decided, "decided", false, "with -change: start with the first change already chosen in slot 2")
	f.IntVar(&t.opts.Workers, "workers", o.Workers, "threads")
	f.IntVar(&t.opts.Depth, "depth", 0, "visit only the states that this many steps reach; 0: no bound")
	f.Uint64Var(&t.opts.States, "states", 0, "end after about this many distinct states; 0: no bound")
	f.DurationVar(&t.opts.For, "for", 0, "end after this time, e.g. 50m; 0: no bound")
	f.Uint64Var(&t.opts.Megabytes, "memory", 8192, "end when the process uses this many MiB; 0: no bound")
	f.BoolVar(&t.short, "short", false,
		"visit the small spaces; of the other flags only -workers, -memory and -least count")
	f.BoolVar(&t.checkMembers, "members", false, "check the rules by which acceptors and learners change")
	f.BoolVar(&t.requireComplete, "complete", false,
		"exit 1 unless all states within the bounds, including -depth, were visited")
	f.Uint64Var(&t.minStates, "least", 0, "exit 1 if all runs together found fewer distinct states")
	return f
}

// Main runs the command model, and returns the exit code.
func Main(args []string, out, errs io.Writer) int {
	t := &program{out: out, err: errs}
	f := t.flags()
	if code, ok := tool.ParseFlags(f, usage, args, out); !ok {
		return code
	}
	runs, err := t.runs(f)
	if err == nil && t.checkMembers {
		if !members.Run(out, t.short) {
			return 1
		}
		return 0
	}
	if err != nil {
		fmt.Fprintf(errs, "model: %v; see -h\n", err)
		return 2
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return t.run(ctx, runs)
}

// runs returns the state spaces that the flags select. A state space is one set of bounds, and is searched in one run.
func (t *program) runs(f *flag.FlagSet) ([]Options, error) {
	if f.NArg() > 0 {
		return nil, fmt.Errorf("%q is no flag", f.Arg(0))
	}
	a, b, hasComma := strings.Cut(t.campaigns, ",")
	first, err1 := strconv.Atoi(a)
	second, err2 := strconv.Atoi(b)
	if !hasComma || err1 != nil || err2 != nil {
		return nil, fmt.Errorf("-campaigns %q: two numbers with a comma are needed, e.g. 2,1", t.campaigns)
	}
	t.opts.Campaigns = [2]int{first, second}
	list := []Options{t.opts}
	if t.short {
		list = Short()
		for i := range list {
			list[i].Workers, list[i].Megabytes = t.opts.Workers, t.opts.Megabytes
		}
	}
	for i := range list {
		list[i].Progress = t.printProgress
		if err := list[i].Check(); err != nil {
			return nil, err
		}
	}
	return list, nil
}

func (t *program) printProgress(r Result) {
	fmt.Fprintf(t.err, "model: %.0f s: %d states, depth %d, %d role states, %d MiB\n",
		r.Seconds, r.States, r.Depth, r.RoleStates, r.Megabytes)
}

// run searches each state space, prints the results, and returns the exit code.
func (t *program) run(ctx context.Context, runs []Options) int {
	code, states := 0, uint64(0)
	for i, opts := range runs {
		r, err := Run(ctx, opts)
		if err != nil {
			fmt.Fprintf(t.err, "model: %v; see -h\n", err)
			return 2
		}
		t.print(opts, r)
		states += r.States
		switch {
		case r.Violation != nil:
			return 1
		case ctx.Err() != nil && !(r.Complete && i == len(runs)-1):
			fmt.Fprintf(t.err, "model: interrupted in space %d of %d, after %d distinct states\n",
				i+1, len(runs), states)
			return 1
		case !r.Complete && (t.requireComplete || t.short):
			fmt.Fprintf(t.err, "model: the space was to be visited to its end: %s\n", r.StopReason)
			code = 1
		}
	}
	if t.minStates > 0 && states < t.minStates {
		fmt.Fprintf(t.err, "model: %d states, and at least %d were demanded: widen the bounds\n",
			states, t.minStates)
		code = 1
	}
	return code
}

// String describes the state space as the command's flags.
func (o Options) String() string {
	s := fmt.Sprintf("-campaigns %d,%d -commands %d -slots %d -window %d -crashes %d -restarts %d -beats=%v",
		o.Campaigns[0], o.Campaigns[1], o.Commands, o.Slots, o.Window, o.Crashes, o.Restarts, o.Heartbeats)
	for _, f := range []struct {
		on   bool
		name string
	}{{o.OneProposerEach, "own"}, {o.Pages, "pages"}, {o.Finish, "finish"}, {o.Learner, "learner"}, {o.Lives, "lives"},
		{o.NoSymmetry, "asis"}, {o.Change != "", "change " + o.Change}, {o.Decided, "decided"}} {
		if f.on {
			s += " -" + f.name
		}
	}
	if o.Depth > 0 {
		s += fmt.Sprintf(" -depth %d", o.Depth)
	}
	return s
}

func (t *program) print(opts Options, r Result) {
	fmt.Fprintln(t.out, "space:", opts)
	fmt.Fprintf(t.out, "%d distinct states (%d without the symmetry reduction), %d transitions, depth %d\n",
		r.States, r.Families, r.Transitions, r.Depth)
	fmt.Fprintf(t.out, "%d role states, %d steps of real roles, %d distinct messages, %d times a value became chosen\n",
		r.RoleStates, r.RoleSteps, r.Messages, r.Chosen)
	fmt.Fprintf(t.out, "%.1f s, %.0f states/s, %.0f transitions/s, at most %d MiB\n",
		r.Seconds, float64(r.States)/r.Seconds, float64(r.Transitions)/r.Seconds, r.Megabytes)
	switch {
	case r.Violation != nil:
		fmt.Fprintf(t.out, "VIOLATION (%s): %s\nA shortest trace, %d steps:\n",
			r.Violation.Checker, r.Violation.Text, r.Depth+1)
		for _, line := range r.Violation.Trace {
			fmt.Fprintln(t.out, line)
		}
	case r.Complete && r.Frontier > 0:
		fmt.Fprintf(t.out, "complete: every state that %d steps reach was visited; "+
			"%d states at that depth may have successors; no violation\n", r.Depth, r.Frontier)
	case r.Complete:
		fmt.Fprintln(t.out, "complete: there are no more states within these bounds; no violation")
	default:
		fmt.Fprintf(t.out, "bounded: %s; every state up to depth %d was visited, "+
			"and %d states are not expanded yet; no violation\n", r.StopReason, r.Depth, r.Frontier)
	}
	fmt.Fprintln(t.out)
}
