package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/paxos"
)

const (
	changePatience   = 5 * time.Minute // learners save the whole state for each step
	newcomerPatience = 5 * time.Second // for a node that has just started to find its cluster
	changeLookEvery  = 20 * time.Millisecond
	changeQuiet      = 3 * time.Second // after which the command says what it waits for
)

// memberChange is a change of members on its way.
type memberChange struct {
	*app
	place  *place
	known  []target          // all nodes
	now    client.Membership // as a learner told it last
	asked  string            // the address of that learner
	retire []target          // proposers
	steps  []memberStep
	// expected are the members as this command found or made them. Any others are somebody else's work.
	expected paxos.Set
	last     bool // its last step is in the log
}

// memberStep is a configuration that was made.
type memberStep struct {
	Configuration *paxos.Configuration `json:"configuration"`
	// PausedMillis is for how long the leader proposed nothing, at most; 0 if it does not say.
	PausedMillis   paxos.Number   `json:"paused_ms"`
	CompleteMillis paxos.Number   `json:"complete_ms"`
	Deletable      []paxos.NodeID `json:"deletable"`
	Warning        string         `json:"warning,omitempty"`
}

// changeCommand completes a command that edits the present members into those that are wanted.
func (a *app) changeCommand(cmd *cobra.Command,
	edit func(*memberChange, *client.MemberChange, []string) error) *cobra.Command {
	atOnce := false
	cmd.Long = cmp.Or(cmd.Long, cmd.Short)
	a.remoteFlags(cmd)
	cmd.Flags().Lookup("timeout").Usage = "how long to wait (default: 5m)"
	cmd.Flags().BoolVar(&atOnce, "at-once", false, "take one step, also if too few acceptors stay to end it without "+
		"the newcomers; if those are lost then, only paxosctl recover helps")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		a.timeout = cmp.Or(a.timeout, changePatience)
		ctx, p, leave, err := a.reach(cmd)
		if err != nil {
			return err
		}
		defer leave()
		c := &memberChange{app: a, place: p, steps: []memberStep{}}
		if err := c.look(ctx); err != nil {
			return err
		}
		now := c.now.Configuration
		want := client.MemberChange{Acceptors: now.Acceptors(), Learners: slices.Clone(now.Learners),
			Read: now.Read, Write: now.Write, AtOnce: atOnce}
		if err := edit(c, &want, args); err != nil {
			return err
		}
		if len(want.Acceptors) != len(now.Disks) {
			want.Read, want.Write = 0, 0
		}
		return c.run(ctx, want)
	}
	return cmd
}

// look finds the nodes, and the learner that is a member and knows most.
func (c *memberChange) look(ctx context.Context) (err error) {
	finding, cancel := context.WithTimeout(ctx, 2*c.place.answerLimit())
	defer cancel()
	if c.known, err = c.nodes(finding, c.place); err != nil {
		return err
	}
	var learners []target
	for _, t := range c.known {
		if t.Role == paxos.LearnerRole {
			learners = append(learners, t)
		}
	}
	var newest *paxos.Configuration
	c.asked, err = "", failed(ExitUnavailable, "paxosctl explain says why", "no learner answers that knows the members")
	for _, n := range examine(ctx, c.place, learners).Nodes {
		if h := n.Health; h != nil && h.Status == "ok" && newer(newest, h.Configuration) != newest {
			newest, c.asked = h.Configuration, n.Address
		} else if h != nil && h.Status == "ok" && h.Configuration == nil {
			err = failed(ExitConflict, "upgrade all nodes", "%s runs a release whose members cannot change", n.ID)
		}
	}
	if c.asked == "" {
		return err
	}
	return c.refresh(ctx)
}

func (c *memberChange) refresh(ctx context.Context) error {
	soon, cancel := context.WithTimeout(ctx, c.place.answerLimit())
	defer cancel()
	now, err := c.place.Membership(soon, c.asked)
	if err == nil {
		c.now = now
	}
	return err
}

