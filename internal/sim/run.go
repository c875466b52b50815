package sim

import (
	"crypto/sha256"
	"io"
	"runtime/debug"

	"paxos/internal/audit"
	"paxos/internal/node"
	"paxos/paxos"
)

// This file runs the phases of a World (one simulated run). First, faults occur. Then a core (a quorum, and the nodes
// that it needs to serve) is repaired, and must make progress. Last, all hosts are repaired, and the learners must
// converge. The judge is package audit's checker of what nodes write, send and apply. World.object records a violation
// (an objection), which ends the run.

// Result is the outcome of a run.
type Result struct {
	Counts
	Objections []audit.Objection // the violations found; nil if there are none
	// FailedAtEvent is how many events had run when the first objection was found.
	FailedAtEvent int64
	// Steps are the chosen commands of a Program.
	Steps []Step
}

// Run runs a scenario to its end, or until a checker finds a violation. If trace is not nil, Run writes all events to
// it.
func Run(s *Scenario, trace io.Writer) Result { return newWorld(s, trace).run() }

// run runs all phases. Some worlds then put back an old copy of a machine's volume or of an acceptor's disk, which the
// other nodes must notice. A panic counts as a violation.
func (w *World) run() (r Result) {
	defer func() {
		if what := recover(); what != nil {
			w.object("panic", "", 0, "%v\n%s", what, debug.Stack())
			r = Result{Counts: w.counts, Objections: w.objections, FailedAtEvent: w.counts.Events}
		}
	}()
	s := w.scenario
	w.runUntil(s.Safety, nil)
	if s.Healing > 0 && len(w.objections) == 0 && !w.membership.quorumLost {
		w.heal()
	}
	if s.Healing > 0 && len(w.objections) == 0 && !w.membership.quorumLost {
		w.converge()
	}
	w.rollBackVolume()
	if len(w.objections) == 0 {
		w.checkHistory()
	}
	if len(w.objections) == 0 {
		w.rollBackDisk()
	}
	return w.result()
}

func (w *World) result() Result {
	c := &w.counts
	for _, h := range w.hosts {
		if h.disk != nil {
			c.DiskOps += int64(h.disk.Ops())
		}
	}
	c.countMachineFaults()
	seen := w.judge.Counts()
	c.Slots, c.Leaders, c.SimulatedMicros = int64(seen.Chosen), int64(seen.Elections), w.now
	c.MemberChanges = seen.Changes
	if w.scenario.Program != nil {
		w.members() // applies the chosen log
	}
	return Result{Counts: *c, Objections: w.objections, FailedAtEvent: c.Events, Steps: w.applied.steps}
}

// heal is the second phase: the core (see chooseCore) is repaired, and must make progress. Everything else stays
// broken, except for full disks, false discovery results, and proposers that could lead from outside the core (see
// blockFromLeading).
func (w *World) heal() {
	w.coreHealed, w.healedAt = true, w.now
	w.chooseCore()
	w.saveDiskImage()
	w.traceEvent("", "THE CORE HEALS", "", nil)
	for i := range w.activeFaults {
		w.activeFaults[i] = nil // the faults of the first phase no longer end by themselves
	}
	for _, h := range w.hosts {
		// A single full disk among the acceptors that answer stops writes, by design.
		w.setDiskFull(h, false)
		if h.core {
			w.repair(h)
		} else if h.role == paxos.ProposerRole {
			w.blockFromLeading(h)
		}
	}
	bound := w.now + int64(w.scenario.Healing)*w.scenario.electionTimeout() + w.catchUpTime()
	if !w.runUntil(bound, func() bool { return w.served == [2]bool{true, true} }) && len(w.objections) == 0 &&
		!w.membership.quorumLost {
		w.object("liveness", "", 0, "%d election timeouts after a core healed, was a write acknowledged? %v. Was a read answered? %v.",
			w.scenario.Healing, w.served[0], w.served[1])
	}
}

// catchUpTime returns how long an empty learner may take to fetch all chosen slots, in addition to any timeout. In some
// worlds a page holds only a slot or two, and each page takes a sync and a round trip.
func (w *World) catchUpTime() int64 {
	const slotBytes = 100 // the size of the smallest slot; a page has at least one slot
	s := w.scenario
	pages := int64(w.judge.Counts().Chosen) / max(1, int64(s.PageBytes)/slotBytes)
	return pages * (s.SyncMost + 2*s.Network.Most)
}

// chooseCore draws the hosts that heal first: a quorum of acceptors with intact disks, a proposer, a client service,
// and enough learners that one of them has a snapshot of the truncated slots. If the cluster is not formed yet, all
// hosts heal, because forming needs all acceptors.
func (w *World) chooseCore() {
	if w.formed && w.scenario.Members != nil {
		w.chooseChangingCore()
		return
	}
	need := map[paxos.RoleName]int{paxos.AcceptorRole: w.config.Quorum(), paxos.ProposerRole: 1,
		paxos.LearnerRole: w.scenario.Learners - w.requiredHolders() + 1, paxos.ClientRole: 1}
	for _, i := range w.rng.Perm(len(w.hosts)) {
		h := w.hosts[i]
		isIntact := !h.diskLost && (h.role != paxos.AcceptorRole || h.wasMember) // an emptied disk is not a member
		if !w.formed || isIntact && need[h.role] > 0 {
			h.core = true
			need[h.role]--
		}
	}
}

