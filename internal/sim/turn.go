package sim

import (
	"errors"

	"paxos/acceptor"
	"paxos/internal/node"
	"paxos/paxos"
)

// network passes a process's messages to the world.
type network struct {
	w *World
	p *process
}

func (p *process) network(w *World) *network { return &network{w, p} }

// Send implements node.Network.
func (n *network) Send(envelopes []paxos.Envelope) {
	w, p := n.w, n.p
	leaves := w.now
	if p.wrote {
		leaves += p.latency
	}
	if p.trip.armed {
		envelopes = envelopes[:min(p.trip.left, len(envelopes))]
	}
	p.spoke = true
	w.judge.Said(p.host.id, p.number, envelopes)
	for i := range envelopes {
		w.tell(p.host.id, "→", envelopes[i].To, envelopes[i].Message)
		w.checkLead(p, envelopes[i].Message)
		w.checkForm(p, envelopes[i].Message)
		w.post(p, leaves, envelopes[i])
	}
}

// turn runs one turn of a process's loop, with all its waiting messages.
func (w *World) turn(p *process, ticks int) {
	if p.ended {
		return
	}
	ticks, p.missed = ticks+p.missed, 0
	p.wrote, p.spoke = false, false
	p.latency = w.scenario.SyncLeast + w.dice.Int64N(w.scenario.SyncMost-w.scenario.SyncLeast+1) + p.stall
	p.hearsWishes()
	if p.learner != nil {
		p.hearsMembers()
	}
	p.lead.ticked = p.ticked
	p.ticked += ticks
	inbox := p.inbox
	p.inbox = p.spare[:0]
	alive := w.survives(p, func() error { return p.loop.Turn(inbox, ticks) })
	clear(inbox)
	p.spare = inbox
	if !alive {
		return
	}
	p.lead.lost = p.lead.losing
	if !p.spoke {
		w.judge.Said(p.host.id, p.number, nil)
	}
	if p.trip.armed && p.wrote {
		w.counts.Tripped++
		w.counts.Faults[AfterSync]++
		w.tell(p.host.id, "is killed after its sync", "", nil)
		w.kill(p.host)
		w.startLater(p.host, w.dice.Int64N(2*second))
		return
	}
	if p.wrote {
		if p.stall > 0 {
			w.counts.Faults[Stall]++
			p.stall = 0
		}
		p.busy = max(p.busy, w.now+p.latency)
	}
	if len(p.tasks) > 0 && !p.keeping {
		p.keeping = true
		w.agenda.plan(w.now+w.dice.Int64N(2*w.scenario.SyncMost), keeperWorks, p.index)
	}
	if p.learning != nil && !p.bound && !p.role.Header().Cluster.IsZero() {
		p.bound = true
		if err := p.learning.Adopt(p.role.Header().Cluster); err != nil {
			w.failed(p, err)
		}
	}
}

// failed ends a process after a fatal error. That is an objection unless its disk was made to fail.
func (w *World) failed(p *process, err error) {
	h := p.host
	w.tell(h.id, "fails: "+err.Error(), "", nil)
	if !w.excused(h, err) && !w.isDamagedPack(h, err) {
		w.object("broken", h.id, 0, "it ends by itself: %v", err)
	}
	if w.cuts[h.number] {
		w.crash(h) // the power failed in the middle of a write
		if w.dice.IntN(2) == 0 {
			w.fails(h, MidWrite, w.dice.IntN(20), w.powerFails(w.dice.Uint64())) // and again during recovery
			w.cuts[h.number] = true
		}
	} else {
		w.kill(h)
	}
	w.startLater(h, 1+w.dice.Int64N(3*second))
}

// excused reports whether an error is the failure of a disk that was made to fail.
func (w *World) excused(h *host, err error) bool {
	return w.fired[h.number] && (errors.Is(err, errDisk) || errors.Is(err, errPower) || errors.Is(err, errSpace))
}

