//go:build linux

package chaos

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"paxos/test/support/harness"
	"paxos/test/support/tool"
)

const usage = `usage: chaos [flags]

Runs ten real processes while four kinds of users work and everything breaks:
processes, network, disks, power. Checks what users were told (linearizability)
and what nodes wrote and said (the protocol's invariants).

  go run ./test/cmd/chaos                                      60,000 operations, all faults
  go run ./test/cmd/chaos -operations 1000000                  a long run: a fresh cluster every 60,000
  go run ./test/cmd/chaos -members                             the members change meanwhile
  go run ./test/cmd/chaos -machines                            three machines, which also lose their volumes
                                                          (loss) and get old copies back (rollback)
  go run ./test/cmd/chaos -mistakes -for 30m                   a second cluster with the same names, and wrong
                                                          addresses, directories, lists and signals
  go run ./test/cmd/chaos -packs -for 30m                      the values move to tiny packs, which get flipped
                                                          bits and are lost (damage)
  go run ./test/cmd/chaos -faults kill,power -seed 7           some faults, drawn from 7

Cuts take root, iproute2 and iptables; disks that fail, are slow and lose power
take root and /dev/fuse. Data, logs and traces of a cluster (a few hundred MB)
are deleted when it was right, and kept when it was not.

Exit code 0: nothing was wrong, and enough happened; 1: something was wrong, or
too little happened, or it was interrupted; 2: wrong usage.

`

// perCluster is how many operations a cluster answers before it is checked and replaced, because the nodes' traces,
// which record all that they wrote and sent, grow large.
const perCluster = 60_000

// perClusterWithMistakes is perCluster for a run with -mistakes, whose users are slower.
const perClusterWithMistakes = 30_000

// command holds the flags and the state of one invocation.
type command struct {
	operations int
	length     time.Duration
	seed       uint64
	faults     string
	out        string
	phase      time.Duration
	secure     bool
	members    bool
	machines   bool
	mistakes   bool
	packs      bool
	race       bool

	stderr io.Writer
	began  time.Time
	byTime bool // the run ends after length, however many operations it has
	// kinds lists the kinds of faults to inject, from -faults.
	kinds []string
}

