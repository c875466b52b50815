// Command sim runs the random simulator (package sim): many seeds, one seed with its messages, or a saved scenario. The
// simulator's checkers, not this command, decide what is a failure.
//
// A seed determines a scenario, also called a world: a cluster, its load and its faults. An objection is a violation
// that a checker has found. Sums are the counts of events over all seeds.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"slices"
	"syscall"
	"time"

	"paxos/internal/sim"
	"paxos/test/support/tool"
)

const usage = `usage: sim [flags]

Simulates clusters with faults of all kinds. Each seed gives one world: a
cluster, its load and its faults. The simulator checks the protocol's
invariants, the answers to users, and that a repaired quorum makes
progress. The same seed always gives the same world. The lines that begin with
"seeds" show the mix: half of the worlds have machines, half have packs (values
on disk), and a tenth are upgraded from the previous version.

  go run ./test/cmd/sim -seeds 5000           seeds 1 to 5000
  go run ./test/cmd/sim -machines -seeds 500  only worlds of three or five machines
  go run ./test/cmd/sim -packs -seeds 500     only worlds whose values move to disk
  go run ./test/cmd/sim -seed 17 -v           seed 17, with all its messages
  go run ./test/cmd/sim -seed 17 -shrink      the smallest scenario that fails as seed 17 does, as JSON
  go run ./test/cmd/sim -scenario FILE -v     a scenario that was kept
  go run ./test/cmd/sim -seed 5001 -for 50m   as many seeds from 5001 on as fit into 50 minutes

Exit code 0: nothing was wrong, and enough happened; 1: something was wrong, or
too little happened, or it took too long, or it was interrupted; 2: wrong usage.

`

type options struct {
	seed     uint64
	seeds    int64
	length   time.Duration
	within   time.Duration
	workers  int
	failFast bool
	members  bool
	machines bool
	packs    bool
	verbose  bool
	shrink   bool
	scenario string
	output   string
}

func main() { os.Exit(run(os.Args[1:], os.Stdout, os.Stderr)) }

