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
	"paxos/internal/wire/httpcall"
	"paxos/paxos"
)

const (
	changeTimeout = 5 * time.Minute // learners save the whole state for each step
	pollInterval  = 20 * time.Millisecond
)

// memberChange runs one change of members. A change takes one or more steps, each to a new configuration. A step has
// begun once the leader uses the new members, and is complete once the old members are no longer needed.
//
// The embedded membership.Change chooses the steps. memberChange gives it access to the cluster, and prints its
// progress.
type memberChange struct {
	*cli.Env
	membership.Change
	cluster        *cli.Cluster
	learnerAddress string // the learner that reported Change.Current, the current membership
	steps          []memberStep

	nodes        []diagnose.Target // all nodes
	discoveredAt time.Time
	// hasCustomMachine is set if the learners run a user's own state machine (package replica).
	hasCustomMachine bool
}

// memberStep is one configuration of a change, as -o json prints it.
type memberStep struct {
	Configuration *paxos.Configuration `json:"configuration"`
	// PausedMillis bounds how long the leader proposed nothing. It is 0 if unknown.
	PausedMillis   paxos.Number   `json:"paused_ms"`
	CompleteMillis paxos.Number   `json:"complete_ms"`
	Deletable      []paxos.NodeID `json:"deletable"`
	Warning        string         `json:"warning,omitempty"`
}

// changeCommand adds the common flags and the action to cmd. edit turns the current members into the wanted members.
func changeCommand(env *cli.Env, cmd *cobra.Command,
	edit func(*memberChange, *client.MemberChange, []string) error) *cobra.Command {
	atOnce := false
	env.RemoteFlags(cmd)
	cmd.Flags().Lookup("timeout").Usage = "how long to wait (default: 5m, and no limit for package replica)"
	cmd.Flags().BoolVar(&atOnce, "at-once", false,
		"change in one step; losing the new nodes meanwhile may require paxosctl recover")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return env.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
			c := &memberChange{Env: env, cluster: p, steps: []memberStep{}}
			if c.Warn = env.Note; p.Remedies().Local {
				c.AddCommand = func(id paxos.NodeID) string { return env.LocalCommand("add", []paxos.NodeID{id}) }
			}
			if err := c.discoverWithRetry(ctx); err != nil {
				return err
			}
			if env.Timeout == 0 && !c.hasCustomMachine { // a custom state machine may take any time to restore
				var cancel context.CancelFunc
				ctx, cancel = context.WithTimeout(ctx, changeTimeout)
				defer cancel()
			}
			c.Change.Cluster, c.Observer = c, c
			want, err := c.WantedMembers(ctx, func(want *client.MemberChange) error { return edit(c, want, args) })
			if err != nil {
				return err
			}
			want.AtOnce = atOnce
			return c.run(ctx, want)
		})
	}
	return cmd
}

// discoverWithRetry is like discover, but retries while learners with a custom state machine (package replica) are
// alive, because they may be busy in a slow call of that state machine.
func (c *memberChange) discoverWithRetry(ctx context.Context) (err error) {
	isReplica := func(n diagnose.NodeStatus) bool {
		return n.Health != nil && n.Health.Custom && !n.Health.Cluster.IsZero() && len(n.Health.Stopped) == 0
	}
	for try := range sleep.Every(ctx, time.Second) {
		err = c.discover(ctx)
		if err == nil || !slices.ContainsFunc(cli.Examine(ctx, c.cluster, c.nodes).Nodes, isReplica) {
			return err
		} else if try == 0 {
			c.Note("waiting for a learner: the state machines may be busy")
		}
	}
	return err
}

// discover lists the nodes, picks the learner with the newest configuration, and reads the membership from it.
func (c *memberChange) discover(ctx context.Context) (err error) {
	defer func() { c.discoveredAt = time.Now() }()
	lookupCtx, cancel := context.WithTimeout(ctx, 2*c.cluster.AnswerTimeout())
	defer cancel()
	if c.nodes, err = c.Nodes(lookupCtx, c.cluster); err != nil {
		return err
	}
	var learners []diagnose.Target
	c.Roles = map[paxos.NodeID]paxos.RoleName{}
	for _, t := range c.nodes {
		if c.Roles[t.ID] = cmp.Or(c.Roles[t.ID], t.Role); t.Role == paxos.LearnerRole {
			learners = append(learners, t)
		}
	}
	var newest *paxos.Configuration
	c.learnerAddress, err = "",
		exit.Errorf(exit.Unavailable, "paxosctl explain says why", "no learner that knows the members answers")
	for _, n := range cli.Examine(ctx, c.cluster, learners).Nodes {
		if h := n.Health; h != nil && h.Fit() && diagnose.Newer(newest, h.Configuration) != newest {
			newest, c.learnerAddress, c.hasCustomMachine = h.Configuration, n.Address, h.Custom
		}
	}
	if c.learnerAddress == "" {
		return err
	}
	return c.refresh(ctx)
}

// FullDisks implements membership.Cluster.
func (c *memberChange) FullDisks(ctx context.Context, ids []paxos.NodeID) []paxos.NodeID {
	full, _ := cli.Examine(ctx, c.cluster, c.targets(ids)).FullDisks()
	return full
}

func (c *memberChange) targets(ids []paxos.NodeID) []diagnose.Target {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(t diagnose.Target) bool { return !slices.Contains(ids, t.ID) })
}