// Main runs the command chaos, and returns the exit code.
func Main(args []string, stdout, stderr io.Writer) int {
	c := command{stderr: stderr, began: time.Now()}
	flags := flag.NewFlagSet("chaos", flag.ContinueOnError)
	flags.SetOutput(stderr)
	flags.IntVar(&c.operations, "operations", perCluster, "how many operations to have checked")
	flags.DurationVar(&c.length, "for", 0, "end this long after the beginning, or soon after (up to 1h); "+
		"fewer operations than -operations are exit code 1 then; 0: no limit")
	flags.Uint64Var(&c.seed, "seed", 0,
		"from which users and faults are drawn; of processes no seed gives the same run twice (default: drawn)")
	flags.StringVar(&c.faults, "faults", strings.Join(Faults, ","), "the kinds of faults, with commas between")
	flags.StringVar(&c.out, "out", "", "directory for what a failure leaves: histories as HTML, logs, traces (default: a new one in /var/tmp)")
	flags.DurationVar(&c.phase, "phase", 8*time.Second, "length of one phase of faults, 2s to 1m")
	flags.BoolVar(&c.secure, "secure", false, "with TLS and a gossip key, and as a user who is not root")
	flags.BoolVar(&c.members, "members", false, "acceptors and learners come and go all the time, and disks are lost")
	flags.BoolVar(&c.machines, "machines", false, "three machines in place of ten nodes; adds the faults loss,rollback")
	flags.BoolVar(&c.mistakes, "mistakes", false, "a second cluster, and by default the faults "+
		strings.Join(Mistakes, ",")+"; with -for and without -operations it runs for that long")
	flags.BoolVar(&c.packs, "packs", false, "the values move to disk at a random moment; adds the fault damage; "+
		"with -for and without -operations it runs for that long")
	flags.BoolVar(&c.race, "race", false, "build the nodes with the race detector; a data race is a failure")
	if code, ok := tool.ParseFlags(flags, usage, args, stdout); !ok {
		return code
	}
	given := map[string]bool{}
	flags.Visit(func(f *flag.Flag) { given[f.Name] = true })
	c.byTime = (c.mistakes || c.packs) && c.length > 0 && !given["operations"]
	switch {
	case given["faults"]:
	case c.mistakes:
		c.faults = strings.Join(Mistakes, ",")
	case c.machines:
		c.faults = strings.Join(MachineFaults, ",")
	}
	if c.packs && !given["faults"] {
		c.faults += "," + strings.Join(PackFaults, ",")
	}
	if err := c.check(flags.NArg()); err != nil {
		return c.fail(2, err)
	}
	if err := c.prepare(given["faults"]); err != nil {
		return c.fail(2, err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return c.run(ctx, stdout)
}

func (c *command) fail(code int, err error) int {
	hint := ""
	if code == 2 {
		hint = "; see -h"
	}
	fmt.Fprintf(c.stderr, "chaos: %v%s\n", err, hint)
	return code
}

func (c *command) check(rest int) error {
	c.kinds = strings.Split(c.faults, ",")
	for _, k := range c.kinds {
		switch all := slices.Concat(MachineFaults, PackFaults, Mistakes); {
		case !slices.Contains(all, k):
			return fmt.Errorf("-faults: there is no %q; there are %s", k, strings.Join(all, ","))
		case !c.mistakes && slices.Contains(Mistakes, k):
			return fmt.Errorf("-faults: %s needs -mistakes", k)
		case !c.packs && slices.Contains(PackFaults, k):
			return fmt.Errorf("-faults: %s needs -packs", k)
		case !c.machines && !slices.Contains(Faults, k) && slices.Contains(MachineFaults, k):
			return fmt.Errorf("-faults: %s needs -machines", k)
		}
	}
	switch {
	case rest > 0:
		return errors.New("there are only flags")
	case c.machines && c.members:
		return errors.New("-members needs single nodes, not -machines")
	case c.mistakes && (c.members || c.secure || slices.Contains(c.kinds, "cut")):
		return errors.New("-mistakes cannot be combined with -members, -secure or the fault cut")
	case c.packs && (c.members || c.mistakes):
		return errors.New("-packs cannot be combined with -members or -mistakes")
	case c.operations < 1:
		return fmt.Errorf("-operations %d: at least 1 is needed", c.operations)
	case c.length < 0 || c.length > time.Hour:
		return errors.New("-for: a run takes an hour at most")
	case c.phase < 2*time.Second || c.phase > time.Minute:
		return fmt.Errorf("-phase %v: 2s to 1m are possible", c.phase)
	}
	return nil
}

// prepare picks the seed, and creates the directory of -out. It skips, with a notice, the faults that this host does
// not support. If they were requested by name, it fails instead.
func (c *command) prepare(requested bool) error {
	if c.seed == 0 {
		c.seed = uint64(c.began.UnixNano())
	}
	var err error
	if c.out == "" {
		c.out, err = os.MkdirTemp(defaultWorkDir, "paxos-chaos-")
	} else {
		err = os.MkdirAll(c.out, 0o755)
	}
	if err != nil {
		return err
	}
	if c.out, err = filepath.Abs(c.out); err != nil {
		return err
	}
	supported, why := Possible(c.out)
	var skipped []string
	c.kinds = slices.DeleteFunc(c.kinds, func(k string) bool {
		if !slices.Contains(supported, k) {
			skipped = append(skipped, k)
		}
		return !slices.Contains(supported, k)
	})
	if len(skipped) > 0 && requested {
		_ = os.Remove(c.out) // succeeds only if it is empty
		return fmt.Errorf("%s cannot be done here: %w", strings.Join(skipped, ","), why)
	}
	if len(skipped) > 0 {
		fmt.Fprintf(c.stderr, "!!! %s are LEFT OUT: %v\n", strings.Join(skipped, ","), why)
	}
	return nil
}

// defaultWorkDir is the parent of the working directory. It is on a real disk even if /tmp is not.
const defaultWorkDir = "/var/tmp"

// run runs one cluster after the other.
func (c *command) run(ctx context.Context, stdout io.Writer) int {
	c.logf("seed %d, faults %s", c.seed, strings.Join(c.kinds, ","))
	totals := map[string]int64{}
	var flags []string
	if c.race {
		flags = []string{"-race"}
	}
	program, err := harness.Build(c.out, flags...)
	if err != nil {
		return c.finish(ctx, err, nil, totals, stdout)
	}
	o := Options{Program: program, Dir: c.out, Phase: c.phase, Faults: c.kinds, Secure: c.secure,
		Members: c.members, Machines: c.machines, Mistakes: c.mistakes, Packs: c.packs, Logf: c.logf}
	if c.length > 0 {
		o.Until = c.began.Add(c.length)
	}
	var findings []string
	for (c.byTime || totals["operations"] < int64(c.operations)) && len(findings) == 0 && err == nil &&
		!o.pastDeadline() {
		o.Seed, o.Operations = c.seed+uint64(totals["clusters"]), c.nextClusterOperations(int(totals["operations"]))
		var result Result
		result, err = Run(ctx, o)
		findings = result.Failures
		if err == nil && len(findings) == 0 {
			totals["clusters"]++
			for what, n := range result.Sums {
				totals[what] += n
			}
			c.logf("cluster %d was right; %d operations so far", totals["clusters"], totals["operations"])
		}
	}
	for _, what := range slices.Sorted(maps.Keys(totals)) {
		fmt.Fprintf(stdout, "%10d  %s\n", totals[what], what)
	}
	for _, w := range findings {
		fmt.Fprintf(stdout, "WRONG  %s\n", w)
	}
	return c.finish(ctx, err, findings, totals, stdout)
}

// nextClusterOperations returns how many operations the next cluster must answer, if done are already checked.
func (c *command) nextClusterOperations(done int) int {
	switch {
	case c.byTime:
		return perClusterWithMistakes
	case c.mistakes:
		return min(perClusterWithMistakes, c.operations-done)
	}
	return min(perCluster, c.operations-done)
}

// finish cleans up, prints the verdict and returns the exit code.
func (c *command) finish(ctx context.Context, err error, findings []string, totals map[string]int64,
	stdout io.Writer) int {
	passed, enough := len(findings) == 0, totals["operations"] >= int64(c.operations)
	if c.byTime {
		enough = time.Since(c.began) >= c.length
	}
	interrupted := ctx.Err() != nil && passed && (err != nil || !enough)
	if interrupted {
		c.logf("interrupted: %v", err)
		err = nil
	}
	if err == nil && passed && totals["clusters"] == 0 && !interrupted {
		err = errors.New("not one cluster came to its end")
	}
	if failed := os.Remove(filepath.Join(c.out, "paxosctl")); !errors.Is(failed, fs.ErrNotExist) {
		err = errors.Join(err, failed)
	}
	if os.Remove(c.out) == nil { // succeeds only if it is empty
		c.out = ""
	}
	switch {
	case err == nil && interrupted:
		fmt.Fprintf(stdout,
			"interrupted after %d of %d operations, in %d clusters that came to their end and were right; "+
				"nothing is said of the one under way\n",
			totals["operations"], c.operations, totals["clusters"])
		return 1
	case err == nil && passed && !enough:
		fmt.Fprintf(stdout, "too little happened: %d operations, and %d were to be; nothing was wrong in them\n",
			totals["operations"], c.operations)
		return 1
	case err == nil && passed:
		fmt.Fprintln(stdout, "nothing was wrong, and enough happened")
		return 0
	}
	if err != nil {
		c.fail(1, err)
	}
	if c.out != "" {
		fmt.Fprintf(stdout, "what a failure left behind is in %s\n", c.out)
	}
	return 1
}

func (c *command) logf(format string, args ...any) {
	fmt.Fprintf(c.stderr, "%8s  %s\n", time.Since(c.began).Round(time.Second), fmt.Sprintf(format, args...))
}
