//go:build linux

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"paxos/internal/base/sleep"
	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
	"paxos/test/chaos/lossfs"
	"paxos/test/support/harness"
	"paxos/test/support/netns"
)

// This file has the faults that the nemesis (the fault injector) injects. Each function breaks a node, and sets in its
// activeFault when and how to repair it.

// pause freezes a process, sometimes for longer than an election takes.
func (n *nemesis) pause(victim *node, fault *activeFault) {
	n.recordError(victim.Signal(syscall.SIGSTOP, false))
	fault.repair = func() error { return victim.Signal(syscall.SIGCONT, false) }
	fault.until = time.Now().Add(n.randomDuration(200*time.Millisecond, 3*time.Second))
}

// cut disconnects a node from the network. A "mute" node cannot send, a "deaf" node cannot receive, and otherwise both
// directions are cut.
func (n *nemesis) cut(victim *node, variant string, fault *activeFault) {
	var links []netns.Link
	for _, other := range n.c.all() {
		if other == victim {
			continue
		}
		if variant != "deaf" {
			links = append(links, netns.Link{From: victim.name, To: other.name})
		}
		if variant != "mute" {
			links = append(links, netns.Link{From: other.name, To: victim.name})
		}
	}
	n.recordError(n.c.network.Cut(links...))
	fault.repair = func() error { return n.c.network.Heal(links...) }
	fault.until = time.Now().Add(n.randomDuration(300*time.Millisecond, 3*time.Second))
}

// slowDisks delays syncs: those of one node for a long time, or those of all acceptors for a short time.
func (n *nemesis) slowDisks(victim *node, target string, fault *activeFault) {
	hit, delay := []*node{victim}, n.randomDuration(50*time.Millisecond, time.Second)
	if target == "acceptors" {
		hit, delay = n.c.processesOf(paxos.AcceptorRole), n.randomDuration(5*time.Millisecond, 100*time.Millisecond)
	}
	for _, h := range hit {
		h.disk.Slow(delay)
	}
	fault.repair = func() error {
		for _, h := range hit {
			h.disk.Slow(0)
		}
		return nil
	}
	fault.until = time.Now().Add(n.randomDuration(500*time.Millisecond, 2*time.Second))
}

// exitTimeout is how long a node may take to exit after a disk error.
const exitTimeout = 15 * time.Second

// failDisk makes a node's disk fail. The repair function checks that the node exits, repairs the disk, and restarts the
// node. A node that writes no data meanwhile does not notice the fault.
func (n *nemesis) failDisk(victim *node, variant string, fault *activeFault) {
	var failed atomic.Int64
	victim.MayExit(true)
	victim.disk.Inject(diskFaultInjector(variant, &failed))
	fault.until = time.Now().Add(n.randomDuration(300*time.Millisecond, 900*time.Millisecond))
	if victim.Role == paxos.LearnerRole {
		fault.until = fault.until.Add(2 * time.Second) // a learner writes only occasionally
	}
	fault.repair = func() error {
		if failed.Load() == 0 {
			victim.disk.Inject(nil)
		}
		// Check again, because an operation may have failed just before the injector was removed.
		if failed.Load() == 0 {
			n.counts["disk faults that nobody noticed"]++
			victim.MayExit(false)
			return nil
		}
		if variant == "full disk" || variant == "short write" {
			// A node may survive a full disk: it retries writes that can wait, and otherwise restarts within its
			// process.
			victim.disk.Inject(nil)
			if !victim.Exits(2*time.Second) && n.c.keepsServing(victim) {
				n.counts["went on without room"]++
				victim.MayExit(false)
				return nil
			}
		}
		if !victim.Exits(exitTimeout) {
			return fmt.Errorf("%s runs %v after a %s: %s", victim.ID, exitTimeout, variant, victim.LastLines())
		}
		victim.disk.Inject(nil)
		n.counts["ended by their disk"]++
		if code := victim.ExitCode(); code != 1 {
			n.c.report.Errorf("%s ended with %d after a %s: %s", victim.ID, code, variant, victim.LastLines())
		}
		return n.c.start(victim)
	}
}

// isOptionalFile reports whether a node must go on when it cannot write this file, which holds only hints.
func isOptionalFile(name string) bool {
	hints := []string{"peers.json.tmp", "lives.tmp", "tls-required.tmp", "spare.tmp"}
	return slices.Contains(hints, path.Base(name))
}

