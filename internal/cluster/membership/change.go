// Package membership changes the members of a cluster in safe steps, for paxosctl member and for package replica. It
// does not reach the nodes itself, and does not decide alone: a learner checks each step again (learner.Learner.Plan).
//
// Each step makes a new configuration, in three stages. The step is submitted when the configuration is in the log
// (Configuration.At is that slot). It has begun when a leader has had a value applied under the new configuration
// (Configuration.Since is that slot, and 0 before). It is complete when learners have saved a snapshot that includes
// that value. A newcomer is a node or disk that a change adds.
package membership

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"paxos/client/api"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/paxos"
)

// NewcomerTimeout is how long a node that has just started may take to find its cluster.
const NewcomerTimeout = 5 * time.Second

const (
	pollInterval = 20 * time.Millisecond
	warnAfter    = 3 * time.Second // how long a change waits before it says what it is waiting for
)

// Cluster sends a Change's requests to the nodes.
type Cluster interface {
	// Membership returns a learner's answer to GET /members.
	Membership(context.Context) (api.Membership, error)
	// Submit returns a learner's answer to POST /members. retry is false if the error is a final refusal.
	Submit(context.Context, api.MemberChange) (now api.Membership, retry bool, err error)
	// FullDisks asks the given acceptors, and returns those with a full disk.
	FullDisks(context.Context, []paxos.NodeID) []paxos.NodeID
}

// Observer is notified of the three stages of each step. For a step that an earlier change has submitted, Submitted is
// not called.
type Observer interface {
	Submitted()
	Begun(ctx context.Context, made api.Membership)
	Completed(made api.Membership, took time.Duration)
}

// Change carries out a Plan. Call WantedMembers, and then Run. Its own errors are of type *exit.Error.
type Change struct {
	Plan
	Cluster  Cluster
	Observer Observer // may be nil

	// expected is the set of members that this change found at its start, or submitted last. Any other set means that
	// somebody else is changing the members.
	expected      paxos.Set
	lastSubmitted bool // the last step of this change is in the log
}

// WantedMembers returns the wanted members: a copy of the current members, changed by edit. If the number of acceptors
// changes, it resets the quorum sizes to 0, which stands for a majority.
func (c *Change) WantedMembers(ctx context.Context, edit func(*api.MemberChange) error) (api.MemberChange, error) {
	now := c.Current.Configuration
	want := api.MemberChange{Acceptors: now.Acceptors(), Learners: slices.Clone(now.Learners),
		Read: now.Read, Write: now.Write}
	if err := edit(&want); err != nil {
		return want, err
	}
	if len(want.Acceptors) != len(now.Disks) {
		want.Read, want.Write = 0, 0
	}
	return want, c.checkRoom(ctx, &want)
}

// checkRoom refuses a change that would stop writes, because its quorum needs a full disk. If writes have stopped
// already, it allows any change, which may be a step of the repair. Learners cannot check this: they do not know which
// disks are full.
func (c *Change) checkRoom(ctx context.Context, want *api.MemberChange) error {
	now := c.Current.Configuration
	answers := func(id paxos.NodeID) bool {
		return slices.ContainsFunc(c.Current.Disks, func(d api.SeenDisk) bool { return d.Acceptor == id })
	}
	isSilent := func(id paxos.NodeID) bool { return !answers(id) }
	full := c.Cluster.FullDisks(ctx, slices.DeleteFunc(paxos.Union(now.Acceptors(), want.Acceptors), isSilent))
	failed := append(slices.DeleteFunc(slices.Clone(now.Acceptors()), answers), full...)
	hasFailed := func(id paxos.NodeID) bool { return slices.Contains(failed, id) }
	countUsable := func(ids []paxos.NodeID) int { return len(slices.DeleteFunc(slices.Clone(ids), hasFailed)) }
	full = slices.DeleteFunc(full, func(id paxos.NodeID) bool { return !slices.Contains(want.Acceptors, id) })
	usable, needed := countUsable(want.Acceptors), cmp.Or(int(want.Write), len(want.Acceptors)/2+1)
	if len(full) == 0 || usable >= needed || countUsable(now.Acceptors()) < int(now.Write) {
		return nil
	}
	return exit.Errorf(exit.Conflict, "nothing was changed; make room on the disk of "+human.List(full)+" first",
		"writes would stop: they need %d acceptors with room, and only %d would be left", needed, usable)
}

// Run submits steps until the cluster has the wanted members, and waits until the last step is complete.
func (c *Change) Run(ctx context.Context, want api.MemberChange) error {
	initial := c.Current.Configuration
	for c.expected = initial.Set; !c.lastSubmitted && !c.hasReached(&want, initial); {
		if now := c.Current.Configuration; !sameNodes(&now.Set, &c.expected) {
			return exit.Errorf(exit.Conflict, "look at paxosctl member list; if it is still wanted, repeat the command",
				"somebody else has changed the members: configuration %d has %s", now.Number,
				Describe(&now.Set))
		}
		// An incomplete earlier step blocks the next one, unless it has begun and only learners are left to change.
		if now := c.Current.Configuration; !now.Complete() && !(now.Since != 0 && c.sameVoters(&want, initial)) {
			c.Warn("an earlier change, to configuration %d, must be complete first", now.Number)
			if err := c.awaitCompletion(ctx, time.Now()); err != nil {
				return err
			}
			continue
		}
		if err := c.submitStep(ctx, &want, initial); err != nil {
			return err
		}
	}
	if !c.lastSubmitted && !c.Current.Configuration.Complete() {
		return c.awaitCompletion(ctx, time.Now())
	}
	return nil
}

