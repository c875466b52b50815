package sim

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"syscall"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/internal/node"
	"paxos/paxos"
)

// This file applies and undoes the faults of a World (one simulated run); mixture.go describes each kind. Fault.Dice
// holds random bits that decide a fault's details. A host's group is the hosts that fail with it: the four nodes of its
// machine, or the host alone. The core is a quorum of hosts that is repaired first, and must then make progress.

// faultEffects records a fault's effects, so that they can be undone.
type faultEffects struct {
	links              []*link  // the links that are cut or slowed
	delay              int64    // the links' extra delay; 0 if they are cut
	hosts              []*host  // the hosts that are kept down
	secondProcess      *process // of the two processes of one node, the process that ends with the fault
	fullHost           *host    // the acceptor whose disk is reported as almost full
	blockedLearner     *host    // the learner whose messages are blocked, so that it misses a change of members
	falsifiesDiscovery bool     // discovery names wrong leaders, and leaves nodes out
	extraTime          int64    // time added to the fault's duration
}

// beginFault starts the i-th fault of the scenario.
func (w *World) beginFault(i int) {
	f := &w.scenario.Faults[i]
	h := w.hosts[f.Host%len(w.hosts)]
	if w.scenario.Members != nil && (f.Kind == EmptyDisk || f.Kind == BitFlip) && h.disk == nil {
		h = w.hosts[f.Other%w.scenario.Acceptors] // pick an acceptor, or few disks would ever need healing
	}
	effects := &faultEffects{}
	w.activeFaults[i] = effects
	ok := false
	for _, h := range h.targets(f.Kind) {
		ok = w.faultProcess(f, h, effects) || w.faultDisk(f, h, effects) || w.faultNetwork(f, h, effects) ||
			w.faultDiskLoss(f, h) || w.faultMembers(f, effects) || ok
	}
	if !ok {
		return // the fault had no target
	}
	// These kinds only prepare a later event, such as a failed write or a second proposer's campaign. They are counted
	// when that event happens.
	countedLater := []FaultKind{AfterSync, MidWrite, DiskError, SyncError, NoSpace, Stall, RivalCampaign}
	if !slices.Contains(countedLater, f.Kind) {
		w.counts.Faults[f.Kind]++
	}
	w.traceFault(f, h, effects)
	w.events.schedule(w.now+f.For+effects.extraTime, faultEnds, int32(i))
}

// endFault undoes the lasting effects of the i-th fault.
func (w *World) endFault(i int) {
	effects := w.activeFaults[i]
	if effects == nil {
		return
	}
	w.activeFaults[i] = nil
	w.tracef("", "the end of fault %s that began at %.6f", w.scenario.Faults[i].Kind,
		float64(w.scenario.Faults[i].At)/million)
	for _, l := range effects.links {
		if effects.delay > 0 {
			l.slow = max(0, l.slow-effects.delay)
		} else {
			l.cuts--
		}
	}
	for _, h := range effects.hosts {
		h.downFaults--
		if h.downFaults == 0 {
			w.startLater(h, 1)
		}
	}
	if effects.secondProcess != nil && !effects.secondProcess.ended {
		w.endProcess(effects.secondProcess)
		if len(effects.secondProcess.host.processes) == 0 {
			w.startLater(effects.secondProcess.host, 1)
		}
	}
	if effects.blockedLearner != nil {
		effects.blockedLearner.blockingFaults--
	}
	if effects.falsifiesDiscovery {
		w.discoveryFaults--
	}
	if effects.fullHost != nil {
		w.setDiskFull(effects.fullHost, false)
	}
}

// keepDown keeps a host's group from starting until the fault ends.
func (e *faultEffects) keepDown(target *host) {
	for _, h := range target.group() {
		h.downFaults++
		e.hosts = append(e.hosts, h)
	}
}

