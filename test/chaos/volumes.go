//go:build linux

package chaos

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/harness"
)

// These are the faults of a machine's volume. Each phase (a period with one kind of fault) breaks one volume, so
// maxPhases keeps the number of disks below audit.MaxAcceptors.
const (
	lostVolume = "lost volume"
	oldVolume  = "old volume"
)

// lossPhase empties the volume of a machine.
func (n *nemesis) lossPhase(ctx context.Context) error {
	if err := n.c.awaitVoters(ctx); err != nil {
		return err
	}
	victim := n.shuffledMachines()[0]
	if err := victim.End(syscall.SIGKILL); err != nil {
		return err
	}
	n.count(lostVolume, "machine")
	return n.startEmpty(ctx, victim)
}

// startEmpty starts a stopped machine on an empty volume, and waits until it has healed.
func (n *nemesis) startEmpty(ctx context.Context, victim *node) error {
	if err := errors.Join(victim.setFiles(nil), n.c.start(victim)); err != nil {
		return err
	}
	if err := n.c.awaitVoters(ctx); err != nil {
		return err
	}
	n.counts[disksHealed]++
	return n.c.awaitProgress(ctx)
}

// rollbackPhase puts an old copy of a volume back, and then empties the volume, as an operator must.
//
// The trace (the log of all actions) of the acceptor that ran on the copy is hidden from the final audit. Its votes
// must count nowhere, so the votes of the other disks must account for all that was applied and acknowledged.
func (n *nemesis) rollbackPhase(ctx context.Context) error {
	machines := n.shuffledMachines()
	victim := machines[0]
	if err := n.c.rollBack(ctx, victim); err != nil {
		return err
	}
	n.count(oldVolume, "machine")
	pattern := filepath.Join(n.c.dir, "trace", string(victim.ID.Neighbour(paxos.AcceptorRole))+"*")
	before, err := filepath.Glob(pattern)
	if err != nil {
		return err
	}
	failed := errors.Join(n.c.runClone(ctx, victim, machines[1]), victim.End(syscall.SIGKILL))
	after, err := filepath.Glob(pattern)
	for _, path := range after {
		if !slices.Contains(before, path) {
			err = errors.Join(err, os.Rename(path, path+".clone"))
		}
	}
	if err := errors.Join(failed, err); err != nil {
		return err
	}
	return n.startEmpty(ctx, victim)
}

// rollBack copies a machine's volume, lets the machine vote for a while, kills it, and puts the copy back.
func (c *cluster) rollBack(ctx context.Context, victim *node) error {
	if err := c.awaitVoters(ctx); err != nil {
		return err
	}
	if err := victim.End(syscall.SIGKILL); err != nil {
		return err
	}
	old, err := victim.readFiles()
	if err := errors.Join(err, c.start(victim)); err != nil {
		return err
	}
	// Only a machine that has received a message from the acceptor since the copy was made can recognise the copy.
	if err := errors.Join(c.awaitVoters(ctx), c.awaitProgress(ctx)); err != nil {
		return err
	}
	return errors.Join(victim.End(syscall.SIGKILL), victim.setFiles(old))
}

// runClone starts a machine on an old volume while another machine is paused. The old volume and the third machine must
// not count as a quorum, not even for the victim's own nodes, which cannot remember that the volume was newer.
func (c *cluster) runClone(ctx context.Context, victim, paused *node) error {
	if err := errors.Join(paused.Signal(syscall.SIGSTOP, false), c.start(victim)); err != nil {
		return err
	}
	learner := victim.nodeWithRole(paxos.LearnerRole)
	if err := harness.Until(ctx, stepLimit, string(learner.ID)+" to refuse the old volume", func() bool {
		var h struct {
			State struct{ Clones []paxos.Clone }
		}
		return c.get(ctx, learner, "/health", &h) && len(h.State.Clones) > 0
	}); err != nil {
		return err
	}
	if c.send(victim, http.MethodPut, "/kv/registers-probe?timeout=1s", "", nil).outcome == acknowledged {
		c.report.Errorf("%s acknowledged a write with the vote of an old volume", victim.ID)
	}
	return errors.Join(paused.Signal(syscall.SIGCONT, false), c.awaitProgress(ctx))
}

// awaitProgress waits until as many reads and writes have succeeded as a phase needs.
func (c *cluster) awaitProgress(ctx context.Context) error {
	reads, writes := c.report.reads.Load()+minSuccesses, c.report.writes.Load()+minSuccesses
	return harness.Until(ctx, stepLimit, "reads and writes to succeed", func() bool {
		return c.report.reads.Load() >= reads && c.report.writes.Load() >= writes
	})
}

// awaitVoters waits until all nodes are healthy, and each learner gets answers from all disks of a complete
// configuration.
func (c *cluster) awaitVoters(ctx context.Context) error {
	if err := c.awaitHealthy(ctx); err != nil {
		return err
	}
	learners := c.nodesOf(paxos.LearnerRole)
	cl, err := client.New([]string{learners[0].url("")}, client.WithHTTPClient(c.operator))
	if err != nil {
		return err
	}
	defer cl.Close()
	for _, learner := range learners {
		var m client.Membership
		if waitErr := harness.Until(ctx, stepLimit, string(learner.ID)+" to hear all disks", func() bool {
			m, err = client.NodeClientOf(cl).Membership(ctx, learner.url(""))
			return err == nil && m.Configuration.Complete() && currentDisks(&m) == len(m.Configuration.Disks)
		}); waitErr != nil {
			return fmt.Errorf("%w; last seen: %+v, disks %+v", errors.Join(waitErr, err), m.Configuration, m.Disks)
		}
	}
	return nil
}
