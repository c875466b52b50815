package sim

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"paxos/acceptor"
	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/internal/node"
	"paxos/internal/rsm"
	"paxos/internal/session"
	"paxos/learner"
	"paxos/paxos"
	"paxos/proposer"
)

// This file starts and ends the processes of a World (one simulated run). A host's group is the hosts that fail with
// it: the four nodes of its machine, or the host alone. The judge is package audit's checker of what nodes write, send
// and apply. World.object records a violation, which ends the run.

// host is a simulated computer that runs one node. Acceptors and learners have a disk. A fault may start a second
// process of the node. Times and durations, here and in process, are in simulated microseconds.
type host struct {
	id             paxos.NodeID
	number         int
	role           paxos.RoleName
	machine        *machine // nil for a single node
	disk           *memfs.Disk
	processes      []*process
	seeds          paxos.Seeds
	identity       paxos.Identity // as last written
	dormant        bool           // does not run yet, or never runs again
	wasListed      bool           // a learner that a configuration has listed since its disk was new
	doomed         bool           // a fault may destroy its disk; used only if the members never change
	diskLost       bool           // a fault has destroyed or damaged its disk
	lackedCopy     bool           // a learner that found no copy of a damaged value, after World.learnerFlipped
	core           bool           // belongs to the core: the hosts that are repaired first (see World.heal)
	wasMember      bool           // its disk has had the standing Member
	downFaults     int            // number of active faults that keep it from running
	blockingFaults int            // number of active UnawareLearner faults, which block a learner's messages
	startPlanned   bool           // a start event is scheduled
}

// process is one run of a node, from its start to its end.
type process struct {
	world  *World
	host   *host
	number uint64
	index  int32
	loop   *node.Loop
	role   paxos.Role
	inbox  []node.Item

	disk        *node.Disk
	full        bool // whether the disk was last reported as full
	learnerDisk *node.LearnerDisk
	// hasCluster is set once a learner's disk has recorded its cluster.
	hasCluster bool
	machine    *observedMachine
	proposer   *proposer.Proposer
	acceptor   *acceptor.Acceptor
	learner    *learner.Learner
	tasks      []paxos.Message // queued for the snapshot keeper, which saves and fetches snapshots

	busyUntil        int64 // the end of its disk sync, or of its pause
	wakePlanned      bool  // a wake-up is scheduled for busyUntil
	paused           bool
	wrote            bool // wrote and sent describe the current turn
	sent             bool
	evidence         leaderEvidence // proposers only
	finishRequests   []finishRequest
	tickCount        int                   // ticks so far
	memberAnsweredAt map[paxos.StoreOf]int // learners only: the tick of each disk's last answer as a member
	// latency is how long the sync of the current turn takes.
	latency      int64
	driftPercent int64  // how much too fast its clock runs
	jumps        []jump // the times that its clock was set ahead
	startedAt    int64
	ended        bool
	endedAt      int64
	killPoint    killPoint
	stall        int64 // extra time for its next sync

	// spareInbox is the inbox of the last turn, for reuse. keeperPlanned is set while an event is scheduled for tasks.
	spareInbox    []node.Item
	keeperPlanned bool
	tickPending   bool  // a tick came while it was busy
	nextClockAt   int64 // when a learner next gets a paxos.Clock message
	stopping      bool  // a leader that is handing over

	// These fields are used only on a machine.
	lives       *paxos.Lives      // what the machine's nodes know of the acceptors' disks, to detect clones
	streams     map[*process]bool // the acceptors from which it has received messages
	idleTicks   int               // ticks since its last event
	missedTicks int               // ticks that it has postponed
}

// killPoint, if armed, kills a process inside a turn: after its disk has synced, and when only some of its messages
// have been sent.
type killPoint struct {
	armed        bool
	messagesSent int
}

// dir is where a node's data is on its disk.
const dir = "/data"

// newDisk returns an empty disk with a durable directory.
func newDisk() *memfs.Disk {
	d := memfs.New()
	if err := d.Mkdir(dir); err != nil {
		panic(err) // the directory is new
	}
	if err := d.SyncDir("/"); err != nil {
		panic(err)
	}
	return d
}

// start starts a process on the host, unless one runs already or the host is kept down.
func (w *World) start(h *host) {
	h.startPlanned = false
	if h.downFaults > 0 || h.dormant || len(h.processes) > 0 {
		return
	}
	w.startProcess(h)
}

