package sim

import (
	"crypto/sha256"
	"io"
	"runtime/debug"

	"paxos/internal/audit"
	"paxos/internal/node"
	"paxos/paxos"
)

// Counts are the totals of one run, or of many.
type Counts struct {
	// Events counts the scheduled events that came due: arrivals of messages (even if no process runs there), ticks,
	// wake-ups, keepers' tasks, users' acts and their answers, starts, beginnings and ends of faults, and news of
	// discovery.
	Events   int64
	Messages int64 // that arrived
	Lost     int64
	Twice    int64
	Late     int64
	Gone     int64 // findings that a proposer's port is closed
	Ticks    int64
	DiskOps  int64 // operations on disks
	Starts   int64
	Ends     int64
	Tripped  int64 // killed between a sync and its sends
	Kept     int64 // tasks done by keepers of snapshots
	Applied  int64 // slots that a learner applied
	// Installed counts the snapshots that learners restored.
	Installed int64
	Calls     int64
	Writes    int64 // acknowledged
	Reads     int64
	Bounded   int64 // of Reads
	Judged    int64 // calls that porcupine judged
	PutBack   int64 // disks that were put back as they once were, at a world's end
	Slots     int64 // chosen
	Leaders   int64 // ballots under which something was proposed
	Micros    int64 // of the world's time
	Full      int64 // times that a small disk became full
	Room      int64 // times that it had room again
	Restored  int64 // clusters that were formed from a state
	Recovered int64 // of Restored, as after the loss of a quorum
	Fixed     int64 // worlds whose members never change
	Changes   int64 // configurations after the first
	Completed int64 // of Changes
	Healed    int64 // disks that were replaced without an operator
	PutAside  int64 // damaged disks that began blank
	Faults    map[FaultKind]int64

	Upgrades          int64 // worlds that play the upgrade
	OldWrites         int64 // writes that were acknowledged before an upgrade
	MachinesWithPacks int64 // worlds that have both

	Packs        int64 // worlds with packs
	RootsSaved   int64
	RootsFetched int64
	Flaws        int64 // damaged packs that a learner found
	Unreadable   int64 // damaged values that other learners were asked for

	Machines    int64 // worlds of machines
	OldVolumes  int64 // machines that got an old volume back
	Conditional int64 // conditional puts in bundles that were acknowledged
	Rested      int64 // ticks that a resting loop put off
	// MachineFaults counts the Faults that hit whole machines, in the order of machineFaults.
	MachineFaults [len(machineFaults)]int64
}

// Result is the outcome of a run.
type Result struct {
	Counts
	Objections []audit.Objection // nil: nothing was wrong
	// At is the event after which the first of them was found.
	At int64
	// Steps are the chosen commands of a Program.
	Steps []Step
}

// Run runs a scenario to its end, or until a checker objects. If trace is not nil, Run writes the conversation to it.
func Run(s *Scenario, trace io.Writer) Result { return newWorld(s, trace).run() }