// await looks until done holds. It turns to another learner when the one that it asks is silent, or leaves.
func (c *memberChange) await(ctx context.Context, what string, done func() bool) error {
	ticker := time.NewTicker(changeLookEvery)
	defer ticker.Stop()
	long := time.After(changeQuiet)
	for looked := time.Now(); !done(); {
		select {
		case <-long:
			c.note("waiting for %s; paxosctl member list shows who is missing", what)
		case <-ctx.Done():
			return failed(ExitUnknown, "say the same again to go on; paxosctl member list shows who is missing",
				"still waiting for %s", what)
		case <-ticker.C:
		}
		if c.refresh(ctx) != nil || time.Since(looked) > time.Second {
			_ = c.look(ctx) // or it is tried again
			looked = time.Now()
		}
	}
	return nil
}

// run takes steps until the members are those that are wanted.
func (c *memberChange) run(ctx context.Context, want client.MemberChange) error {
	if err := c.retireAll(ctx); err != nil {
		return err
	}
	first := c.now.Configuration
	for c.expected = first.Set; !c.last && !c.has(&want, first); {
		if now := c.now.Configuration; !sameNodes(&now.Set, &c.expected) {
			return failed(ExitConflict, "look at paxosctl member list; if it is still wanted, say the same again",
				"somebody else has changed the members: configuration %d has %s", now.Number, aboutSet(&now.Set))
		}
		if now := c.now.Configuration; !now.Complete() && !(now.Since != 0 && c.sameVoters(&want, first)) {
			c.note("an earlier change, to configuration %d, must be complete first", now.Number)
			if err := c.finish(ctx, time.Now()); err != nil {
				return err
			}
			continue
		}
		if err := c.take(ctx, &want, first); err != nil {
			return err
		}
	}
	if !c.last && !c.now.Configuration.Complete() {
		if err := c.finish(ctx, time.Now()); err != nil {
			return err
		}
	}
	if len(c.steps)+len(c.retire) == 0 {
		c.say("nothing to do: configuration %d is complete, and has %s; member list says who is not needed",
			first.Number, aboutSet(&first.Set))
	}
	if c.output == "json" {
		return c.printJSON(map[string]any{"configuration": c.now.Configuration, "steps": c.steps}, "  ")
	}
	return nil
}

// retireAll retires the proposers that were named, unless none would be left that stands for election.
func (c *memberChange) retireAll(ctx context.Context) error {
	if len(c.retire) == 0 {
		return nil
	}
	others := slices.DeleteFunc(slices.Clone(c.known), func(t target) bool {
		return t.Role != paxos.ProposerRole || slices.Contains(c.retire, t)
	})
	if !slices.ContainsFunc(examine(ctx, c.place, others).Nodes, func(n nodeStatus) bool {
		var state struct{ Retired bool }
		return n.Health != nil && stateOf(n.Health.State, &state) == nil && !state.Retired
	}) {
		return failed(ExitConflict, "nothing was changed; start another proposer first, or restart a retired one",
			"no proposer would be left that stands for election")
	}
	for _, t := range c.retire {
		if err := c.place.Retire(ctx, t.Address); err != nil {
			return err
		}
		c.changes("%s stands for election no more", t.ID)
		c.say("%s leads no more, and stands for election no more: it may be stopped", t.ID)
	}
	return nil
}

func (c *memberChange) say(format string, args ...any) {
	if c.output != "json" {
		fmt.Fprintf(c.Out, format+"\n", args...)
	}
}

// take brings the next step into the log, and waits until it is complete.
func (c *memberChange) take(ctx context.Context, want *client.MemberChange, first *paxos.Configuration) error {
	begun, before := time.Now(), c.now.Configuration
	step, rest := c.nextStep(want, first), c.rest(want, first)
	var refusal error
	if err := c.await(ctx, "the change to be in the log", func() bool {
		if c.now.Configuration.At == before.At { // else the last attempt may be what changed it
			if c.expects(want, first) && time.Since(begun) < newcomerPatience {
				return false
			}
			step = c.nextStep(want, first)
		}
		step.Base = before.At
		now, err := c.place.ChangeMembers(ctx, c.asked, step)
		switch {
		case err == nil:
			c.now = now
		case errors.Is(err, client.ErrUnknown), errors.Is(err, client.ErrUnavailable), ctx.Err() != nil:
			return false
		}
		refusal = err
		return true
	}); err != nil || refusal != nil {
		return cmp.Or(refusal, err)
	}
	all := c.setOf(&rest)
	c.expected = c.setOf(&step)
	c.last = sameNodes(&c.expected, &all) && len(step.Renew) == len(rest.Renew)
	c.changes("configuration %d is in the log", c.now.Configuration.Number)
	return c.finish(ctx, begun)
}

