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

// pause freezes a process, sometimes for longer than an election takes.
func (n *nemesis) pause(victim *node, b *broken) {
	n.must(victim.Signal(syscall.SIGSTOP, false))
	b.mend = func() error { return victim.Signal(syscall.SIGCONT, false) }
	b.until = time.Now().Add(n.between(200*time.Millisecond, 3*time.Second))
}

// cut disconnects a node from the network, in one direction or both.
func (n *nemesis) cut(victim *node, how string, b *broken) {
	var links []netns.Link
	for _, other := range n.c.all() {
		if other == victim {
			continue
		}
		if how != "deaf" {
			links = append(links, netns.Link{From: victim.name, To: other.name})
		}
		if how != "mute" {
			links = append(links, netns.Link{From: other.name, To: victim.name})
		}
	}
	n.must(n.c.place.Cut(links...))
	b.mend = func() error { return n.c.place.Heal(links...) }
	b.until = time.Now().Add(n.between(300*time.Millisecond, 3*time.Second))
}

// slow delays syncs: those of one node for a long time, or those of all acceptors for a short time.
func (n *nemesis) slow(victim *node, whom string, b *broken) {
	hit, takes := []*node{victim}, n.between(50*time.Millisecond, time.Second)
	if whom == "acceptors" {
		hit, takes = n.c.processesOf(paxos.AcceptorRole), n.between(5*time.Millisecond, 100*time.Millisecond)
	}
	for _, h := range hit {
		h.disk.Slow(takes)
	}
	b.mend = func() error {
		for _, h := range hit {
			h.disk.Slow(0)
		}
		return nil
	}
	b.until = time.Now().Add(n.between(500*time.Millisecond, 2*time.Second))
}

// endLimit is how long a node may take to exit after a disk error.
const endLimit = 15 * time.Second

// spoil makes a disk fail until its node exits, as it must. It then repairs the disk and restarts the node. A node that
// writes no data meanwhile does not notice the fault.
func (n *nemesis) spoil(victim *node, how string, b *broken) {
	var failed atomic.Int64
	victim.MayExit(true)
	victim.disk.Inject(trouble(how, &failed))
	b.until = time.Now().Add(n.between(300*time.Millisecond, 900*time.Millisecond))
	if victim.Role == paxos.LearnerRole {
		b.until = b.until.Add(2 * time.Second) // it writes only now and then
	}
	b.mend = func() error {
		if failed.Load() == 0 {
			victim.disk.Inject(nil)
		}
		// Check again, because the last operation may have happened meanwhile.
		if failed.Load() == 0 {
			n.counts["disk faults that nobody noticed"]++
			victim.MayExit(false)
			return nil
		}
		if how == "full disk" || how == "short write" {
			// It retries what it can do without, and otherwise starts anew in its process.
			victim.disk.Inject(nil)
			if !victim.Exits(2*time.Second) && n.c.keepsServing(victim) {
				n.counts["went on without room"]++
				victim.MayExit(false)
				return nil
			}
		}
		if !victim.Exits(endLimit) {
			return fmt.Errorf("%s runs %v after a %s: %s", victim.ID, endLimit, how, victim.LastLines())
		}
		victim.disk.Inject(nil)
		n.counts["ended by their disk"]++
		if code := victim.ExitCode(); code != 1 {
			n.c.report.Errorf("%s ended with %d after a %s: %s", victim.ID, code, how, victim.LastLines())
		}
		return n.c.start(victim)
	}
}

// isDispensable reports whether a node must go on when it cannot write this file.
func isDispensable(name string) bool {
	hints := []string{"peers.json.tmp", "lives.tmp", "tls-required.tmp", "spare.tmp"}
	return slices.Contains(hints, path.Base(name))
}