// faultProcess applies f if it is a fault of processes. It reports whether f had a target.
func (w *World) faultProcess(f *Fault, h *host, effects *faultEffects) bool {
	running := len(h.processes) > 0
	switch f.Kind {
	case Kill, Power:
		if !running {
			return false
		}
		if f.Kind == Kill {
			w.kill(h)
		} else {
			w.crash(h)
		}
		effects.keepDown(h)
		return true
	case Blackout:
		hit := false
		for _, other := range w.hosts {
			if other.disk != nil {
				hit = hit || len(other.processes) > 0
				w.crash(other)
				effects.keepDown(other)
			}
		}
		return hit
	case AfterSync:
		if !running || h.role != paxos.AcceptorRole {
			return false
		}
		h.processes[0].killPoint = killPoint{true, int(f.Dice % 5)}
		return true
	case Pause:
		if !running {
			return false
		}
		p := h.processes[0]
		p.busyUntil, p.paused = max(p.busyUntil, w.now+f.For), true
		w.wakeLater(p)
		return true
	case ClockJump:
		if !running || w.now < h.processes[0].busyUntil {
			return false
		}
		p, ticks := h.processes[0], 1+int(f.Dice%uint64(3*w.scenario.ElectionTicks))
		p.jumps = append(p.jumps, jump{w.now, int64(ticks) * tick})
		w.jumps += int64(ticks)
		w.turn(p, ticks)
		w.wakeLater(p)
		return true
	case SecondProcess:
		if !running || h.disk != nil || len(h.processes) > 1 {
			return false
		}
		w.startProcess(h)
		effects.secondProcess = h.processes[f.Dice%2]
		return true
	case HandOver:
		if !running || h.role != paxos.ProposerRole || h.processes[0].stopping {
			return false
		}
		p := h.processes[0]
		p.stopping = true
		p.proposer.Stop(w.hosts[w.scenario.Acceptors+f.Other%w.scenario.Proposers].id, 1+int(f.Dice%10))
		return true
	case FalseDiscovery:
		w.discoveryFaults++
		effects.falsifiesDiscovery = true
		return true
	}
	return false
}

var (
	errPower = errors.New("the power is gone")
	errDisk  = errors.New("input/output error")
	errSpace = fmt.Errorf("the disk is full: %w", syscall.ENOSPC)
)

// faultDisk makes a future operation of a disk fail, if f is a disk fault. It reports whether f had a target. A disk
// that is already set to fail (World.diskArmed) gets no second failure, but may still stall or be almost full.
func (w *World) faultDisk(f *Fault, h *host, effects *faultEffects) bool {
	if h.disk == nil || h.diskLost || w.diskArmed[h.number] && f.Kind != Stall && f.Kind != AlmostFull {
		return false
	}
	once := f.Dice>>60&1 == 1 // if true, only one operation fails
	var faultFor func(op memfs.Op) *memfs.Fault
	switch f.Kind {
	case MidWrite:
		faultFor, once = w.powerFailure(f.Dice>>8), false
	case DiskError:
		faultFor = func(memfs.Op) *memfs.Fault { return &memfs.Fault{Err: errDisk} }
	case SyncError:
		faultFor = func(op memfs.Op) *memfs.Fault {
			if op.Kind != memfs.SyncOp && op.Kind != memfs.SyncDataOp && op.Kind != memfs.SyncDirOp {
				return nil
			}
			return &memfs.Fault{Err: errDisk}
		}
	case NoSpace:
		faultFor = func(op memfs.Op) *memfs.Fault {
			if op.Kind != memfs.WriteOp && op.Kind != memfs.CreateOp {
				return nil
			}
			return &memfs.Fault{Err: errSpace, Short: op.Size / 2 / wal.SectorBytes * wal.SectorBytes}
		}
	case AlmostFull:
		return w.almostFull(h, effects)
	case Stall:
		if len(h.processes) == 0 {
			return false
		}
		h.processes[0].stall = f.For
		return true
	default:
		return false
	}
	if once {
		always, failed := faultFor, false
		faultFor = func(op memfs.Op) *memfs.Fault {
			if failed {
				return nil
			}
			fault := always(op)
			failed = fault != nil
			return fault
		}
	}
	w.injectDiskFault(h, f.Kind, int(f.Dice%12), faultFor)
	w.powerCut[h.number] = f.Kind == MidWrite
	return true
}

// powerFailure returns a fault that cuts every write short, and fails all other operations.
func (w *World) powerFailure(randomBits uint64) func(memfs.Op) *memfs.Fault {
	return func(op memfs.Op) *memfs.Fault {
		return &memfs.Fault{Err: errPower, Short: int(randomBits%uint64(op.Size+1)) / wal.SectorBytes * wal.SectorBytes}
	}
}