// startProcess starts a new process on the host. If the disk prevents that, the process ends at once.
func (w *World) startProcess(h *host) {
	w.processCount++
	p := &process{world: w, host: h, number: w.processCount, index: int32(len(w.processes)), startedAt: w.now}
	if drift := w.scenario.Drift; drift > 0 {
		p.driftPercent = int64(w.rng.IntN(2*drift+1) - drift)
	}
	w.judge.Began(h.id, p.number)
	var err error
	switch h.role {
	case paxos.AcceptorRole:
		err = w.startAcceptor(p)
	case paxos.LearnerRole:
		err = w.startLearner(p)
	case paxos.ProposerRole:
		p.proposer = proposer.New(w.proposerConfig(h))
		p.role = p.proposer
	case paxos.ClientRole:
		p.role = session.New(w.sessionConfig(h))
	}
	if err != nil {
		w.handleStartError(h, err)
		return
	}
	options := node.Options{Role: p.role, Store: p, Network: p.network(w), Keeper: p, Meter: p,
		Now: w.clock, Capacity: 1}
	if h.machine != nil {
		p.lives, p.streams, options.Admit = h.machine.lives, map[*process]bool{}, p.recordLife
	}
	p.loop = node.New(options)
	w.processes = append(w.processes, p)
	h.processes = append(h.processes, p)
	w.counts.ProcessStarts++
	w.tracef(h.id, "starts, as process %d", p.number)
	w.events.schedule(w.now+1+w.rng.Int64N(tick), processTicks, p.index)
	w.sendDirectory(p)
}

// handleStartError handles a failed start. That is a violation, unless a fault has affected the disk.
func (w *World) handleStartError(h *host, err error) {
	w.traceEvent(h.id, "cannot start: "+err.Error(), "", nil)
	switch {
	case h.diskLost:
	case w.isInjectedError(h, err):
		w.crash(h)
		w.startLater(h, second)
	default:
		w.object("start", h.id, 0, "it cannot start from its own disk: %v", err)
	}
}

// startLater schedules the start of a host's group. The nodes of a machine start in any order.
func (w *World) startLater(target *host, after int64) {
	for _, h := range target.group() {
		if h.startPlanned {
			continue
		}
		at := w.now + after
		if h.machine != nil {
			at += w.rng.Int64N(tick / 2)
		}
		h.startPlanned = true
		w.events.schedule(at, hostStarts, int32(h.number))
	}
}

func (w *World) startAcceptor(p *process) error {
	h := p.host
	disk, found, err := node.OpenDisk(h.disk, dir, h.id, wal.Options{SegmentBytes: w.scenario.SegmentBytes, Inline: true, Now: w.clock})
	if err != nil {
		return err
	}
	p.disk = disk
	w.judge.Found(h.id, p.number, found.Identity, found.Records, found.Mute)
	role := w.recoverAcceptor(h, disk, found)
	if p.acceptor = role; found.Mute == "" {
		h.recordIdentity(found.Identity)
	}
	if why := role.WhyNotVoting(); why != "" && !h.diskLost &&
		(found.Mute != "" || found.Identity.Standing == paxos.Member) {
		w.object("mute", h.id, 0, "nothing was done to its disk, and it does not vote: %s", why)
	}
	if s := found.Identity.Standing; s != paxos.Member && s != paxos.Left && h.wasMember && !h.diskLost {
		w.object("mute", h.id, 0, "nothing was done to its disk, which was a member's, and now it is %v", found.Identity.Standing)
	}
	p.role = role
	return nil
}

func (w *World) startLearner(p *process) error {
	h := p.host
	disk, found, err := node.OpenLearnerDisk(h.disk, dir, node.LearnerOptions{Node: h.id, Seeds: h.seeds,
		FreshStore: paxos.StoreID(w.randomID()), Decode: w.rules.ReadState,
		NewShelf: func(snapshot.Options) snapshot.Shelf { return w.newShelf(h) },
		Sizes:    snapshot.Sizes{Chunk: w.scenario.ChunkBytes, Sync: 4 * w.scenario.ChunkBytes}})
	if err != nil {
		return err
	}
	for _, what := range found.Damaged {
		if !h.diskLost {
			w.object("snapshot", h.id, 0, "nothing was done to its disk, and a snapshot is damaged: %s", what)
		}
	}
	p.learnerDisk, p.hasCluster = disk, !disk.Cluster().IsZero()
	p.machine = &observedMachine{Machine: w.newMachine(), w: w, p: p}
	if found.State != nil {
		if err := p.machine.Restore(found.State); err != nil {
			return err
		}
	}
	p.learner = learner.New(w.withMembers(p, w.learnerConfig(p, found)), p.machine)
	p.role = p.learner
	return nil
}

func (w *World) learnerConfig(p *process, found snapshot.Found) learner.Config {
	return node.Connect(learner.Config{Node: p.host.id, Seeds: p.host.seeds,
		PullTicks: 2, FollowTicks: w.scenario.probeTicks(), FinishTicks: cmp.Or(w.scenario.FinishTicks, 5),
		BeatTicks: 3, ReportTicks: 10, ChoreTicks: 3, Links: w.linksOf(p.host),
		TickMillis: tickMillis, PageBytes: w.scenario.PageBytes, LogBytes: w.scenario.LogBytes,
		Store: p.learnerDisk.Store(), Kept: found.Kept, Question: paxos.Number(w.randomID() >> 1),
		Lost: found.Lost, SpareBytes: w.scenario.spareBytes(),
		InterimTicks: func() int { return cmp.Or(w.scenario.InterimTicks, math.MaxInt) },
	}, p.machine.Machine, w.rules, func() *rsm.Raise { return w.nextRaise(p) })
}