// finish waits until the present change has begun, and until a Write quorum of disks knows that it is complete.
func (c *memberChange) finish(ctx context.Context, begun time.Time) error {
	made := c.now.Configuration
	step := memberStep{Deletable: []paxos.NodeID{}, Warning: c.now.Warning}
	past := func() bool { return c.now.Configuration.Number > made.Number }
	if err := c.await(ctx, "a leader, and a quorum of the old and of the new acceptors", func() bool {
		return past() || c.now.Configuration.Since != 0
	}); err != nil {
		return err
	}
	paused := ""
	if step.PausedMillis = c.paused(ctx, made.Number); step.PausedMillis > 0 {
		paused = fmt.Sprintf("; writes paused for at most %v", time.Duration(step.PausedMillis)*time.Millisecond)
	}
	since := ""
	if !past() {
		since = fmt.Sprint(" since slot ", c.now.Configuration.Since)
	}
	c.say("configuration %d%s: %s%s", made.Number, since, aboutSet(&made.Set), paused)
	if step.Warning != "" {
		c.note("warning: %s", step.Warning)
	}
	if err := c.await(ctx, "learners to save the state",
		func() bool { return past() || c.isKnownComplete() }); err != nil {
		return err
	}
	if step.Configuration = c.now.Configuration; made.Before != nil {
		step.Deletable = leavers(made.Before, step.Configuration)
	}
	took, gone := time.Since(begun).Round(10*time.Millisecond), ""
	if ids := step.Deletable; len(ids) > 0 {
		gone = fmt.Sprintf("; %s may be stopped, and %s deleted",
			joined(ids), oneOrMany(ids, "its disk", "their disks"))
	}
	c.say("complete after %v: the learners have saved the state%s", took, gone)
	step.CompleteMillis = paxos.Number(took.Milliseconds())
	c.steps = append(c.steps, step)
	return nil
}

func (c *memberChange) isKnownComplete() bool {
	now := c.now.Configuration
	return now.Complete() && now.Count(func(disk paxos.StoreOf) bool {
		return slices.ContainsFunc(c.now.Disks, func(d client.SeenDisk) bool {
			return d.StoreOf == disk && d.At >= now.At
		})
	}) >= int(now.Write)
}

// leavers are the nodes of one configuration that a later one does not list.
func leavers(before, now *paxos.Configuration) []paxos.NodeID {
	return slices.DeleteFunc(slices.Concat(before.Acceptors(), before.Learners), func(id paxos.NodeID) bool {
		return now.ListsAcceptor(id) || now.ListsLearner(id)
	})
}

// paused asks the proposers how long the move to a configuration took.
func (c *memberChange) paused(ctx context.Context, number paxos.Number) paxos.Number {
	proposers := slices.DeleteFunc(slices.Clone(c.known), func(t target) bool { return t.Role != paxos.ProposerRole })
	for _, n := range examine(ctx, c.place, proposers).Nodes {
		var state struct {
			Leading bool         `json:"leading"`
			Ballot  paxos.Ballot `json:"ballot"`
			Moved   paxos.Number `json:"moved_ms"`
		}
		if n.Health != nil && stateOf(n.Health.State, &state) == nil && state.Leading && state.Ballot.Config == number {
			return state.Moved
		}
	}
	return 0
}

// aboutSet says how many members there are, and how many may fail.
func aboutSet(set *paxos.Set) string {
	n, learners := len(set.Disks), len(set.Learners)
	quorum := fmt.Sprintf("%d %s a quorum", set.Read, one(int(set.Read), "is", "are"))
	if set.Read != set.Write {
		quorum = fmt.Sprintf("%d to elect and read, %d to write", set.Read, set.Write)
	}
	return fmt.Sprintf("%d %s, %s, %d may fail; %d %s", n, one(n, "acceptor", "acceptors"), quorum, n-set.Lead(),
		learners, one(learners, "learner", "learners"))
}