func (c *memberChange) refresh(ctx context.Context) error {
	callCtx, cancel := context.WithTimeout(ctx, c.cluster.AnswerTimeout())
	defer cancel()
	current, err := c.cluster.Nodes.Membership(callCtx, c.learnerAddress)
	if err == nil {
		c.Current = current
	}
	return err
}

// Membership implements membership.Cluster. It switches to another learner if the current one is silent or leaves.
func (c *memberChange) Membership(ctx context.Context) (client.Membership, error) {
	err := c.refresh(ctx)
	if err != nil || time.Since(c.discoveredAt) > time.Second {
		err = c.discover(ctx)
	}
	return c.Current, err
}

// Submit implements membership.Cluster.
func (c *memberChange) Submit(ctx context.Context, step client.MemberChange) (client.Membership, bool, error) {
	current, err := c.cluster.Nodes.ChangeMembers(ctx, c.learnerAddress, step)
	mayPass := errors.Is(err, client.ErrUnknown) || errors.Is(err, client.ErrUnavailable) ||
		httpcall.IsCertificateRefused(err) // another learner may accept it
	return current, mayPass, err
}

func (c *memberChange) run(ctx context.Context, want client.MemberChange) error {
	if err := c.retireAll(ctx); err != nil {
		return err
	}
	first := c.Current.Configuration
	if err := c.Run(ctx, want); err != nil {
		return err
	}
	if len(c.steps)+len(c.Retire) == 0 {
		c.printf("nothing to do: configuration %d is complete, and has %s; member list shows which nodes are not "+
			"needed",
			first.Number, membership.Describe(&first.Set))
	}
	result := map[string]any{"configuration": c.Current.Configuration, "steps": c.steps}
	return c.PrintWith(result, func() error { return nil }) // people have seen each step
}

// retireAll takes the proposers in c.Retire out of elections, unless no candidate would remain.
func (c *memberChange) retireAll(ctx context.Context) error {
	if len(c.Retire) == 0 {
		return nil
	}
	others := slices.DeleteFunc(slices.Clone(c.nodes), func(t diagnose.Target) bool {
		return t.Role != paxos.ProposerRole || slices.Contains(c.Retire, t.ID)
	})
	if !slices.ContainsFunc(cli.Examine(ctx, c.cluster, others).Nodes, func(n diagnose.NodeStatus) bool {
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
		if err := c.cluster.Nodes.Retire(ctx, t.Address); err != nil {
			return err
		}
		c.RecordChange("%s no longer stands for election", t.ID)
		c.printf("%s no longer leads or stands for election: it may be stopped", t.ID)
	}
	return nil
}

func (c *memberChange) printf(format string, args ...any) {
	if !c.IsJSON() {
		fmt.Fprintf(c.Out, format+"\n", args...)
	}
}

// Submitted implements membership.Observer.
func (c *memberChange) Submitted() {
	c.RecordChange("configuration %d is in the log", c.Current.Configuration.Number)
}

// Begun implements membership.Observer.
func (c *memberChange) Begun(ctx context.Context, m client.Membership) {
	config, step := m.Configuration, memberStep{Deletable: []paxos.NodeID{}, Warning: m.Warning}
	paused := ""
	if step.PausedMillis = c.pausedMillis(ctx, config.Number); step.PausedMillis > 0 {
		paused = fmt.Sprintf("; writes paused for at most %v", time.Duration(step.PausedMillis)*time.Millisecond)
	}
	since := ""
	if c.Current.Configuration.Number <= config.Number {
		since = fmt.Sprint(" since slot ", c.Current.Configuration.Since)
	}
	c.printf("configuration %d%s: %s%s", config.Number, since, membership.Describe(&config.Set), paused)
	if step.Warning != "" {
		c.Note("warning: %s", step.Warning)
	}
	c.steps = append(c.steps, step)
}

// Completed implements membership.Observer.
func (c *memberChange) Completed(m client.Membership, took time.Duration) {
	config, step := m.Configuration, &c.steps[len(c.steps)-1]
	if step.Configuration = c.Current.Configuration; config.Before != nil {
		step.Deletable = removedMembers(config.Before, step.Configuration)
	}
	took, deletableNote := took.Round(10*time.Millisecond), ""
	if ids := step.Deletable; len(ids) > 0 {
		deletableNote = fmt.Sprintf("; %s may be stopped, and %s deleted",
			human.List(ids), human.Plural(len(ids), "its disk", "their disks"))
	}
	c.printf("complete after %v: the learners have saved the state%s", took, deletableNote)
	step.CompleteMillis = paxos.Number(took.Milliseconds())
}

func removedMembers(before, after *paxos.Configuration) []paxos.NodeID {
	return slices.DeleteFunc(slices.Concat(before.Acceptors(), before.Learners), func(id paxos.NodeID) bool {
		return after.ListsAcceptor(id) || after.ListsLearner(id)
	})
}

// pausedMillis returns how long the leader paused to switch to a configuration, or 0 if no leader reports that.
func (c *memberChange) pausedMillis(ctx context.Context, number paxos.Number) paxos.Number {
	proposers := slices.DeleteFunc(slices.Clone(c.nodes),
		func(t diagnose.Target) bool { return t.Role != paxos.ProposerRole })
	for _, n := range cli.Examine(ctx, c.cluster, proposers).Nodes {
		if state := n.RoleState(); state.Leading && state.Ballot.Config == number {
			return state.Moved
		}
	}
	return 0
}
