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

// host has a disk, and runs one node. A fault may start a second process of that node.
type host struct {
	id        paxos.NodeID
	number    int
	role      paxos.RoleName
	machine   *machine // nil for a single node
	disk      *memfs.Disk
	processes []*process
	seeds     paxos.Seeds
	identity  paxos.Identity // as last written
	dormant   bool           // it does not run yet, or never again
	served    bool           // a learner that has been listed since its disk was new
	doomed    bool           // its disk may be lost for good
	lost      bool           // its disk was lost
	core      bool           // it heals first
	member    bool           // its disk has had the standing Member
	off       int            // active faults that keep it from running
	unaware   int            // faults of the kind Unaware
	waits     bool           // a restart is planned
}

// process is one life of a node.
type process struct {
	world  *World
	host   *host
	number uint64
	index  int32
	loop   *node.Loop
	role   paxos.Role
	inbox  []node.Item

	disk     *node.Disk
	full     bool // as last reported to it
	learning *node.LearnerDisk
	bound    bool
	machine  *observed
	proposer *proposer.Proposer
	acceptor *acceptor.Acceptor
	learner  *learner.Learner
	tasks    []paxos.Message // for the keeper of snapshots

	busy    int64 // until its disk has synced, or it is resumed
	wakes   bool  // a wake-up is planned for the end of busy
	paused  bool
	wrote   bool // in this turn
	spoke   bool
	lead    lead // of a proposer
	wishes  []wished
	ticked  int                   // the number of its ticks
	members map[paxos.StoreOf]int // of a learner: the tick at which each disk last answered as a member
	latency int64
	rate    int64  // by how many percent its clock is fast
	jumps   []jump // by which its clock was set ahead
	born    int64
	ended   bool
	endedAt int64
	trip    trip
	stall   int64 // extra time for its next sync

	spare    []node.Item
	keeping  bool
	owes     bool  // a tick that came while it was busy
	told     int64 // when it is next told the time
	stopping bool  // a leader that hands over

	// On a machine:
	lives   *paxos.Lives      // shared with its neighbours
	streams map[*process]bool // the acceptors that it has heard
	quiet   int               // ticks since its last event
	missed  int               // ticks that it has put off
}

