package sim

import (
	"errors"

	"paxos/acceptor"
	"paxos/internal/node"
	"paxos/paxos"
)

// This file drives the processes of a World (one simulated run). A turn is one pass of a node's loop: it handles
// messages and ticks, syncs its disk, and sends. The judge is package audit's checker of what nodes write, send and
// apply. World.object records a violation, which ends the run.

// network passes a process's messages to the world.
type network struct {
	w *World
	p *process
}

func (p *process) network(w *World) *network { return &network{w, p} }

// Send implements node.Network. Messages of a turn that wrote to the disk leave only after the sync's latency. If the
// process is to be killed within this turn (killPoint), only the first of them are sent.
func (n *network) Send(envelopes []paxos.Envelope) {
	w, p := n.w, n.p
	departure := w.now
	if p.wrote {
		departure += p.latency
	}
	if p.killPoint.armed {
		envelopes = envelopes[:min(p.killPoint.messagesSent, len(envelopes))]
	}
	p.sent = true
	w.judge.Sent(p.host.id, p.number, envelopes)
	for i := range envelopes {
		w.traceEvent(p.host.id, "→", envelopes[i].To, envelopes[i].Message)
		w.checkLeaderMessage(p, envelopes[i].Message)
		w.checkEncodings(p, envelopes[i].Message)
		w.send(p, departure, envelopes[i])
	}
}

// turn runs one turn of a process's loop, with all its waiting messages and the given number of ticks. If the turn
// wrote to the disk, the process is then busy until its sync ends, or is killed if its killPoint is armed.
func (w *World) turn(p *process, ticks int) {
	if p.ended {
		return
	}
	ticks, p.missedTicks = ticks+p.missedTicks, 0
	p.wrote, p.sent = false, false
	p.latency = w.scenario.SyncLeast + w.rng.Int64N(w.scenario.SyncMost-w.scenario.SyncLeast+1) + p.stall
	p.recordFinishRequests()
	if p.learner != nil {
		p.recordMemberAnswers()
	}
	p.evidence.turnTick = p.tickCount
	p.tickCount += ticks
	inbox := p.inbox
	p.inbox = p.spareInbox[:0]
	alive := w.runOrFail(p, func() error { return p.loop.Turn(inbox, ticks) })
	clear(inbox)
	p.spareInbox = inbox
	if !alive {
		return
	}
	p.evidence.preempted = p.evidence.newlyPreempted
	if !p.sent {
		w.judge.Sent(p.host.id, p.number, nil)
	}
	if p.killPoint.armed && p.wrote {
		w.counts.KillsAfterSync++
		w.counts.Faults[AfterSync]++
		w.traceEvent(p.host.id, "is killed after its sync", "", nil)
		w.kill(p.host)
		w.startLater(p.host, w.rng.Int64N(2*second))
		return
	}
	if p.wrote {
		if p.stall > 0 {
			w.counts.Faults[Stall]++
			p.stall = 0
		}
		p.busyUntil = max(p.busyUntil, w.now+p.latency)
	}
	if len(p.tasks) > 0 && !p.keeperPlanned {
		p.keeperPlanned = true
		w.events.schedule(w.now+w.rng.Int64N(2*w.scenario.SyncMost), keeperWorks, p.index)
	}
	if p.learnerDisk != nil && !p.hasCluster && !p.role.Header().Cluster.IsZero() {
		p.hasCluster = true
		if err := p.learnerDisk.Adopt(p.role.Header().Cluster); err != nil {
			w.handleFatalError(p, err)
		}
	}
}

// handleFatalError ends a process after a fatal error. The error is a violation unless an injected fault caused it.
func (w *World) handleFatalError(p *process, err error) {
	h := p.host
	w.traceEvent(h.id, "fails: "+err.Error(), "", nil)
	if !w.isInjectedError(h, err) && !w.isDamagedPack(h, err) {
		w.object("broken", h.id, 0, "it ends by itself: %v", err)
	}
	if w.powerCut[h.number] {
		w.crash(h) // the power failed in the middle of a write
		if w.rng.IntN(2) == 0 {
			w.injectDiskFault(h, MidWrite, w.rng.IntN(20), w.powerFailure(w.rng.Uint64())) // and again during recovery
			w.powerCut[h.number] = true
		}
	} else {
		w.kill(h)
	}
	w.startLater(h, 1+w.rng.Int64N(3*second))
}

// isInjectedError reports whether err comes from a fault that was injected into the host's disk.
func (w *World) isInjectedError(h *host, err error) bool {
	return w.diskFailed[h.number] && (errors.Is(err, errDisk) || errors.Is(err, errPower) || errors.Is(err, errSpace))
}