func (w *World) proposerConfig(h *host) proposer.Config {
	s := w.scenario
	return proposer.Config{Node: h.id, Counting: w.rules.Count, Seeds: w.config, TellTicks: tellTicks,
		Start: paxos.StartID(w.randomID()), Seed: w.randomID(), TickMillis: tickMillis,
		ElectionTicks: s.ElectionTicks, HeartbeatTicks: s.HeartbeatTicks, SurveyTicks: max(1, s.ElectionTicks/4), ResendTicks: 2,
		ProbeTicks: s.probeTicks(), Version: w.version, Links: w.linksOf(h),
		Window: s.Window, MaxBatch: s.Batch, MaxBatchBytes: 1 << 16, MaxWaiting: 64, MaxWaitingBytes: 1 << 16,
		AddsNoData: func(c paxos.Command) bool { return w.rules.AddsNoData(c.Body) }}
}

// probeTicks returns the interval of Locate messages.
func (s *Scenario) probeTicks() int { return max(1, s.ElectionTicks/2) }

func (w *World) sessionConfig(h *host) session.Config {
	return session.Config{Node: h.id, Counting: w.rules.Count, Seeds: w.config, Session: paxos.SessionID(w.randomID()),
		Seed: w.randomID(), SurveyTicks: 2, ResendTicks: 3, ProbeTicks: w.scenario.probeTicks(),
		Version:    w.version,
		RetryTicks: 2, AbandonTicks: 300, KeptOutcomes: 8, MaxPending: 64, MaxBytes: 1 << 12, Links: w.linksOf(h),
		Open: rsm.Encode(rsm.Open{}), Touch: rsm.Encode(rsm.Touch{}), TouchTicks: 200, PendingBytes: 1 << 16,
		AddsNoData: w.rules.AddsNoData}
}

// endProcess ends a process. Its unsent messages are lost.
func (w *World) endProcess(p *process) {
	if p.ended {
		return
	}
	p.ended, p.endedAt = true, w.now
	h := p.host
	for i, other := range h.processes {
		if other == p {
			h.processes = append(h.processes[:i:i], h.processes[i+1:]...)
			break
		}
	}
	w.counts.ProcessEnds++
	w.tracef(h.id, "ends, process %d", p.number)
	if len(h.processes) == 0 {
		w.reportClosedPort(h)
	}
}

// kill ends all processes of a host's group.
func (w *World) kill(target *host) {
	for _, h := range target.group() {
		w.killNode(h)
	}
	if target.machine != nil {
		target.machine.lives = &paxos.Lives{}
	}
}

// killNode ends all processes of a host. The disk keeps its unsynced data.
func (w *World) killNode(h *host) {
	for len(h.processes) > 0 {
		w.endProcess(h.processes[0])
	}
	if h.disk != nil {
		h.disk.Kill()
	}
	w.diskArmed[h.number], w.diskFailed[h.number], w.powerCut[h.number] = false, false, false
}

// crash cuts the power of a host's group. A random part of the unsynced data survives.
func (w *World) crash(target *host) {
	w.kill(target)
	for _, h := range target.group() {
		if h.disk != nil {
			h.disk.Crash(w.rng.IntN)
		}
	}
}

// clock returns the world's true time, for code that only measures.
func (w *World) clock() time.Time { return time.UnixMicro(w.now) }

// jump records that a clock was set ahead: when, and by how much.
type jump struct{ at, by int64 }

// clockAt returns what a process's monotonic clock shows at a given world time, in nanoseconds.
func (p *process) clockAt(at int64) int64 {
	elapsed := (at - p.startedAt) * (100 + p.driftPercent) / 100
	for _, j := range p.jumps {
		if j.at <= at {
			elapsed += j.by
		}
	}
	return 1 + elapsed*int64(time.Microsecond)
}

// Keep implements node.Store. It writes records to the journal, and reports them to the judge.
func (p *process) Keep(records []paxos.Record) error {
	if p.disk == nil {
		return fmt.Errorf("%s has no disk, and is given %d records", p.host.id, len(records))
	}
	p.wrote = true
	if err := p.disk.Keep(records); err != nil {
		return err
	}
	p.world.judge.Wrote(p.host.id, p.number, records)
	for _, r := range records {
		if id, ok := r.(paxos.IdentityRecord); ok {
			p.host.recordIdentity(id.Identity)
			p.world.scheduleWipe()
		}
	}
	return nil
}

// Take implements node.Keeper. It queues a task for the snapshot keeper.
func (p *process) Take(task paxos.Message) { p.tasks = append(p.tasks, task) }

// recordIdentity records the identity on a host's disk. A disk with the standing Waiting and a different store id is a
// new disk, so the old disk's faults no longer count.
func (h *host) recordIdentity(id paxos.Identity) {
	if id.Standing == paxos.Waiting && id.Store != h.identity.Store {
		h.diskLost, h.wasMember = false, false
	}
	h.identity, h.wasMember = id, h.wasMember || id.Standing == paxos.Member
}
