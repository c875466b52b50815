package mutants

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"time"

	"paxos/test/support/tool"
)

const usage = `usage: mutants [flags]

A mutant is a deliberate bug (test/mutants/*.mutant). This command builds the
simulator with each mutant in turn, and runs the swarm: one simulation for each
seed of a range. The program without a bug runs first, and mutants get only the
seeds that it passed. A mutant is caught if a simulation fails within -for; the
seed replays the failure. A few mutants are in code that the simulator replaces
with its own, and name a Go test instead. Each mutant first runs the seed that
caught it last time, from docs/figures/mutants.json.

  go run ./test/cmd/mutants                                    all of them
  go run ./test/cmd/mutants -only ballot-reused,gap-never-filled
  go run ./test/cmd/mutants -list                              describe each one
  go run ./test/cmd/mutants -only gap-never-filled -shrink     the smallest scenario that shows one, as JSON
  go run ./test/cmd/mutants -only gap-never-filled -plant DIR  write DIR/overlay.json, for the go flag -overlay

Exit code 0: every mutant was caught, and the program without a bug was not, or
a scenario was printed; 1: one survived, or could not be judged, or it was interrupted; 2: wrong usage.

`

// options holds the command's flags. See usage for the terms.
type options struct {
	only          string
	list          bool
	shrinkOnly    bool
	plantDir      string
	recordFile    string
	program       string
	swarm         Swarm
	recordedSeeds map[string]uint64 // by mutant: the seed that caught it in the last full run
}

// Run runs the command mutants, and returns the exit code.
func Run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	var o options
	flags := flag.NewFlagSet("mutants", flag.ContinueOnError)
	flags.SetOutput(stderr)
	flags.StringVar(&o.only, "only", "", "the names of some mutants, with commas between them; default: all")
	flags.BoolVar(&o.list, "list", false, "print what each mutant is, and end")
	flags.BoolVar(&o.shrinkOnly, "shrink", false,
		"look for a seed that shows the one mutant of -only, and print the smallest scenario that still does")
	flags.StringVar(&o.plantDir, "plant", "",
		"write the overlay of the one mutant of -only into this directory, and end")
	// On two cores, five minutes are 3,000 to 5,000 seeds. The hardest mutant needs about 2,200.
	flags.DurationVar(&o.swarm.For, "for", 5*time.Minute,
		"how long a program is judged, by this host's clock; at most 1h")
	flags.Uint64Var(&o.swarm.First, "seed", 1, "the first seed of the swarm")
	flags.Int64Var(&o.swarm.Seeds, "seeds", 0, "how many seeds; 0: as many as the program without a bug passes in -for")
	flags.IntVar(&o.swarm.Workers, "workers", runtime.NumCPU(), "how many simulations run at once")
	flags.StringVar(&o.recordFile, "record", "",
		"overwrite this file with each mutant's verdict, e.g. docs/figures/mutants.json")
	flags.StringVar(&o.program, "program", "./test/cmd/sim",
		"the simulator to build; it must take the flags of test/cmd/sim")
	if code, ok := tool.ParseFlags(flags, usage, args, stdout); !ok {
		return code
	}
	selected, err := o.check(flags.NArg())
	if err != nil {
		fmt.Fprintf(stderr, "mutants: %v; see -h\n", err)
		return 2
	}
	if o.list {
		for _, m := range selected {
			fmt.Fprintf(stdout, "%s\n  %s\n  Shipped: %s\n  Notice: %s\n", m.Name, m.Bug, m.Shipped, m.Notice)
		}
		return 0
	}
	survived := 0
	switch {
	case o.plantDir != "":
		err = writeOverlay(selected[0], o.plantDir, stdout)
	case o.shrinkOnly:
		err = o.shrink(ctx, selected[0], stdout, stderr)
	default:
		survived, err = o.judgeAll(ctx, selected, stdout, stderr)
	}
	if err != nil {
		fmt.Fprintln(stderr, "mutants:", err)
	}
	if err != nil || survived > 0 {
		return 1
	}
	return 0
}