// trouble makes a disk's operations fail, and counts the failures, except those of dispensable files. A short write
// ends at a sector boundary: kernels write whole pages, and a journal treats a partly written sector as damaged.
func trouble(how string, failed *atomic.Int64) func(memfs.Op) *memfs.Fault {
	return func(op memfs.Op) *memfs.Fault {
		fail := func(f memfs.Fault) *memfs.Fault {
			if !isDispensable(op.Name) {
				failed.Add(1)
			}
			return &f
		}
		write := op.Kind == memfs.WriteOp
		sync := op.Kind == memfs.SyncOp || op.Kind == memfs.SyncDataOp || op.Kind == memfs.SyncDirOp
		switch {
		case how == "failed write" && write, how == "failed sync" && sync:
			return fail(memfs.Fault{Err: syscall.EIO})
		case how == "full disk" && write:
			return fail(memfs.Fault{Err: syscall.ENOSPC})
		case how == "short write" && write && failed.Load() == 0:
			return fail(memfs.Fault{Err: syscall.ENOSPC, Short: op.Size / 2 / wal.SectorBytes * wal.SectorBytes})
		case how == "short write" && write:
			return fail(memfs.Fault{Err: syscall.ENOSPC})
		}
		return nil
	}
}

// extraFailures bounds the power failures that a phase adds to its length.
const extraFailures = 10

// powerPhase repeatedly cuts the power of all acceptors, or of all nodes. A cut may find nothing unsynced, or may by
// chance keep or lose everything. So the phase goes on until changes were both lost and kept.
func (n *nemesis) powerPhase(ctx context.Context, length time.Duration) error {
	lasts, all := n.lasts(length), n.dice.IntN(2) == 0
	for ; lasts(); all = !all {
		if err := n.power(ctx, all, n.pick()); err != nil {
			return err
		}
	}
	for i := 0; i < extraFailures && n.missingPick() != nil; i++ {
		if err := n.power(ctx, false, n.missingPick()); err != nil {
			return err
		}
	}
	return nil
}

// missingPick returns the outcome, lost or kept, that no unsynced change has had yet, or nil if both have occurred.
func (n *nemesis) missingPick() func(int) int {
	switch {
	case n.counts["unsynced changes lost"] == 0:
		return memfs.Lose
	case n.counts["unsynced changes kept"] == 0:
		return memfs.Keep
	}
	return nil
}

// power slows syncs for a while, so that many are in progress. It then cuts the power of all acceptors (or all nodes)
// at once, and restores it. With machines it hits one, or all.
func (n *nemesis) power(ctx context.Context, all bool, pick func(int) int) error {
	slow := n.c.processesOf(paxos.AcceptorRole)
	for _, h := range slow {
		h.disk.Slow(n.between(time.Millisecond, 30*time.Millisecond))
	}
	sleep.For(ctx, n.between(300*time.Millisecond, 1500*time.Millisecond))
	hit, whom := n.c.of(paxos.AcceptorRole), "all acceptors"
	if all {
		hit, whom = n.c.all(), "all nodes"
	} else if n.c.machines {
		hit, whom = n.drawMachines()[:1], "machine"
	}
	if err := n.blackout(hit, pick); err != nil {
		return err
	}
	for _, h := range slow {
		h.disk.Slow(0) // that of a node that was retired meanwhile is still slow
	}
	n.count("power failure", whom)
	before := n.c.report.writes.Load()
	return harness.Until(ctx, 30*time.Second, "a write to succeed after the power came back", func() bool {
		return n.c.report.writes.Load() > before+5
	})
}

// blackout cuts the power of nodes and their disks at once, and starts them again.
func (n *nemesis) blackout(nodes []*node, pick func(int) int) error {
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
		loss := d.Crash(pick)
		n.counts["unsynced changes lost"] += int64(loss.Lost)
		n.counts["unsynced changes kept"] += int64(loss.Kept)
	}
	return n.c.start(hit...)
}

// pick chooses which unsynced changes survive: none, all, or each sector and name at random.
func (n *nemesis) pick() func(int) int {
	switch n.dice.IntN(5) {
	case 0:
		return memfs.Lose
	case 1:
		return memfs.Keep
	}
	dice := rand.New(rand.NewPCG(n.dice.Uint64(), 0))
	return dice.IntN
}
