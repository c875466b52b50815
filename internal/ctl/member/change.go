package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/client/api"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/base/sleep"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/cluster/membership"
	"paxos/internal/ctl/cli"
	"paxos/paxos"
)

const (
	changeTimeout = 5 * time.Minute // learners save the whole state for each step
	pollInterval  = 20 * time.Millisecond
)

type memberChange struct {
	*cli.Env
	membership.Change
	place *cli.Cluster
	asked string // address of the learner that reported Now
	steps []memberStep

	known       []diagnose.Target // all nodes
	discovered  time.Time
	hasReplicas bool
}

type memberStep struct {
	Configuration *paxos.Configuration `json:"configuration"`
	// PausedMillis bounds how long the leader proposed nothing. It is 0 if unknown.
	PausedMillis   paxos.Number   `json:"paused_ms"`
	CompleteMillis paxos.Number   `json:"complete_ms"`
	Deletable      []paxos.NodeID `json:"deletable"`
	Warning        string         `json:"warning,omitempty"`
}

// changeCommand completes a command whose edit turns the current members into the wanted ones.
func changeCommand(env *cli.Env, cmd *cobra.Command,
	edit func(*memberChange, *client.MemberChange, []string) error) *cobra.Command {
	atOnce := false
	env.RemoteFlags(cmd)
	cmd.Flags().Lookup("timeout").Usage = "how long to wait (default: 5m, and no limit for package replica)"
	cmd.Flags().BoolVar(&atOnce, "at-once", false,
		"change in one step; losing the new nodes meanwhile may require paxosctl recover")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return env.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
			c := &memberChange{Env: env, place: p, steps: []memberStep{}}
			if c.Warn = env.Note; p.Local != nil {
				c.AddCommand = func(id paxos.NodeID) string { return env.LocalCommand("add", []paxos.NodeID{id}) }
			}
			if err := c.discoverFirst(ctx); err != nil {
				return err
			}
			if env.Timeout == 0 && !c.hasReplicas { // nobody knows how long a program's own Restore takes
				var cancel context.CancelFunc
				ctx, cancel = context.WithTimeout(ctx, changeTimeout)
				defer cancel()
			}
			c.Change.Cluster, c.Observer = c, c
			want, err := c.Want(ctx, func(want *client.MemberChange) error { return edit(c, want, args) })
			if err != nil {
				return err
			}
			want.AtOnce = atOnce
			return c.run(ctx, want)
		})
	}
	return cmd
}

// discoverFirst waits for learners that may be in a slow call of a program's own state machine.
func (c *memberChange) discoverFirst(ctx context.Context) error {
	isReplica := func(n diagnose.NodeStatus) bool {
		return n.Health != nil && n.Health.Custom && !n.Health.Cluster.IsZero() && len(n.Health.Stopped) == 0
	}
	for tries := 0; ; tries++ {
		err := c.discover(ctx)
		if err == nil || !slices.ContainsFunc(cli.Examine(ctx, c.place, c.known).Nodes, isReplica) {
			return err
		} else if tries == 0 {
			c.Note("waiting for a learner: the state machines may be busy")
		}
		if !sleep.For(ctx, time.Second) {
			return err
		}
	}
}

func (c *memberChange) discover(ctx context.Context) (err error) {
	defer func() { c.discovered = time.Now() }()
	finding, cancel := context.WithTimeout(ctx, 2*c.place.AnswerTimeout())
	defer cancel()
	if c.known, err = c.Nodes(finding, c.place); err != nil {
		return err
	}
	var learners []diagnose.Target
	c.Roles = map[paxos.NodeID]paxos.RoleName{}
	for _, t := range c.known {
		if c.Roles[t.ID] = cmp.Or(c.Roles[t.ID], t.Role); t.Role == paxos.LearnerRole {
			learners = append(learners, t)
		}
	}
	var newest *paxos.Configuration
	c.asked, err = "",
		exit.Errorf(exit.Unavailable, "paxosctl explain says why", "no learner that knows the members answers")
	for _, n := range cli.Examine(ctx, c.place, learners).Nodes {
		if h := n.Health; h != nil && h.Fit() && diagnose.Newer(newest, h.Configuration) != newest {
			newest, c.asked, c.hasReplicas = h.Configuration, n.Address, h.Custom
		}
	}
	if c.asked == "" {
		return err
	}
	return c.refresh(ctx)
}

// FullDisks implements membership.Cluster.
func (c *memberChange) FullDisks(ctx context.Context, ids []paxos.NodeID) []paxos.NodeID {
	full, _ := cli.Examine(ctx, c.place, c.targets(ids)).FullDisks()
	return full
}

func (c *memberChange) targets(ids []paxos.NodeID) []diagnose.Target {
	return slices.DeleteFunc(slices.Clone(c.known), func(t diagnose.Target) bool { return !slices.Contains(ids, t.ID) })
}

func (c *memberChange) refresh(ctx context.Context) error {
	soon, cancel := context.WithTimeout(ctx, c.place.AnswerTimeout())
	defer cancel()
	now, err := c.place.Membership(soon, c.asked)
	if err == nil {
		c.Now = now
	}
	return err
}