// trip marks where a process is killed inside a turn: after its disk has synced, and when only some of its messages
// have been sent.
type trip struct {
	armed bool
	left  int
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

// start starts a process on the host. If the disk prevents that, the process ends at once.
func (w *World) start(h *host) {
	h.waits = false
	if h.off > 0 || h.dormant || len(h.processes) > 0 {
		return
	}
	w.begin(h)
}

func (w *World) begin(h *host) {
	w.born++
	p := &process{world: w, host: h, number: w.born, index: int32(len(w.processes)), born: w.now}
	if drift := w.scenario.Drift; drift > 0 {
		p.rate = int64(w.dice.IntN(2*drift+1) - drift)
	}
	w.judge.Began(h.id, p.number)
	var err error
	switch h.role {
	case paxos.AcceptorRole:
		err = w.beginAcceptor(p)
	case paxos.LearnerRole:
		err = w.beginLearner(p)
	case paxos.ProposerRole:
		p.proposer = proposer.New(w.proposerConfig(h))
		p.role = p.proposer
	case paxos.ClientRole:
		p.role = session.New(w.sessionConfig(h))
	}
	if err != nil {
		w.cannotStart(h, err)
		return
	}
	options := node.Options{Role: p.role, Store: p, Network: p.network(w), Keeper: p, Meter: p, Now: w.clock, Room: 1}
	if h.machine != nil {
		p.lives, p.streams, options.Admit = h.machine.lives, map[*process]bool{}, p.noteLife
	}
	p.loop = node.New(options)
	w.processes = append(w.processes, p)
	h.processes = append(h.processes, p)
	w.counts.Starts++
	w.tellf(h.id, "starts, as process %d", p.number)
	w.agenda.plan(w.now+1+w.dice.Int64N(tick), processTicks, p.index)
	w.gossip(p)
}

// cannotStart handles a failed start, which is an objection unless a fault has affected the disk.
func (w *World) cannotStart(h *host, err error) {
	w.tell(h.id, "cannot start: "+err.Error(), "", nil)
	switch {
	case h.lost:
	case w.excused(h, err):
		w.crash(h)
		w.startLater(h, second)
	default:
		w.object("start", h.id, 0, "it cannot start from its own disk: %v", err)
	}
}

// startLater plans the start of a host's group. The nodes of a machine start in any order.
func (w *World) startLater(of *host, after int64) {
	for _, h := range of.group() {
		if h.waits {
			continue
		}
		at := w.now + after
		if h.machine != nil {
			at += w.dice.Int64N(tick / 2)
		}
		h.waits = true
		w.agenda.plan(at, hostStarts, int32(h.number))
	}
}

func (w *World) beginAcceptor(p *process) error {
	h := p.host
	disk, found, err := node.OpenDisk(h.disk, dir, h.id, wal.Options{SegmentBytes: w.scenario.SegmentBytes, Inline: true, Now: w.clock})
	if err != nil {
		return err
	}
	p.disk = disk
	w.judge.Found(h.id, p.number, found.Identity, found.Records, found.Mute)
	role := w.recover(h, disk, found)
	if p.acceptor = role; found.Mute == "" {
		h.wrote(found.Identity)
	}
	if why := role.WhyNotVoting(); why != "" && !h.lost &&
		(found.Mute != "" || found.Identity.Standing == paxos.Member) {
		w.object("mute", h.id, 0, "nothing was done to its disk, and it does not vote: %s", why)
	}
	if s := found.Identity.Standing; s != paxos.Member && s != paxos.Left && h.member && !h.lost {
		w.object("mute", h.id, 0, "nothing was done to its disk, which was a member's, and now it is %v", found.Identity.Standing)
	}
	p.role = role
	return nil
}

func (w *World) beginLearner(p *process) error {
	h := p.host
	disk, found, err := node.OpenLearnerDisk(h.disk, dir, node.LearnerOptions{Node: h.id, Seeds: h.seeds,
		FreshStore: paxos.StoreID(w.draw()), Decode: w.rules.ReadState,
		NewShelf: func(snapshot.Options) snapshot.Shelf { return w.newShelf(h) },
		Sizes:    snapshot.Sizes{Chunk: w.scenario.ChunkBytes, Sync: 4 * w.scenario.ChunkBytes}})
	if err != nil {
		return err
	}
	for _, what := range found.Damaged {
		if !h.lost {
			w.object("snapshot", h.id, 0, "nothing was done to its disk, and a snapshot is damaged: %s", what)
		}
	}
	p.learning, p.bound = disk, !disk.Cluster().IsZero()
	p.machine = &observed{Machine: w.newMachine(), w: w, p: p}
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
		PullTicks: 2, FollowTicks: w.scenario.probeTicks(), FinishTicks: 5, BeatTicks: 3, ReportTicks: 10,
		ChoreTicks: 3, Links: w.linksOf(p.host),
		TickMillis: tickMillis, PageBytes: w.scenario.PageBytes, LogBytes: w.scenario.LogBytes,
		Store: p.learning.Store(), Kept: found.Kept, Question: paxos.Number(w.draw() >> 1),
		Lost: found.Lost, SpareBytes: w.scenario.spareBytes(),
		InterimTicks: func() int { return cmp.Or(w.scenario.InterimTicks, math.MaxInt) },
	}, p.machine.Machine, w.rules, func() *rsm.Raise { return w.raise(p) })
}