// blockFromLeading keeps a proposer outside the core from leading: its link to each acceptor of the core is cut in one
// or both directions. A proposer that reaches a quorum may lead, and progress would then depend on whether the core's
// clients reach it too.
func (w *World) blockFromLeading(h *host) {
	if w.scenario.Members != nil {
		// With a small Write quorum, h could keep leading outside the core, and the core's proposer would never
		// campaign.
		for _, a := range w.hosts {
			w.links[h.number][a.number].cuts++
		}
		return
	}
	for _, a := range w.hosts[:w.scenario.Acceptors] {
		if way := w.rng.IntN(3); a.core {
			if way != 0 {
				w.links[h.number][a.number].cuts++
			}
			if way != 1 {
				w.links[a.number][h.number].cuts++
			}
		}
	}
}

// repair ends the faults of one host, and restores its links to all healed hosts.
func (w *World) repair(h *host) {
	for _, other := range w.hosts {
		if other.core || w.allHealed {
			w.links[h.number][other.number] = link{}
			w.links[other.number][h.number] = link{}
		}
	}
	if h.disk != nil {
		h.disk.Inject(nil)
	}
	// If the disk has failed, its process may still end of that later, for example when it uses a journal segment that
	// was prepared ahead.
	w.diskArmed[h.number] = w.diskFailed[h.number]
	w.discoveryFaults = 0
	for len(h.processes) > 1 {
		w.endProcess(h.processes[1])
	}
	for _, p := range h.processes {
		p.killPoint, p.stall = killPoint{}, 0
		if p.paused {
			p.busyUntil = w.now
		}
		w.events.schedule(w.now, processWakes, p.index)
	}
	h.downFaults = 0
	w.startLater(h, 1)
}

// converge heals everything, stops all calls, and waits until all learners have applied all chosen slots and the
// version is raised. Their states must then equal the result of applying the chosen log to an empty state.
func (w *World) converge() {
	w.allHealed = true
	w.traceEvent("", "ALL HEALS", "", nil)
	for _, h := range w.hosts {
		if !h.diskLost || h.role == paxos.LearnerRole || h.machine != nil {
			w.repair(h)
		}
	}
	for _, u := range w.users {
		u.idle = true
	}
	bound := w.now + (2*int64(w.scenario.Healing))*w.scenario.electionTimeout()
	if !w.runUntil(bound, w.converged) && len(w.objections) == 0 && !w.membership.quorumLost {
		w.object("convergence", "", w.judge.ChosenBelow(),
			"all healed, and learners did not get what is chosen below slot %d, or version %d is not version %d",
			w.judge.ChosenBelow(), w.version(), w.targetVersion())
	}
	if len(w.objections) == 0 && !w.membership.quorumLost {
		w.checkStates()
		w.checkTime()
	}
}

// converged reports whether all member learners have applied the chosen log, no call is open, and the version is
// raised.
func (w *World) converged() bool {
	learners := 0
	for _, h := range w.hosts {
		if h.role != paxos.LearnerRole || !w.isServing(h) {
			continue
		}
		for _, p := range h.processes {
			if p.machine.Applied() != w.judge.ChosenBelow() || !w.readsAllValues(p) {
				return false
			}
			learners++
		}
		if len(h.processes) == 0 && (!h.diskLost || h.startPlanned && w.scenario.Packs != nil) {
			return false
		}
	}
	for _, u := range w.users {
		if u.call != nil {
			return false
		}
	}
	return learners > 0 && w.version() == w.targetVersion()
}

// checkStates compares each learner's state with a reference machine that applies the chosen log without crashes. The
// reference uses no snapshot, except the one from which a restored cluster begins.
func (w *World) checkStates() {
	if w.scenario.Program != nil {
		return // equal states of a Program need not write equal bytes
	}
	reference := w.newMachine()
	if w.backup != nil {
		if err := reference.Restore(w.backup.state); err != nil {
			w.object("state", "", 0, "the backup cannot be restored: %v", err)
			return
		}
	}
	for slot := reference.Applied(); slot < w.judge.ChosenBelow(); slot++ {
		value, _ := w.judge.Chosen(slot)
		if _, err := reference.Apply(paxos.Entry{Slot: slot, Value: value}); err != nil {
			w.object("state", "", slot, "what is chosen cannot be applied: %v", err)
			return
		}
	}
	want := w.stateDigest(reference)
	for _, h := range w.hosts {
		for _, p := range h.processes {
			if p.machine != nil && w.isServing(h) && w.stateDigest(p.machine.Machine) != want {
				w.object("state", h.id, p.machine.Applied()-1, "its state differs from a replay of the chosen log")
			}
		}
	}
}

// stateDigest returns a digest of a machine's state.
func (w *World) stateDigest(m node.Machine) (digest [sha256.Size]byte) {
	hash := sha256.New()
	if _, err := m.Freeze().WriteTo(hash); err != nil {
		w.object("state", "", m.Applied()-1, "a state cannot be written: %v", err)
	}
	return [sha256.Size]byte(hash.Sum(nil))
}

// checkTime checks that log time advanced no faster than the fastest clock of any leader: an outage must not make it
// jump.
func (w *World) checkTime() {
	limit := w.now/1000*int64(100+w.scenario.Drift)/100 + (w.jumps+int64(w.judge.Counts().Elections)+2)*tickMillis
	if w.backup != nil {
		limit += int64(w.backup.state.Time())
	}
	for _, h := range w.hosts {
		for _, p := range h.processes {
			if p.machine != nil && int64(p.machine.Time()) > limit {
				w.object("log-time", h.id, 0, "the log's time is %d ms, and no clock can have counted more than %d",
					p.machine.Time(), limit)
			}
		}
	}
}