// check validates the flags, and returns the mutants that they select.
func (o *options) check(numArgs int) ([]Mutant, error) {
	switch {
	case numArgs > 0:
		return nil, errors.New("the command takes only flags")
	case o.swarm.For <= 0 || o.swarm.For > time.Hour:
		return nil, errors.New("-for must be positive, and at most an hour")
	case o.swarm.Workers < 1 || o.swarm.First < 1 || o.swarm.Seeds < 0:
		return nil, errors.New("-workers and -seed are at least 1, and -seeds at least 0")
	}
	var names []string
	if o.only != "" {
		names = strings.Split(o.only, ",")
	}
	if o.shrinkOnly && (len(names) != 1 || o.recordFile != "" || o.list) {
		return nil, errors.New("-shrink is for one mutant: give its name to -only, and leave out -record and -list")
	}
	if o.plantDir != "" && (len(names) != 1 || o.recordFile != "" || o.list || o.shrinkOnly) {
		return nil, errors.New("-plant is for one mutant: give its name to -only, and leave out the other flags")
	}
	return Select(names)
}

// writeOverlay plants a mutant in dir, and prints the path of its overlay.
func writeOverlay(m Mutant, dir string, stdout io.Writer) error {
	root, err := Root(".")
	if err != nil {
		return err
	}
	if dir, err = filepath.Abs(dir); err != nil {
		return err
	}
	if dir == root {
		return errors.New("-plant would overwrite the repository's files: name another directory")
	}
	overlay, err := m.Plant(root, dir)
	if err == nil {
		fmt.Fprintln(stdout, overlay)
	}
	return err
}

// judgeAll runs the swarm on the program without a bug, and then on each mutant. It prints a table of the verdicts.
func (o *options) judgeAll(ctx context.Context, selected []Mutant, stdout, stderr io.Writer) (survived int, err error) {
	run := newRecord()
	root, err := Root(".")
	if err != nil {
		return 0, err
	}
	if o.recordedSeeds, err = recordedSeeds(root); err != nil {
		return 0, err
	}
	dir, err := os.MkdirTemp("", "mutants")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	prog := &progress{to: stderr}
	defer prog.start()()
	original, err := o.judgeOriginal(ctx, root, dir, prog)
	switch {
	case ctx.Err() != nil:
		return 0, errors.New("interrupted before the program without a bug was judged: nothing is said of any mutant")
	case err != nil:
		return 0, err
	}
	fmt.Fprintf(stdout, "without a bug: %d seeds, %d events, nothing wrong in %.1f s\n\n",
		original.Seeds, original.Events, original.Took.Seconds())
	o.swarm.Seeds = original.Seeds
	fmt.Fprintf(stdout, "%-30s %-20s %6s %8s\n", "mutant", "caught by", "seed", "seconds")
	for i, m := range selected {
		prog.setStatus("mutant %d of %d: %s", i+1, len(selected), m.Name)
		v, err := o.judgeMutant(ctx, root, filepath.Join(dir, m.Name), m)
		if err != nil && ctx.Err() != nil {
			return survived, fmt.Errorf("interrupted after %d of %d mutants: nothing is said of the others",
				i, len(selected))
		}
		run.Verdicts[m.Name] = describeVerdict(v, err)
		if err != nil || !v.Caught() {
			survived++
		}
		printRow(stdout, stderr, m.Name, v, err)
	}
	fmt.Fprintf(stdout, "\n%d of %d caught\n", len(selected)-survived, len(selected))
	if survived < len(selected) {
		fmt.Fprintf(stdout, "to replay one: go run -overlay "+
			"\"$(go run ./test/cmd/mutants -only MUTANT -plant DIR)\" %s "+
			"-seed SEED -v\n", o.program)
	}
	if o.recordFile != "" {
		err = run.write(o.recordFile)
	}
	return survived, err
}

