//go:build linux

package chaos

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"path"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"paxos/internal/base/sleep"
	"paxos/internal/disk/snapshot"
	"paxos/paxos"
	"paxos/test/support/harness"
)

// PackFaults are the kinds of faults that need Options.Packs.
var PackFaults = []string{"damage"}

// The ways in which packs are damaged: a bit flipped in the first value, a bit flipped in the heads (the keys at the
// end of the file), or the whole file deleted.
const (
	flippedValue    = "flipped value"
	flippedPackHead = "flipped head"
	lostPack        = "lost pack"
)

// packFlags returns the flags that give a process packs (the files in which a learner keeps its values) of 64 KiB.
// Their size follows from --snapshot-bytes.
func (c *cluster) packFlags(n *node) []string {
	if !c.packs || n.Role != paxos.LearnerRole && !c.machines {
		return nil
	}
	flags := []string{"--snapshot-bytes=262144", "--snapshot-slots=100"}
	if !c.etcd { // a workload that uses etcd's API compacts by itself
		flags = append(flags, "--history-revisions=1000")
	}
	if c.onDisk.Load() {
		return append(flags, "--values=disk")
	}
	return append(flags, "--values=memory")
}

// moveValues restarts a learner with --values disk, at a random moment before the first or the second phase of faults.
// If the first phase is "damage", which needs packs, it does so before that phase.
func (n *nemesis) moveValues(ctx context.Context, phase string) error {
	if !n.c.packs || n.c.onDisk.Load() || n.phases == 0 && phase != "damage" && n.rng.IntN(2) == 0 {
		return nil
	}
	sleep.For(ctx, n.randomDuration(0, 2*time.Second))
	n.c.onDisk.Store(true)
	victim := n.randomLearner()
	if err := errors.Join(victim.End(syscall.SIGKILL), n.c.start(victim)); err != nil {
		return err
	}
	n.counts["moves to disk"]++
	return n.c.awaitRoots(ctx, victim, 1)
}

func (n *nemesis) randomLearner() *node {
	learners := n.c.processesOf(paxos.LearnerRole)
	return learners[n.rng.IntN(len(learners))]
}

// newestRoot returns the path of a process's newest snapshot file SLOT.root, or "".
func (c *cluster) newestRoot(n *node) string {
	dir := n.data
	if c.machines {
		dir = filepath.Join(dir, string(paxos.LearnerRole))
	}
	roots, _ := filepath.Glob(filepath.Join(dir, "*.root")) // the pattern is well formed
	return slices.Max(append(roots, ""))
}

// awaitRoots waits until a process has saved or fetched the given number of new snapshots (files SLOT.root), or has
// exited.
func (c *cluster) awaitRoots(ctx context.Context, n *node, more int) error {
	last := c.newestRoot(n)
	return harness.Until(ctx, stepLimit, string(n.ID)+" to save a root", func() bool {
		if newest := c.newestRoot(n); newest > last {
			last, more = newest, more-1
		}
		return more == 0 || !n.Running()
	})
}

// damagePhase damages packs in each way, at one learner at a time.
func (n *nemesis) damagePhase(ctx context.Context) error {
	for _, variant := range faultVariants["damage"].variants {
		victim := n.randomLearner()
		if err := errors.Join(n.c.awaitHealthy(ctx), n.c.awaitRoots(ctx, victim, 1),
			victim.End(syscall.SIGKILL)); err != nil {
			return err
		}
		content, err := victim.readFiles()
		if err != nil {
			return err
		}
		if err := errors.Join(victim.setFiles(n.damage(content, variant)), n.awaitRepair(ctx, victim)); err != nil {
			return fmt.Errorf("after a %s: %w", variant, err)
		}
		n.count(variant, "learner")
	}
	return n.c.awaitProgress(ctx)
}

// damage corrupts or deletes up to three packs, and in half of the cases their twins too.
func (n *nemesis) damage(content files, variant string) files {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(content)), func(name string) bool {
		return path.Ext(name) != snapshot.FileSuffix
	})
	suffixes := []string{snapshot.FileSuffix, snapshot.TwinSuffix}[:1+n.rng.IntN(2)]
	for _, i := range n.rng.Perm(len(names))[:min(3, len(names))] {
		stem := names[i][:len(names[i])-len(snapshot.FileSuffix)]
		for _, suffix := range suffixes {
			switch b := content[stem+suffix]; {
			case variant == lostPack || len(b) == 0:
				delete(content, stem+suffix)
			case variant == flippedPackHead:
				b[len(b)-1] ^= 1 << n.rng.IntN(8)
			default:
				b[0] ^= 1 << n.rng.IntN(8)
			}
		}
	}
	return content
}

// awaitRepair restarts a learner with damaged packs until it can read all values and has replaced both of its snapshot
// roots. The learner may exit once for each damaged pack.
func (n *nemesis) awaitRepair(ctx context.Context, victim *node) error {
	for range 4 {
		if err := victim.Start(func(error) {}); err != nil { // its exit code is checked below
			return err
		}
		err := harness.Until(ctx, stepLimit, string(victim.ID)+" to read all values", func() bool {
			return !victim.Running() || n.c.canReadWholeState(ctx, victim)
		})
		if err = errors.Join(err, n.c.awaitRoots(ctx, victim, 2)); err != nil {
			return err
		}
		if victim.Running() { // from the next start on, an exit is a failure again
			return errors.Join(victim.End(syscall.SIGKILL), n.c.start(victim))
		}
		if n.counts["ended by a damaged pack"]++; victim.ExitCode() != 1 {
			break
		}
	}
	return fmt.Errorf("%s does not recover, and exits with %d: %s", victim.ID, victim.ExitCode(), victim.LastLines())
}

// canReadWholeState reports whether the learner of a process sends its whole state.
func (c *cluster) canReadWholeState(ctx context.Context, n *node) bool {
	if c.machines {
		n = n.nodeWithRole(paxos.LearnerRole)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, n.url("/snapshot"), nil)
	if err != nil {
		return false
	}
	response, err := (&http.Client{Transport: c.operator.Transport, Timeout: stepLimit}).Do(request)
	if err != nil {
		return false
	}
	_, err = io.Copy(io.Discard, response.Body)
	return errors.Join(err, response.Body.Close()) == nil && response.StatusCode == http.StatusOK
}
