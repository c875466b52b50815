// Command banks moves money between two banks with two-phase commit, and stops the coordinator after it has told only
// the first bank to commit. With -coordinators 1 the second bank stays locked. With -coordinators 3 another coordinator
// finds the decision in the replicated ledger, and finishes (Gray and Lamport, Consensus on Transaction Commit, 2006).
// With -three-phase the banks finish without a coordinator, and disagree in a partition.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"strings"
	"time"

	"paxos/replica"
)

func main() {
	n := flag.Int("coordinators", 1, "how many coordinators there are: 1, 3 or 5")
	// A replica also listens 1000, 2000 and 3000 below its port. The default avoids the ports of "paxosctl local up".
	port := flag.Int("port", 7051, "the port of the first coordinator, on 127.0.0.1")
	threePhase := flag.Bool("three-phase", false, "play three-phase commit, with and without a partition")
	flag.Parse()
	if *threePhase {
		runThreePhase(os.Stdout)
		return
	}
	if *n < 1 {
		log.Fatal("-coordinators must be at least 1")
	}
	if err := run(*n, *port); err != nil {
		log.Fatal(err)
	}
}

// run runs the scenario with n coordinators in this process, on temporary directories.
func run(n, port int) error {
	dir, err := os.MkdirTemp("", "banks")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	var members []string
	for i := range n {
		members = append(members, fmt.Sprintf("m%d=127.0.0.1:%d", i+1, port+i))
	}
	var coordinators []*coordinator
	for i := range n {
		name, c := fmt.Sprint("m", i+1), &coordinator{ledger: ledger{}}
		c.Replica, err = replica.Open(replica.Config{Name: name, Members: strings.Join(members, ","),
			Dir: filepath.Join(dir, name), Log: io.Discard, Flags: []string{"--allow-unsafe-filesystem"}}, c.ledger)
		if err != nil {
			return err
		}
		defer func() { _ = c.Close() }()
		coordinators = append(coordinators, c)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := coordinators[0].Init(ctx); err != nil {
		return err
	}
	limit := time.Minute
	if n < 3 { // the survivors are not a quorum, so a longer wait would change nothing
		limit = 3 * orphanTimeout
	}
	return runScenario(ctx, os.Stdout, coordinators, limit)
}

// runScenario starts a transfer, stops the first coordinator halfway, and prints each event to w. It waits at most
// limit for the second bank to learn the decision.
func runScenario(ctx context.Context, w io.Writer, coordinators []*coordinator, limit time.Duration) error {
	north, south := newBank("north", 100), newBank("south", 0)
	report := func(event string) { _, _ = fmt.Fprintf(w, "%s: %v, %v\n", event, north, south) }
	for _, c := range coordinators {
		c.from, c.to = north, south
	}
	first := coordinators[0]
	decision, err := first.prepare(ctx, "rent", 30)
	if err != nil {
		return err
	}
	report("both banks have voted")
	if decision, err = first.record(ctx, decision, "rent"); err != nil {
		return err
	}
	north.finish("rent", decision)
	err = first.Close()
	report("the coordinator dies after telling north")

	waitCtx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for _, c := range coordinators[1:] {
		go c.finishOrphans(waitCtx)
	}
	for tick := time.Tick(orphanTimeout / 10); south.isLocked(); <-tick {
		if waitCtx.Err() != nil {
			report("south cannot learn the decision")
			return errors.Join(err, ctx.Err())
		}
	}
	report("another coordinator has finished")
	return err
}
