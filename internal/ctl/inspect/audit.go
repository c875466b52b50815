package inspect

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/audit"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/ctl/cli"
	"paxos/paxos"
)

type auditCmd struct {
	*cli.Env
	watch  time.Duration
	traces string
}

// How often audit --watch scans the nodes, and how often it prints its progress.
const (
	ScanInterval = time.Second
	noteInterval = 10 * time.Second
)

// Audit returns the command "paxosctl audit". Its output calls a violation of the protocol an objection.
func Audit(env *cli.Env) *cobra.Command {
	d := &auditCmd{Env: env}
	cmd := &cobra.Command{
		Use: "audit", Short: "Checks that the nodes have kept the rules of the protocol.", Args: cli.ExactArgs(),
		Long: `It looks for two values in a slot, an acceptor whose promise, floor or highest slot fell, a vote
below a promise, a slot applied twice, and learners that differ. To detect that a promise, floor or
highest slot fell, use --watch, which checks every second. The report also lists what could not be
checked. Exit code 1: a rule was broken. Exit code 5: fewer acceptors than a quorum answered, or
only one of several learners.

--traces checks every vote in the traces that nodes write to the directory in
` + audit.TraceVariable + ` (for tests: each is as large as the log). Exit code 5: fewer acceptors than
a quorum have traces.`,
		Example: "  paxosctl audit\n  paxosctl audit --watch 3s\n  paxosctl audit -o json | jq .objections\n  paxosctl audit --traces traces",
	}
	cmd.Flags().DurationVar(&d.watch, "watch", 0, "keep checking for this long, such as 30s")
	cmd.Flags().StringVar(&d.traces, "traces", "", "check the traces in this directory instead of a cluster")
	env.ProposersFlag(cmd)
	env.AcceptorsFlag(cmd)
	env.RemoteFlags(cmd)
	cli.Exclusive(cmd, "traces", "watch")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		switch {
		case cmd.Flags().Changed("traces"):
			return d.auditTraces()
		case d.watch < 0:
			return exit.Usagef("--watch %v is negative", d.watch)
		}
		return env.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
			return d.auditCluster(ctx, p)
		})
	}
	return cmd
}

// AuditResult is the report on a running cluster. Looks counts the scans, Unseen lists what could not be checked, and
// Objections lists the violations of the protocol.
type AuditResult struct {
	Looks      int                  `json:"looks"`
	Counts     audit.OnlookerCounts `json:"counts"`
	Nodes      []AuditNode          `json:"nodes"`
	Unseen     []string             `json:"unseen"`
	Objections []audit.Objection    `json:"objections"`
}

// AuditNode is one node's row in an AuditResult.
type AuditNode struct {
	diagnose.Target
	Answered bool         `json:"answered"`
	Standing string       `json:"standing,omitempty"`
	Promise  paxos.Ballot `json:"promise,omitzero"`
	// From is the first slot of the node's log, and Below is its end: one above an acceptor's highest slot, or the slot
	// that a learner applies next.
	From   paxos.Slot `json:"from,omitempty"`
	Below  paxos.Slot `json:"below,omitempty"`
	Events int        `json:"events"`
}

func (d *auditCmd) auditCluster(ctx context.Context, p *cli.Cluster) error {
	s := &scanner{Env: d.Env, cluster: p, onlooker: audit.NewOnlooker(), nodes: map[paxos.NodeID]*scannedNode{}}
	if err := s.scan(ctx); err != nil {
		return err
	}
	start, lastNote := time.Now(), time.Now()
	for ticker := time.NewTicker(ScanInterval); time.Since(start) < d.watch && ctx.Err() == nil; {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			continue // still judge the earlier scans
		}
		if err := s.scan(ctx); err != nil && ctx.Err() == nil {
			return err
		}
		if time.Since(lastNote) >= noteInterval {
			lastNote = time.Now()
			d.Note("looked %d times: %d events, %d slots, %d objections", s.scans, s.onlooker.Counts().Events,
				s.onlooker.Counts().Slots, len(s.onlooker.Objections()))
		}
	}
	result := s.result()
	if err := d.PrintWith(result, func() error { return d.printAudit(result) }); err != nil {
		return err
	}
	return d.verdict(result)
}

// verdict returns an error if the audit found a violation, or if too few nodes answered to find one.
func (d *auditCmd) verdict(r AuditResult) error {
	if n := len(r.Objections); n > 0 {
		return errObjections(n)
	}
	known, seen := map[paxos.RoleName]int{}, map[paxos.RoleName]int{}
	for _, n := range r.Nodes {
		known[n.Role]++
		if n.Answered {
			seen[n.Role]++
		}
	}
	// Fewer acceptors than a quorum may all have missed a chosen value, and it takes two learners to find a difference.
	for _, role := range []struct {
		name   paxos.RoleName
		needed int
	}{{paxos.AcceptorRole, known[paxos.AcceptorRole]/2 + 1}, {paxos.LearnerRole, max(1, min(2, known[paxos.LearnerRole]))}} {
		if seen[role.name] < role.needed {
			return exit.Errorf(exit.Unavailable, "paxosctl explain shows what is missing",
				"%d of %d %ss answered, and %d are needed: too few to check this cluster",
				seen[role.name], known[role.name], role.name, role.needed)
		}
	}
	return nil
}

func errObjections(n int) error {
	return exit.Errorf(exit.Failure, "a promise of the protocol is broken: keep the data directories as they are, "+
		"and do not trust this cluster", "%d objections", n)
}

func (d *auditCmd) printAudit(r AuditResult) error {
	err := d.PrintTable(func(row func(...any)) {
		row("NODE", "STATE", "PROMISED", "FROM SLOT", "BELOW SLOT", "EVENTS")
		for _, n := range r.Nodes {
			state, promise := "silent", ""
			if n.Answered {
				state = "seen"
			}
			if n.Standing != "" {
				state = n.Standing
			}
			if !n.Promise.IsZero() {
				promise = n.Promise.String()
			}
			row(n.ID, state, human.Dash(promise), human.Dash(n.From), human.Dash(n.Below), n.Events)
		}
	})
	c := r.Counts
	d.printf("\nlooked at: %d events, %d promises and votes among them; %d states of acceptors; %d slots, %d of "+
		"them at more than one learner", c.Events, c.Promises, c.States, c.Slots, c.Compared)
	for _, u := range r.Unseen {
		d.printf("not seen:  %s", u)
	}
	d.printObjections(r.Objections)
	return err
}

func (d *auditCmd) printObjections(list []audit.Objection) {
	for _, o := range list {
		d.printf("OBJECTION  %v", o)
	}
	if len(list) == 0 {
		d.printf("objections: none")
	}
}

func (d *auditCmd) printf(format string, args ...any) { fmt.Fprintf(d.Out, format+"\n", args...) }