// injectDiskFault lets a disk do skip more modifying operations. After that, faultFor decides how each one fails.
func (w *World) injectDiskFault(h *host, kind FaultKind, skip int, faultFor func(memfs.Op) *memfs.Fault) {
	w.diskArmed[h.number] = true
	hit := false
	h.disk.Inject(func(op memfs.Op) *memfs.Fault {
		if !op.Changes() {
			return nil
		}
		if skip--; skip >= 0 {
			return nil
		}
		fault := faultFor(op)
		if fault != nil && !hit {
			hit, w.diskFailed[h.number] = true, true
			w.counts.Faults[kind]++
		}
		return fault
	})
}

func (w *World) almostFull(h *host, effects *faultEffects) bool {
	if h.role != paxos.AcceptorRole || len(h.processes) == 0 {
		return false
	}
	effects.fullHost = h
	w.setDiskFull(h, true)
	return true
}

// setDiskFull tells an acceptor whether its disk is almost full. On a machine, the learner then also reports its state
// as full.
func (w *World) setDiskFull(h *host, full bool) {
	if h.machine != nil {
		h.machine.full = full
	}
	for _, p := range h.processes {
		p.reportDiskSpace(paxos.DiskSpace{Full: full})
	}
}

func (p *process) reportDiskSpace(s paxos.DiskSpace) {
	p.full = s.Full
	p.inbox = append(p.inbox, node.Item{Envelope: paxos.Envelope{To: p.host.id, Message: s}})
}

// watchDiskLimit tells an acceptor with a small disk when its journal nears the limit, and when the journal is well
// below the limit again.
func (w *World) watchDiskLimit(p *process) {
	limit := w.scenario.DiskLimit
	if p.disk == nil || limit == 0 || w.coreHealed {
		return
	}
	used := p.disk.Stats().DiskBytes
	switch {
	case !p.full && used > limit*9/10:
		w.counts.DisksFilled++
		p.reportDiskSpace(paxos.DiskSpace{Full: true, Truncate: true})
	case p.full && used < limit*85/100:
		w.counts.DisksFreed++
		p.reportDiskSpace(paxos.DiskSpace{})
	}
}

// faultNetwork cuts or slows links, if f is a network fault. It reports whether any link is affected. A fault of one
// link lies between h and another host that h talks to. Split and Bridge divide the groups of hosts into two sides by
// the bits of Fault.Dice, and with Bridge the group of h still reaches both sides.
func (w *World) faultNetwork(f *Fault, h *host, effects *faultEffects) bool {
	other := w.hosts[f.Other%len(w.hosts)]
	for i := range w.hosts {
		if other = w.hosts[(f.Other+i)%len(w.hosts)]; rolesCommunicate(h.role, other.role) && !other.inGroupWith(h) {
			break
		}
	}
	cut := func(from, to *host) {
		for _, l := range w.linksBetween(from, to) {
			if !slices.Contains(effects.links, l) {
				effects.links = append(effects.links, l)
			}
		}
	}
	side := func(x *host) uint64 { return f.Dice >> (x.group()[0].number % 32) & 1 }
	switch f.Kind {
	case CutOneWay:
		cut(h, other)
	case CutBoth, SlowLink:
		cut(h, other)
		cut(other, h)
	case Isolate, SlowHost:
		for _, x := range w.hosts {
			cut(h, x)
			cut(x, h)
		}
	case Split, Bridge:
		for _, x := range w.hosts {
			for _, y := range w.hosts {
				if side(x) != side(y) && (f.Kind == Split || !x.inGroupWith(h) && !y.inGroupWith(h)) {
					cut(x, y)
				}
			}
		}
	default:
		return false
	}
	switch f.Kind {
	case SlowLink:
		effects.delay = cmp.Or(f.For, 1)
	case SlowHost:
		effects.delay = 1 + int64(f.Dice%uint64(6*w.scenario.electionTimeout()))
	}
	for _, l := range effects.links {
		if effects.delay > 0 {
			l.slow += effects.delay
		} else {
			l.cuts++
		}
	}
	return len(effects.links) > 0
}

// rolesCommunicate reports whether nodes of these roles exchange messages once a cluster is formed.
func rolesCommunicate(a, b paxos.RoleName) bool {
	pair := [2]paxos.RoleName{min(a, b), max(a, b)}
	return slices.Contains([][2]paxos.RoleName{
		{paxos.AcceptorRole, paxos.ProposerRole}, {paxos.AcceptorRole, paxos.LearnerRole}, {paxos.LearnerRole, paxos.LearnerRole},
		{paxos.ClientRole, paxos.LearnerRole}, {paxos.LearnerRole, paxos.ProposerRole}, {paxos.ClientRole, paxos.ProposerRole},
	}, pair)
}