// submitStep submits the next step and waits until it is complete. It first waits up to NewcomerTimeout for a learner
// to see the step's newcomers. initial is the configuration at the start of Run.
func (c *Change) submitStep(ctx context.Context, want *api.MemberChange, initial *paxos.Configuration) error {
	startTime, before := time.Now(), c.Current.Configuration
	step, rest := c.nextStep(want, initial), c.remaining(want, initial)
	var refusal error
	if err := c.await(ctx, "the change to be in the log", func() bool {
		// Plan the step again only if the configuration is unchanged. Otherwise the last attempt may have succeeded.
		if c.Current.Configuration.At == before.At {
			if c.awaitsNewcomer(want, initial) && time.Since(startTime) < NewcomerTimeout {
				return false
			}
			step = c.nextStep(want, initial)
		}
		step.Base = before.At
		now, retry, err := c.Cluster.Submit(ctx, step)
		switch {
		case err == nil:
			c.Current = now
		case retry, ctx.Err() != nil:
			return false
		}
		refusal = err
		return true
	}); err != nil || refusal != nil {
		return cmp.Or(refusal, err)
	}
	finalSet := c.setOf(&rest)
	c.expected = c.setOf(&step)
	c.lastSubmitted = sameNodes(&c.expected, &finalSet) && len(step.Renew) == len(rest.Renew)
	if c.Observer != nil {
		c.Observer.Submitted()
	}
	return c.awaitCompletion(ctx, startTime)
}

// awaitCompletion waits until the present change has begun, and until a Write quorum of disks knows that it is
// complete.
func (c *Change) awaitCompletion(ctx context.Context, startTime time.Time) error {
	submitted := c.Current
	superseded := func() bool { return c.Current.Configuration.Number > submitted.Configuration.Number }
	if err := c.await(ctx, "a leader, and a quorum of the old and of the new acceptors", func() bool {
		return superseded() || c.Current.Configuration.Since != 0
	}); err != nil {
		return err
	}
	if c.Observer != nil {
		c.Observer.Begun(ctx, submitted)
	}
	if err := c.await(ctx, "learners to save the state",
		func() bool { return superseded() || IsComplete(c.Current) }); err != nil {
		return err
	}
	if c.Observer != nil {
		c.Observer.Completed(submitted, time.Since(startTime))
	}
	return nil
}

// await polls the membership until done returns true. what names the condition in messages.
func (c *Change) await(ctx context.Context, what string, done func() bool) error {
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	warning := time.After(warnAfter)
	for !done() {
		select {
		case <-warning:
			c.Warn("waiting for %s; paxosctl member list shows which nodes are missing", what)
		case <-ctx.Done():
			return exit.Errorf(exit.Unknown,
				"repeat the command to resume; paxosctl member list shows which nodes are missing",
				"still waiting for %s", what)
		case <-ticker.C:
		}
		if now, err := c.Cluster.Membership(ctx); err == nil { // after an error, the next tick tries again
			c.Current = now
		}
	}
	return nil
}

// IsComplete reports whether the last change of members is complete, and a write quorum of disks knows that. Only
// then may the disks that left be deleted.
func IsComplete(m api.Membership) bool {
	now := m.Configuration
	return now.Complete() && now.Count(func(disk paxos.StoreOf) bool {
		return slices.ContainsFunc(m.Disks, func(d api.SeenDisk) bool { return d.StoreOf == disk && d.At >= now.At })
	}) >= int(now.Write)
}

// Describe formats the numbers of acceptors and learners in a set, and its quorum sizes, as text.
func Describe(set *paxos.Set) string {
	n, learners := len(set.Disks), len(set.Learners)
	quorum := fmt.Sprintf("%d %s a quorum", set.Read, human.Plural(int(set.Read), "is", "are"))
	if set.Read != set.Write {
		quorum = fmt.Sprintf("%d to elect and read, %d to write", set.Read, set.Write)
	}
	return fmt.Sprintf("%d %s, %s, %d may fail; %d %s", n, human.Plural(n, "acceptor", "acceptors"), quorum,
		n-set.Lead(),
		learners, human.Plural(learners, "learner", "learners"))
}

// HasMembers reports whether the members have changed since a step was planned, and now equal the step's members.
func HasMembers(m api.Membership, step *api.MemberChange) bool {
	set := (&Plan{Current: m}).setOf(step)
	return m.Configuration.At > step.Base && sameNodes(&set, &m.Configuration.Set)
}