func (w *World) proposerConfig(h *host) proposer.Config {
	s := w.scenario
	return proposer.Config{Node: h.id, Counting: w.rules.Count, Seeds: w.config, TellTicks: tellTicks,
		Start: paxos.StartID(w.draw()), Seed: w.draw(), TickMillis: tickMillis,
		ElectionTicks: s.ElectionTicks, HeartbeatTicks: s.HeartbeatTicks, SurveyTicks: max(1, s.ElectionTicks/4), ResendTicks: 2,
		ProbeTicks: s.probeTicks(), Version: w.version, Links: w.linksOf(h),
		Window: s.Window, MaxBatch: s.Batch, MaxBatchBytes: 1 << 16, MaxWaiting: 64, MaxWaitingBytes: 1 << 16,
		AddsNoData: func(c paxos.Command) bool { return w.rules.AddsNoData(c.Body) }}
}

// probeTicks returns the interval of Locate messages.
func (s *Scenario) probeTicks() int { return max(1, s.ElectionTicks/2) }

func (w *World) sessionConfig(h *host) session.Config {
	return session.Config{Node: h.id, Counting: w.rules.Count, Seeds: w.config, Session: paxos.SessionID(w.draw()),
		Seed: w.draw(), SurveyTicks: 2, ResendTicks: 3, ProbeTicks: w.scenario.probeTicks(), Version: w.sessionVersion,
		RetryTicks: 2, AbandonTicks: 300, KeptOutcomes: 8, MaxPending: 64, MaxBytes: 1 << 12, Links: w.linksOf(h),
		Open: rsm.Encode(rsm.Open{}), Touch: rsm.Encode(rsm.Touch{}), TouchTicks: 200, PendingBytes: 1 << 16,
		AddsNoData: w.rules.AddsNoData}
}

// end ends a process. Its unsent messages are lost.
func (w *World) end(p *process) {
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
	w.counts.Ends++
	w.tellf(h.id, "ends, process %d", p.number)
	if len(h.processes) == 0 {
		w.closed(h)
	}
}

// kill ends all processes of a host's group.
func (w *World) kill(of *host) {
	for _, h := range of.group() {
		w.killNode(h)
	}
	if of.machine != nil {
		of.machine.lives = &paxos.Lives{}
	}
}

// killNode ends all processes of a host; its disk is as they left it.
func (w *World) killNode(h *host) {
	for len(h.processes) > 0 {
		w.end(h.processes[0])
	}
	if h.disk != nil {
		h.disk.Kill()
	}
	w.tripped[h.number], w.fired[h.number], w.cuts[h.number] = false, false, false
}

// crash cuts the power of a host's group. A random part of the unsynced data survives.
func (w *World) crash(of *host) {
	w.kill(of)
	for _, h := range of.group() {
		if h.disk != nil {
			h.disk.Crash(w.dice.IntN)
		}
	}
}

// clock returns the world's true time, for code that only measures.
func (w *World) clock() time.Time { return time.UnixMicro(w.now) }

// jump sets a clock ahead at a time.
type jump struct{ at, by int64 }

// reading returns a process's monotonic clock at a time of the world, in nanoseconds.
func (p *process) reading(at int64) int64 {
	shows := (at - p.born) * (100 + p.rate) / 100
	for _, j := range p.jumps {
		if j.at <= at {
			shows += j.by
		}
	}
	return 1 + shows*int64(time.Microsecond)
}

// Keep implements node.Store.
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
			p.host.wrote(id.Identity)
			p.world.tidySoon()
		}
	}
	return nil
}

// Take implements node.Keeper.
func (p *process) Take(task paxos.Message) { p.tasks = append(p.tasks, task) }

// wrote records the identity on a host's disk. A waiting disk is a new one, so the old disk's faults no longer count.
func (h *host) wrote(id paxos.Identity) {
	if id.Standing == paxos.Waiting && id.Store != h.identity.Store {
		h.lost, h.member = false, false
	}
	h.identity, h.member = id, h.member || id.Standing == paxos.Member
}