// diskFaultInjector returns a function that makes a disk's operations fail. It counts the failures, except those of
// optional files. A short write ends at a sector boundary: kernels write whole pages, and a journal treats a partly
// written sector as damaged.
func diskFaultInjector(variant string, failed *atomic.Int64) func(memfs.Op) *memfs.Fault {
	return func(op memfs.Op) *memfs.Fault {
		fail := func(f memfs.Fault) *memfs.Fault {
			if !isOptionalFile(op.Name) {
				failed.Add(1)
			}
			return &f
		}
		write := op.Kind == memfs.WriteOp
		sync := op.Kind == memfs.SyncOp || op.Kind == memfs.SyncDataOp || op.Kind == memfs.SyncDirOp
		switch {
		case variant == "failed write" && write, variant == "failed sync" && sync:
			return fail(memfs.Fault{Err: syscall.EIO})
		case variant == "full disk" && write:
			return fail(memfs.Fault{Err: syscall.ENOSPC})
		case variant == "short write" && write && failed.Load() == 0:
			return fail(memfs.Fault{Err: syscall.ENOSPC, Short: op.Size / 2 / wal.SectorBytes * wal.SectorBytes})
		case variant == "short write" && write:
			return fail(memfs.Fault{Err: syscall.ENOSPC})
		}
		return nil
	}
}

// maxExtraPowerCuts bounds the power cuts that a phase adds after its normal length.
const maxExtraPowerCuts = 10

// powerPhase repeatedly cuts the power of all acceptors, or of all nodes. A cut may find nothing unsynced, or may by
// chance keep or lose everything. So the phase goes on until changes were both lost and kept.
func (n *nemesis) powerPhase(ctx context.Context, length time.Duration) error {
	keepGoing, all := n.phaseCondition(length), n.rng.IntN(2) == 0
	for ; keepGoing(); all = !all {
		if err := n.injectPowerFailure(ctx, all, n.randomSurvival()); err != nil {
			return err
		}
	}
	for i := 0; i < maxExtraPowerCuts && n.uncoveredSurvival() != nil; i++ {
		if err := n.injectPowerFailure(ctx, false, n.uncoveredSurvival()); err != nil {
			return err
		}
	}
	return nil
}

// uncoveredSurvival returns the outcome of a power cut that the run has not covered yet: memfs.Lose if no unsynced
// change has been lost, memfs.Keep if none has been kept, and otherwise nil.
func (n *nemesis) uncoveredSurvival() func(int) int {
	switch {
	case n.counts["unsynced changes lost"] == 0:
		return memfs.Lose
	case n.counts["unsynced changes kept"] == 0:
		return memfs.Keep
	}
	return nil
}

// injectPowerFailure slows syncs for a while, so that many are in progress. It then cuts the power of all acceptors at
// once, or of all nodes if all is set, and restores it. With machines it hits one machine or all. survival chooses
// which unsynced changes survive.
func (n *nemesis) injectPowerFailure(ctx context.Context, all bool, survival func(int) int) error {
	slow := n.c.processesOf(paxos.AcceptorRole)
	for _, h := range slow {
		h.disk.Slow(n.randomDuration(time.Millisecond, 30*time.Millisecond))
	}
	sleep.For(ctx, n.randomDuration(300*time.Millisecond, 1500*time.Millisecond))
	hit, target := n.c.nodesOf(paxos.AcceptorRole), "all acceptors"
	if all {
		hit, target = n.c.all(), "all nodes"
	} else if n.c.machines {
		hit, target = n.shuffledMachines()[:1], "machine"
	}
	if err := n.powerCycle(hit, survival); err != nil {
		return err
	}
	for _, h := range slow {
		h.disk.Slow(0) // the disk of a node that was retired meanwhile is still slow
	}
	n.count("power failure", target)
	before := n.c.report.writes.Load()
	return harness.Until(ctx, 30*time.Second, "a write to succeed after the power came back", func() bool {
		return n.c.report.writes.Load() > before+5
	})
}

// powerCycle cuts the power of nodes and their disks at once, and starts them again. It skips the nodes that were
// killed for good (retired). The disks block first, so that nothing is written while the nodes are killed. They then
// fail the blocked operations, because a killed process exits only when its disk has answered.
func (n *nemesis) powerCycle(nodes []*node, survival func(int) int) error {
	var hit []*node
	var disks []*lossfs.Disk
	for _, h := range nodes {
		h.claim.Lock()
		defer h.claim.Unlock()
		if h.retired {
			continue
		}
		if hit = append(hit, h); h.disk != nil {
			disks = append(disks, h.disk)
		}
	}
	for _, d := range disks {
		d.Cut()
	}
	for _, h := range hit {
		if err := h.Signal(syscall.SIGKILL, true); err != nil {
			return err
		}
	}
	for _, d := range disks {
		d.Refuse()
	}
	for _, h := range hit {
		if err := h.Wait(); err != nil {
			return err
		}
	}
	for _, d := range disks {
		loss := d.Crash(survival)
		n.counts["unsynced changes lost"] += int64(loss.Lost)
		n.counts["unsynced changes kept"] += int64(loss.Kept)
	}
	return n.c.start(hit...)
}

// randomSurvival returns a function that chooses which unsynced changes survive a crash: none, all, or each sector and
// file name at random.
func (n *nemesis) randomSurvival() func(int) int {
	switch n.rng.IntN(5) {
	case 0:
		return memfs.Lose
	case 1:
		return memfs.Keep
	}
	rng := rand.New(rand.NewPCG(n.rng.Uint64(), 0))
	return rng.IntN
}