// ticks lets a process tick, by its own clock.
func (w *World) ticks(p *process) {
	if p.ended {
		return
	}
	w.agenda.plan(w.now+tick*100/(100+p.rate), processTicks, p.index)
	if w.now < p.busy {
		if !p.paused {
			p.owes = true // a ticker buffers one tick
		}
		return
	}
	w.counts.Ticks++
	if w.rests(p) {
		return
	}
	w.judgeSpace(p)
	if p.machine != nil && w.now >= p.told {
		p.told = w.now + 2*tick
		p.inbox = append(p.inbox, node.Item{Envelope: paxos.Envelope{To: p.host.id, Message: paxos.Clock{At: p.reading(w.now)}}})
	}
	w.turn(p, 1)
	w.wakeLater(p)
	if p.acceptor != nil && !p.ended && p.acceptor.MayBeginBlank() {
		w.beginBlank(p.host)
	}
	if p.proposer != nil && p.stopping && p.proposer.Stopped() {
		w.kill(p.host)
		w.startLater(p.host, w.dice.Int64N(2*second))
	}
}

// wakeLater schedules a busy process to continue.
func (w *World) wakeLater(p *process) {
	if !p.ended && !p.wakes && w.now < p.busy {
		p.wakes = true
		w.agenda.plan(p.busy, processWakes, p.index)
	}
}

func (w *World) wakes(p *process) {
	p.wakes = false
	if p.ended {
		return
	}
	if w.now < p.busy {
		w.wakeLater(p)
		return
	}
	p.paused = false
	ticks := 0
	if p.owes {
		ticks, p.owes = 1, false
		w.counts.Ticks++
	}
	if ticks > 0 || len(p.inbox) > 0 {
		w.turn(p, ticks)
		w.wakeLater(p)
	}
}

// keep lets the keeper of snapshots do one task.
func (w *World) keep(p *process) {
	p.keeping = false
	if p.ended || len(p.tasks) == 0 {
		return
	}
	if p.paused && w.now < p.busy {
		p.keeping = true
		w.agenda.plan(p.busy, keeperWorks, p.index)
		return
	}
	task := p.tasks[0]
	p.tasks = p.tasks[1:]
	var answers []paxos.Message
	if !w.survives(p, func() (err error) { answers, err = p.learning.Keeper.Do(task); return err }) {
		return
	}
	w.countRoots(task, answers)
	w.counts.Kept++
	for _, a := range answers {
		p.inbox = append(p.inbox, node.Item{Envelope: node.FromKeeper(p.host.id, a)})
	}
	if len(p.tasks) > 0 {
		p.keeping = true
		w.agenda.plan(w.now+1+w.dice.Int64N(2*w.scenario.SyncMost), keeperWorks, p.index)
	}
	if len(p.inbox) > 0 && w.now >= p.busy {
		w.turn(p, 0)
		w.wakeLater(p)
	}
}

// largeBytes makes most values of two commands count as large, so that only one acceptor sends them.
const largeBytes = 128

// keepBytes is so little that acceptors read most older values from their journals.
const keepBytes = 500

// recover rebuilds an acceptor from its disk, as a pod would.
func (w *World) recover(h *host, disk *node.Disk, found node.Found) *acceptor.Acceptor {
	config := acceptor.Config{Node: h.id, Seeds: h.seeds, Damaged: found.Damaged, TellTicks: tellTicks,
		HealTicks:  w.healTicks(),
		FreshStore: paxos.StoreID(w.draw()), PageBytes: w.scenario.PageBytes, LargeBytes: largeBytes,
		Starts: paxos.Number(disk.Starts()), Run: paxos.StartID(w.draw()), Snapshots: heldBy, TruncateSlots: 1,
		Shelf: disk, KeepBytes: keepBytes, Mute: found.Mute}
	for i := range config.FreshCluster {
		config.FreshCluster[i] = byte(w.draw() >> 8)
	}
	return acceptor.Recover(config, found.Identity, found.Records)
}