// printRow prints a mutant's row of the table.
func printRow(stdout, stderr io.Writer, name string, v Verdict, err error) {
	switch {
	case err != nil:
		fmt.Fprintf(stdout, "%-30s could not be judged: %s\n", name, firstLine(err.Error()))
		fmt.Fprintf(stderr, "%s: %v\n", name, err)
	case v.Caught():
		fmt.Fprintf(stdout, "%-30s %-20s %6d %8.1f  %s\n", name, v.Checker, v.Seed, v.Took.Seconds(), firstLine(v.Text))
	case v.TimedOut:
		fmt.Fprintf(stdout, "%-30s %-20s %6s %8.1f  %s\n", name, "SURVIVED", "", v.Took.Seconds(),
			describeVerdict(v, nil))
	default:
		fmt.Fprintf(stdout, "%-30s %-20s %6s %8.1f  it passed %d seeds\n",
			name, "SURVIVED", "", v.Took.Seconds(), v.Seeds)
	}
}

// judgeOriginal runs the swarm on the program without a bug. If that fails, a mutant's failure would prove nothing.
func (o *options) judgeOriginal(ctx context.Context, root, dir string, prog *progress) (Verdict, error) {
	prog.setStatus("the program without a bug")
	program := filepath.Join(dir, "clean")
	if err := Build(ctx, root, "", o.program, program); err != nil {
		return Verdict{}, err
	}
	v, err := o.swarm.Judge(ctx, program)
	if err == nil && v.Checker != "" {
		err = fmt.Errorf("the program without a bug fails at seed %d (%s: %s): a mutant's failure proves nothing",
			v.Seed, v.Checker, v.Text)
	}
	return v, err
}

// judgeMutant plants, builds and judges a mutant, and then removes its files.
func (o *options) judgeMutant(ctx context.Context, root, dir string, m Mutant) (Verdict, error) {
	defer os.RemoveAll(dir)
	overlay, err := m.Plant(root, dir)
	if err != nil {
		return Verdict{}, err
	}
	if m.Test != "" {
		return judgeByTest(ctx, root, overlay, m.Test)
	}
	program := filepath.Join(dir, "program")
	if err := Build(ctx, root, overlay, o.program, program); err != nil {
		return Verdict{}, err
	}
	return o.swarm.judgeRecordedSeedFirst(ctx, program, o.recordedSeeds[m.Name])
}

// describeVerdict returns the note that the file of -record keeps for a mutant.
func describeVerdict(v Verdict, err error) string {
	switch {
	case err != nil:
		return "not judged"
	case v.TimedOut:
		return fmt.Sprintf("too late: found by %s at seed %d only after %.1f s", v.Checker, v.Seed, v.Took.Seconds())
	case !v.Caught():
		return fmt.Sprintf("survived %d seeds", v.Seeds)
	}
	return fmt.Sprintf(caughtFormat+", after %.1f s", v.Checker, v.Seed, v.Took.Seconds())
}

// firstLine returns the first line of a text, cut to 100 characters.
func firstLine(text string) string {
	text, _, _ = strings.Cut(text, "\n")
	if r := []rune(text); len(r) > 100 {
		return string(r[:100]) + "…"
	}
	return text
}

// progress prints the current status every few seconds.
type progress struct {
	to     io.Writer
	status atomic.Pointer[string]
}

func (p *progress) setStatus(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	p.status.Store(&text)
}

// start prints in the background until stop is called.
func (p *progress) start() (stop func()) {
	done, ended := make(chan struct{}), make(chan struct{})
	begun := time.Now()
	go func() {
		defer close(ended)
		tick := time.NewTicker(8 * time.Second)
		defer tick.Stop()
		for {
			select {
			case <-done:
				return
			case <-tick.C:
				if text := p.status.Load(); text != nil {
					fmt.Fprintf(p.to, "%6.0f s: %s\n", time.Since(begun).Seconds(), *text)
				}
			}
		}
	}()
	return func() { close(done); <-ended }
}