func run(args []string, stdout, stderr io.Writer) int {
	// Simulations are small and make much garbage, so trade memory for time.
	debug.SetGCPercent(800)
	var o options
	flags := flag.NewFlagSet("sim", flag.ContinueOnError)
	flags.SetOutput(stderr)
	flags.Uint64Var(&o.seed, "seed", 0, "the first seed, and the only one unless -seeds or -for say more (default: 1)")
	flags.Int64Var(&o.seeds, "seeds", 0, "how many seeds; 0: one, or as many as fit into -for")
	flags.DurationVar(&o.length, "for", 0, "how long, by this host's clock; at most 1h")
	flags.DurationVar(&o.within, "within", 0,
		"exit with 1 if the run took longer than this, by this host's clock; 0: no limit")
	flags.IntVar(&o.workers, "workers", runtime.NumCPU(), "how many seeds run at once")
	flags.BoolVar(&o.failFast, "fail-fast", false, "end at the first seed that fails")
	flags.BoolVar(&o.members, "members", false, "the members change in every world, and none has machines")
	flags.BoolVar(&o.machines, "machines", false, "every world has three or five machines, not every second one")
	flags.BoolVar(&o.packs, "packs", false, "the values move to tiny packs at a random slot, in every world")
	flags.BoolVar(&o.verbose, "v", false, "print all messages of one seed or scenario")
	flags.BoolVar(&o.shrink, "shrink", false, "look for the smallest scenario that fails as this seed or scenario does, and print it")
	flags.StringVar(&o.scenario, "scenario", "", "run the scenario in this file (JSON, as -shrink prints it)")
	flags.StringVar(&o.output, "o", "text", "how to print results: text or json")
	if code, ok := tool.ParseFlags(flags, usage, args, stdout); !ok {
		return code
	}
	if err := o.check(flags.NArg()); err != nil {
		fmt.Fprintf(stderr, "sim: %v; see -h\n", err)
		return 2
	}
	if o.scenario != "" || o.seeds == 0 && o.length == 0 {
		return o.runOne(stdout, stderr)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return o.runSeeds(ctx, stdout, stderr)
}

func (o *options) check(extraArgs int) error {
	many := o.seeds != 0 || o.length != 0
	switch {
	case extraArgs > 0:
		return errors.New("there are only flags")
	case o.output != "text" && o.output != "json":
		return fmt.Errorf("-o %q: text or json is needed", o.output)
	case o.seeds < 0 || o.length < 0 || o.within < 0 || o.workers < 1:
		return errors.New("-seeds, -for and -within must not be negative, -workers must be at least 1")
	case o.members && o.machines:
		return errors.New("-members and -machines draw different worlds: give only one")
	case o.packs && (o.members || o.machines):
		return errors.New("-packs draws both machines and changing members: leave out -members and -machines")
	case o.length > time.Hour:
		return errors.New("-for: a run takes an hour at most; go on with a later -seed")
	case many && (o.verbose || o.shrink || o.scenario != ""):
		return errors.New("-v, -shrink and -scenario are for one run: leave out -seeds and -for")
	case !many && o.scenario == "" && o.seed == 0:
		return errors.New("-seed (from 1 on), -seeds, -for or -scenario is needed")
	case o.scenario != "" && o.seed != 0:
		return errors.New("a -scenario has its own seed: leave out -seed")
	case !many && o.within != 0:
		return errors.New("-within is for many seeds: give -seeds or -for")
	}
	return nil
}

func (o *options) scenarioFor(seed uint64) sim.Scenario {
	if o.packs {
		return sim.DrawPacks(seed)
	}
	if o.machines {
		return sim.DrawMachines(seed)
	}
	if o.members {
		return sim.DrawChanging(seed)
	}
	return sim.Draw(seed)
}

// runOne runs a single scenario.
func (o *options) runOne(stdout, stderr io.Writer) int {
	scenario := o.scenarioFor(o.seed)
	if o.scenario != "" {
		text, err := os.ReadFile(o.scenario)
		if err == nil {
			scenario, err = sim.Parse(text)
		}
		if err != nil {
			fmt.Fprintln(stderr, "sim:", err)
			return 2
		}
	}
	if o.shrink {
		return o.printShrunk(scenario, stdout, stderr)
	}
	var trace io.Writer
	if o.verbose {
		trace = stdout
	}
	r := sim.Run(&scenario, trace)
	sums := sim.Sums{Counts: r.Counts, Seeds: 1}
	if len(r.Objections) > 0 {
		sums.Failures = []sim.Failure{{Seed: scenario.Seed, Events: r.FailedAtEvent, Objection: r.Objections[0]}}
	}
	return o.report(sums, stdout, stderr)
}

func (o *options) printShrunk(scenario sim.Scenario, stdout, stderr io.Writer) int {
	shrunk, r := sim.Shrink(scenario, 2000)
	if len(r.Objections) == 0 {
		fmt.Fprintln(stderr, "sim: nothing is wrong in this scenario")
		return 1
	}
	text, err := json.MarshalIndent(shrunk, "", "  ")
	if err != nil {
		fmt.Fprintln(stderr, "sim:", err)
		return 1
	}
	fmt.Fprintf(stdout, "%s\n", text)
	fmt.Fprintf(stderr, "%d faults are left, and after %d events: %v\n",
		len(shrunk.Faults), r.FailedAtEvent, r.Objections[0])
	return 1
}

// runSeeds simulates many seeds in parallel, and reports their sums.
func (o *options) runSeeds(ctx context.Context, stdout, stderr io.Writer) int {
	reported := 0
	runner := sim.Swarm{First: max(1, o.seed), Seeds: o.seeds, Workers: o.workers, Draw: o.scenarioFor,
		FailFast: o.failFast}
	runner.Progress = func(s sim.Sums) {
		fmt.Fprintf(stderr, "%6.0f s: %d seeds, %.1f million events, %d faults, %d slots, %d failures\n",
			s.Elapsed.Seconds(), s.Seeds, float64(s.Events)/1e6, s.AllFaults(), s.Slots, len(s.Failures))
		for _, f := range s.Failures[reported:] {
			fmt.Fprintf(stderr, "seed %d, after %d events: %v\n", f.Seed, f.Events, f.Objection)
		}
		reported = len(s.Failures)
	}
	if o.length > 0 {
		runner.Until = time.Now().Add(o.length)
	}
	sums := runner.Run(ctx)
	code := o.report(sums, stdout, stderr)
	if o.within > 0 && sums.Elapsed > o.within {
		fmt.Fprintf(stderr, "it took %.1f s, and -within demands %v at most\n", sums.Elapsed.Seconds(), o.within)
		code = 1
	}
	if ctx.Err() != nil {
		fmt.Fprintf(stderr, "interrupted after %d seeds, from %d on\n", sums.Seeds, runner.First)
		code = 1
	}
	return code
}

// report prints what happened, and returns the exit code.
func (o *options) report(s sim.Sums, stdout, stderr io.Writer) int {
	if o.output == "json" {
		out := json.NewEncoder(stdout)
		for _, f := range s.Failures {
			_ = out.Encode(map[string]any{"seed": f.Seed, "checker": f.Objection.Checker,
				"text": f.Objection.Text, "events": f.Events})
		}
		_ = out.Encode(map[string]any{"sums": s.Named(), "seconds": s.Elapsed.Seconds()})
	} else {
		printSums(s, stdout)
	}
	code := 0
	for i, f := range s.Failures {
		replayFlags := fmt.Sprintf("-seed %d", f.Seed)
		if o.scenario != "" {
			replayFlags = "-scenario " + o.scenario
		} else if o.members {
			replayFlags = "-members " + replayFlags
		} else if o.machines {
			replayFlags = "-machines " + replayFlags
		} else if o.packs {
			replayFlags = "-packs " + replayFlags
		}
		if i < 10 {
			fmt.Fprintf(stderr, "seed %d, after %d events: %v\n  go run ./test/cmd/sim %s -v\n",
				f.Seed, f.Events, f.Objection, replayFlags)
		}
		code = 1
	}
	if err := s.Enough(); err != nil && code == 0 {
		fmt.Fprintln(stderr, err)
		code = 1
	}
	if code == 0 && o.output == "text" {
		caveat := ""
		if s.Seeds > 1 && s.Seeds < sim.FewSeeds {
			caveat = fmt.Sprintf(", in too few seeds to say that enough happened (%d are needed)", sim.FewSeeds)
		}
		fmt.Fprintf(stdout, "nothing was wrong%s\n", caveat)
	}
	return code
}

func printSums(s sim.Sums, stdout io.Writer) {
	named := s.Named()
	for _, name := range slices.Sorted(maps.Keys(named)) {
		fmt.Fprintf(stdout, "%14d  %s\n", named[name], name)
	}
	if seconds := s.Elapsed.Seconds(); seconds > 0 {
		fmt.Fprintf(stdout, "%14.1f  seconds by this host's clock\n%14.0f  events per second\n",
			seconds, float64(s.Events)/seconds)
	}
}