// Membership implements membership.Cluster. It switches to another learner if its own is silent or leaves.
func (c *memberChange) Membership(ctx context.Context) (client.Membership, error) {
	err := c.refresh(ctx)
	if err != nil || time.Since(c.discovered) > time.Second {
		err = c.discover(ctx)
	}
	return c.Now, err
}

// Submit implements membership.Cluster.
func (c *memberChange) Submit(ctx context.Context, step client.MemberChange) (client.Membership, bool, error) {
	now, err := c.place.ChangeMembers(ctx, c.asked, step)
	return now, errors.Is(err, client.ErrUnknown) || errors.Is(err, client.ErrUnavailable), err
}

func (c *memberChange) run(ctx context.Context, want client.MemberChange) error {
	if err := c.retireAll(ctx); err != nil {
		return err
	}
	first := c.Now.Configuration
	if err := c.Run(ctx, want); err != nil {
		return err
	}
	if len(c.steps)+len(c.Retire) == 0 {
		c.printf("nothing to do: configuration %d is complete, and has %s; member list shows which nodes are not "+
			"needed",
			first.Number, membership.Describe(&first.Set))
	}
	if c.Format == "json" {
		return c.PrintJSON(map[string]any{"configuration": c.Now.Configuration, "steps": c.steps}, "  ")
	}
	return nil
}

// retireAll retires the named proposers, unless no candidate would remain.
func (c *memberChange) retireAll(ctx context.Context) error {
	if len(c.Retire) == 0 {
		return nil
	}
	others := slices.DeleteFunc(slices.Clone(c.known), func(t diagnose.Target) bool {
		return t.Role != paxos.ProposerRole || slices.Contains(c.Retire, t.ID)
	})
	if !slices.ContainsFunc(cli.Examine(ctx, c.place, others).Nodes, func(n diagnose.NodeStatus) bool {
		if n.Health == nil {
			return false
		}
		state, err := api.DecodeRoleState(n.Health.State)
		return err == nil && !state.Retired
	}) {
		return exit.Errorf(exit.Conflict, "nothing was changed; start another proposer first, or restart a retired one",
			"no proposer would be left that stands for election")
	}
	for _, t := range c.targets(c.Retire) {
		if err := c.place.Retire(ctx, t.Address); err != nil {
			return err
		}
		c.Changed("%s no longer stands for election", t.ID)
		c.printf("%s no longer leads or stands for election: it may be stopped", t.ID)
	}
	return nil
}

func (c *memberChange) printf(format string, args ...any) {
	if c.Format != "json" {
		fmt.Fprintf(c.Out, format+"\n", args...)
	}
}

// Submitted implements membership.Observer.
func (c *memberChange) Submitted() {
	c.Changed("configuration %d is in the log", c.Now.Configuration.Number)
}

// Begun implements membership.Observer.
func (c *memberChange) Begun(ctx context.Context, m client.Membership) {
	made, step := m.Configuration, memberStep{Deletable: []paxos.NodeID{}, Warning: m.Warning}
	paused := ""
	if step.PausedMillis = c.paused(ctx, made.Number); step.PausedMillis > 0 {
		paused = fmt.Sprintf("; writes paused for at most %v", time.Duration(step.PausedMillis)*time.Millisecond)
	}
	since := ""
	if c.Now.Configuration.Number <= made.Number {
		since = fmt.Sprint(" since slot ", c.Now.Configuration.Since)
	}
	c.printf("configuration %d%s: %s%s", made.Number, since, membership.Describe(&made.Set), paused)
	if step.Warning != "" {
		c.Note("warning: %s", step.Warning)
	}
	c.steps = append(c.steps, step)
}

// Completed implements membership.Observer.
func (c *memberChange) Completed(m client.Membership, took time.Duration) {
	made, step := m.Configuration, &c.steps[len(c.steps)-1]
	if step.Configuration = c.Now.Configuration; made.Before != nil {
		step.Deletable = leavers(made.Before, step.Configuration)
	}
	took, gone := took.Round(10*time.Millisecond), ""
	if ids := step.Deletable; len(ids) > 0 {
		gone = fmt.Sprintf("; %s may be stopped, and %s deleted",
			human.List(ids), human.Plural(len(ids), "its disk", "their disks"))
	}
	c.printf("complete after %v: the learners have saved the state%s", took, gone)
	step.CompleteMillis = paxos.Number(took.Milliseconds())
}

func leavers(before, now *paxos.Configuration) []paxos.NodeID {
	return slices.DeleteFunc(slices.Concat(before.Acceptors(), before.Learners), func(id paxos.NodeID) bool {
		return now.ListsAcceptor(id) || now.ListsLearner(id)
	})
}

func (c *memberChange) paused(ctx context.Context, number paxos.Number) paxos.Number {
	proposers := slices.DeleteFunc(slices.Clone(c.known),
		func(t diagnose.Target) bool { return t.Role != paxos.ProposerRole })
	for _, n := range cli.Examine(ctx, c.place, proposers).Nodes {
		if state := n.RoleState(); state.Leading && state.Ballot.Config == number {
			return state.Moved
		}
	}
	return 0
}