// handleTick gives a process a tick, and schedules the next one by the process's own clock.
func (w *World) handleTick(p *process) {
	if p.ended {
		return
	}
	w.events.schedule(w.now+tick*100/(100+p.driftPercent), processTicks, p.index)
	if w.now < p.busyUntil {
		if !p.paused {
			p.tickPending = true // a ticker buffers one tick
		}
		return
	}
	w.counts.Ticks++
	if w.postponesTick(p) {
		return
	}
	w.watchDiskLimit(p)
	if p.machine != nil && w.now >= p.nextClockAt {
		p.nextClockAt = w.now + 2*tick
		p.inbox = append(p.inbox, node.Item{Envelope: paxos.Envelope{To: p.host.id,
			Message: paxos.Clock{At: p.clockAt(w.now)}}})
	}
	w.turn(p, 1)
	w.wakeLater(p)
	if p.acceptor != nil && !p.ended && p.acceptor.MayBeginBlank() {
		w.restartBlank(p.host)
	}
	if p.proposer != nil && p.stopping && p.proposer.Stopped() {
		w.kill(p.host)
		w.startLater(p.host, w.rng.Int64N(2*second))
	}
}

// wakeLater schedules a busy process to continue.
func (w *World) wakeLater(p *process) {
	if !p.ended && !p.wakePlanned && w.now < p.busyUntil {
		p.wakePlanned = true
		w.events.schedule(p.busyUntil, processWakes, p.index)
	}
}

// handleWakeUp continues a process that was busy or paused, with the tick and the messages that came meanwhile.
func (w *World) handleWakeUp(p *process) {
	p.wakePlanned = false
	if p.ended {
		return
	}
	if w.now < p.busyUntil {
		w.wakeLater(p)
		return
	}
	p.paused = false
	ticks := 0
	if p.tickPending {
		ticks, p.tickPending = 1, false
		w.counts.Ticks++
	}
	if ticks > 0 || len(p.inbox) > 0 {
		w.turn(p, ticks)
		w.wakeLater(p)
	}
}

// runKeeperTask lets a learner's snapshot keeper, which saves and fetches snapshots, do one task.
func (w *World) runKeeperTask(p *process) {
	p.keeperPlanned = false
	if p.ended || len(p.tasks) == 0 {
		return
	}
	if p.paused && w.now < p.busyUntil {
		p.keeperPlanned = true
		w.events.schedule(p.busyUntil, keeperWorks, p.index)
		return
	}
	task := p.tasks[0]
	p.tasks = p.tasks[1:]
	var answers []paxos.Message
	if !w.runOrFail(p, func() (err error) { answers, err = p.learnerDisk.Keeper.Do(task); return err }) {
		return
	}
	w.countRoots(task, answers)
	w.counts.SnapshotTasks++
	for _, a := range answers {
		p.inbox = append(p.inbox, node.Item{Envelope: node.FromKeeper(p.host.id, a)})
	}
	if len(p.tasks) > 0 {
		p.keeperPlanned = true
		w.events.schedule(w.now+1+w.rng.Int64N(2*w.scenario.SyncMost), keeperWorks, p.index)
	}
	if len(p.inbox) > 0 && w.now >= p.busyUntil {
		w.turn(p, 0)
		w.wakeLater(p)
	}
}

// largeBytes is so small that most values of two commands count as large, and only one acceptor sends them.
const largeBytes = 128

// keepBytes is so small that acceptors read most older values from their journals.
const keepBytes = 500

// recoverAcceptor rebuilds an acceptor from its disk, as a real node does when it starts.
func (w *World) recoverAcceptor(h *host, disk *node.Disk, found node.Found) *acceptor.Acceptor {
	config := acceptor.Config{Node: h.id, Seeds: h.seeds, Damaged: found.Damaged, TellTicks: tellTicks,
		HealTicks:  w.healTicks(),
		FreshStore: paxos.StoreID(w.randomID()), PageBytes: w.scenario.PageBytes, LargeBytes: largeBytes,
		Starts: paxos.Number(disk.Starts()), Run: paxos.StartID(w.randomID()), Snapshots: snapshotHolders,
		TruncateSlots: 1,
		Shelf:         disk, KeepBytes: keepBytes, Mute: found.Mute}
	for i := range config.FreshCluster {
		config.FreshCluster[i] = byte(w.randomID() >> 8)
	}
	return acceptor.Recover(config, found.Identity, found.Records)
}