// run plays all phases. A panic becomes an objection.
func (w *World) run() (r Result) {
	defer func() {
		if what := recover(); what != nil {
			w.object("panic", "", 0, "%v\n%s", what, debug.Stack())
			r = Result{Counts: w.counts, Objections: w.objects, At: w.counts.Events}
		}
	}()
	s := w.scenario
	w.pass(s.Safety, nil)
	if s.Healing > 0 && len(w.objects) == 0 && !w.changes.hopeless {
		w.heal()
	}
	if s.Healing > 0 && len(w.objects) == 0 && !w.changes.hopeless {
		w.converge()
	}
	w.putVolumeBack()
	if len(w.objects) == 0 {
		w.checkHistory()
	}
	if len(w.objects) == 0 {
		w.putBack()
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
	c.Slots, c.Leaders, c.Micros = int64(seen.Chosen), int64(seen.Elections), w.now
	c.Changes = seen.Changes
	if w.scenario.Program != nil {
		w.members() // applies the chosen log
	}
	return Result{Counts: *c, Objections: w.objects, At: c.Events, Steps: w.applied.steps}
}

// heal is the second phase: a core works again, and must make progress. Everything else stays broken, except for full
// disks, lies, and proposers that could lead from outside the core (see disarm).
func (w *World) heal() {
	w.calm, w.healed = true, w.now
	w.chooseCore()
	w.keepImage()
	w.tell("", "THE CORE HEALS", "", nil)
	for i := range w.begun {
		w.begun[i] = nil // nothing of the first phase is mended any more
	}
	for _, h := range w.hosts {
		// One full disk among those that answer stops writes, by design.
		w.space(h, false)
		if h.core {
			w.repair(h)
		} else if h.role == paxos.ProposerRole {
			w.disarm(h)
		}
	}
	bound := w.now + int64(w.scenario.Healing)*w.scenario.electionTimeout() + w.paging()
	if !w.pass(bound, func() bool { return w.served == [2]bool{true, true} }) && len(w.objects) == 0 &&
		!w.changes.hopeless {
		w.object("liveness", "", 0, "%d election timeouts after a core healed, was a write acknowledged? %v. Was a read answered? %v.",
			w.scenario.Healing, w.served[0], w.served[1])
	}
}

// paging returns how long an empty learner may take to fetch all chosen slots, beyond any timeout. In some worlds a
// page holds only a slot or two, and each page takes a sync and a round trip.
func (w *World) paging() int64 {
	const slotBytes = 100 // of the smallest; a page has one slot at least
	s := w.scenario
	pages := int64(w.judge.Counts().Chosen) / max(1, int64(s.PageBytes)/slotBytes)
	return pages * (s.SyncMost + 2*s.Network.Most)
}

// chooseCore draws a quorum of acceptors whose disks are whole, a proposer, a
// client service, and as many learners as it takes for one of them to hold what
// is truncated. To form a cluster takes all acceptors.
func (w *World) chooseCore() {
	if w.formed && w.scenario.Members != nil {
		w.chooseChangingCore()
		return
	}
	need := map[paxos.RoleName]int{paxos.AcceptorRole: w.config.Quorum(), paxos.ProposerRole: 1, paxos.LearnerRole: w.scenario.Learners - w.snapshots() + 1, paxos.ClientRole: 1}
	for _, i := range w.dice.Perm(len(w.hosts)) {
		h := w.hosts[i]
		isWhole := !h.lost && (h.role != paxos.AcceptorRole || h.member) // a disk that was emptied waits
		if !w.formed || isWhole && need[h.role] > 0 {
			h.core = true
			need[h.role]--
		}
	}
}

// disarm keeps a proposer outside the core from leading: its link to each acceptor of the core is cut in one or both
// directions. A proposer that reaches a quorum may lead, and progress would then depend on whether the core's clients
// reach it too.
func (w *World) disarm(h *host) {
	if w.scenario.Members != nil {
		// With a small Write quorum it could lead on outside the core, and keep the core's proposer patient.
		for _, a := range w.hosts {
			w.links[h.number][a.number].cuts++
		}
		return
	}
	for _, a := range w.hosts[:w.scenario.Acceptors] {
		if way := w.dice.IntN(3); a.core {
			if way != 0 {
				w.links[h.number][a.number].cuts++
			}
			if way != 1 {
				w.links[a.number][h.number].cuts++
			}
		}
	}
}

// repair makes one host work again, and hear all others that do.
func (w *World) repair(h *host) {
	for _, other := range w.hosts {
		if other.core || w.over {
			w.links[h.number][other.number] = link{}
			w.links[other.number][h.number] = link{}
		}
	}
	if h.disk != nil {
		h.disk.Inject(nil)
	}
	// A failure may come to light later: of a segment prepared ahead, say.
	w.tripped[h.number] = w.fired[h.number]
	w.lies = 0
	for len(h.processes) > 1 {
		w.end(h.processes[1])
	}
	for _, p := range h.processes {
		p.trip, p.stall = trip{}, 0
		if p.paused {
			p.busy = w.now
		}
		w.agenda.plan(w.now, processWakes, p.index)
	}
	h.off = 0
	w.startLater(h, 1)
}

// converge heals everything, stops all calls, and waits until all learners have applied all chosen slots and the
// version is raised. Their states must then equal the result of applying the chosen log to an empty state.
func (w *World) converge() {
	w.over = true
	w.tell("", "ALL HEALS", "", nil)
	for _, h := range w.hosts {
		if !h.lost || h.role == paxos.LearnerRole || h.machine != nil {
			w.repair(h)
		}
	}
	for _, u := range w.users {
		u.idle = true
	}
	bound := w.now + (2*int64(w.scenario.Healing))*w.scenario.electionTimeout()
	if !w.pass(bound, w.converged) && len(w.objects) == 0 && !w.changes.hopeless {
		w.object("convergence", "", w.judge.ChosenBelow(),
			"all healed, and learners did not get what is chosen below slot %d, or version %d is not version %d",
			w.judge.ChosenBelow(), w.version(), w.targetVersion())
	}
	if len(w.objects) == 0 && !w.changes.hopeless {
		w.checkStates()
		w.checkTime()
	}
}

func (w *World) converged() bool {
	learners := 0
	for _, h := range w.hosts {
		if h.role != paxos.LearnerRole || !w.serves(h) {
			continue
		}
		for _, p := range h.processes {
			if p.machine.Applied() != w.judge.ChosenBelow() || !w.readsAllValues(p) {
				return false
			}
			learners++
		}
		if len(h.processes) == 0 && (!h.lost || h.waits && w.scenario.Packs != nil) {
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
	if w.past != nil {
		if err := reference.Restore(w.past.state); err != nil {
			w.object("state", "", 0, "the state before the log cannot be taken: %v", err)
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
	want := w.stateOf(reference)
	for _, h := range w.hosts {
		for _, p := range h.processes {
			if p.machine != nil && w.serves(h) && w.stateOf(p.machine.Machine) != want {
				w.object("state", h.id, p.machine.Applied()-1, "its state is not what the log makes of an empty one")
			}
		}
	}
}

func (w *World) stateOf(m node.Machine) (digest [sha256.Size]byte) {
	hash := sha256.New()
	if _, err := m.Freeze().WriteTo(hash); err != nil {
		w.object("state", "", m.Applied()-1, "a state cannot be written: %v", err)
	}
	return [sha256.Size]byte(hash.Sum(nil))
}

// checkTime demands that the log's time went no faster than the fastest clock
// of any leader: an outage must not make it jump.
func (w *World) checkTime() {
	most := w.now/1000*int64(100+w.scenario.Drift)/100 + (w.jumps+int64(w.judge.Counts().Elections)+2)*tickMillis
	if w.past != nil {
		most += int64(w.past.state.Time())
	}
	for _, h := range w.hosts {
		for _, p := range h.processes {
			if p.machine != nil && int64(p.machine.Time()) > most {
				w.object("log-time", h.id, 0, "the log's time is %d ms, and no clock can have counted more than %d", p.machine.Time(), most)
			}
		}
	}
}
