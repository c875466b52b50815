// Package learner implements the learner of Multi-Paxos (Paxos Made Simple, section 2.3). It counts the acceptors'
// votes to find out which value is chosen in each slot, applies those values in slot order, and sends the outcomes to
// the client services. It fetches slots that it missed, and asks the proposers to finish slots that stay open.
//
// The package is deterministic and does no I/O. It is not the replicated state machine: that is a Machine, such as kv.
//
// A voter is an acceptor's disk (a node id with a random store id). A disk or learner is listed if it is in the
// current configuration or, during a change of members, in the previous one.
package learner

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"paxos/paxos"
)

// Machine is the replicated state machine.
type Machine interface {
	// Apply must be deterministic. It returns one outcome per command, in order. An error means that this release
	// does not know a command. The node must then stop, because skipping the command would make its state diverge.
	// The exception is paxos.ErrMissingValue: see missing.go.
	Apply(paxos.Entry) ([]paxos.Outcome, error)
	// Applied returns the first slot that is not applied yet, and Time the current log time.
	Applied() paxos.Slot
	Time() paxos.LogTime
	// SnapshotDue reports whether to take a snapshot after the last Apply. All learners get the same answer.
	SnapshotDue() bool
	// Freeze returns an immutable view of the state. Restore replaces the state with such a view.
	Freeze() paxos.State
	Restore(paxos.State) error
}

// Config holds a learner's settings.
type Config struct {
	Node        paxos.NodeID
	Seeds       paxos.Seeds
	PullTicks   int // time without progress before asking other nodes for missing slots
	FollowTicks int // how long to keep asking a followed learner for a slot; 0 means that none is followed
	FinishTicks int // time without progress before asking the proposers to finish open slots
	BeatTicks   int // interval for telling client services how far the log is applied
	PageBytes   int // size limit for the values in a Chosen message, and for the results in a Notify message

	Links paxos.Links
	// Version returns the cluster version, as far as this node knows it. Nil means the first version.
	Version func() paxos.Number

	// Store identifies the learner's disk; 0 disables snapshots. Kept describes the snapshots on that disk.
	Store paxos.StoreID
	Kept  paxos.SnapshotSaved
	// Lost is the slot of a state on that disk that is too damaged to load, or 0.
	Lost paxos.Slot
	// OnDisk, if set, reports whether the state lives in files, so that a snapshot writes only what has changed. That
	// needs paxos.PacksVersion. The learner then sends SpareBytes as paxos.Kept.Spare.
	OnDisk     func() bool
	SpareBytes paxos.Number
	// MostUnsaved is how many bytes of log such a state may apply while its snapshot does not fit; 0 is no bound.
	MostUnsaved int

	ReportTicks int    // interval for reporting snapshots and the configuration
	ChoreTicks  int    // interval for calling Chores
	TickMillis  uint64 // log time per tick
	// Chores, if set, returns the housekeeping commands that are due at log time now, such as lease expiries.
	Chores func(now paxos.LogTime) [][]byte
	// The field Nothing, if set, is a no-op command. It needs no session, and is admitted even when disks are full.
	Nothing []byte
	// Sweeping, if set, reports whether a compaction is still freeing old history. While it is, every applied slot
	// makes the state smaller.
	Sweeping func() bool
	// Full, if set, reports whether the state is over its limit. The acceptors then report a full disk to the leader.
	Full     func() bool
	Counting paxos.Counting
	// Members returns the members in the machine's state. Encode encodes a paxos.Configure or paxos.Hold.
	// Both are nil if the members never change.
	Members func() paxos.Members
	Encode  func(command any) []byte
	// WantsMembers reports whether the first configuration should be written to the log.
	WantsMembers func() bool
	// HealTicks is how long a disk must be silent before a waiting disk replaces it; 0 means never.
	HealTicks int
	// MayHeal, if not nil, reports whether the state allows that now.
	MayHeal func() bool
	// Checkpoint, if set, returns a slot and a digest of the state after it, or zero. Learners then compare these, and
	// not the digests of their snapshots. It is for a machine whose equal states may write different bytes.
	Checkpoint func() paxos.StateIs
	// FreezePartial, if set, replaces Machine.Freeze for this learner's own snapshots. It omits what the machine keeps
	// on a disk of its own. It needs Checkpoint, and Replaying, which reports whether that disk is ahead of the applied
	// slots. See views.go.
	FreezePartial func() paxos.State
	Replaying     func() bool
	// Eras, if set, returns the eras of the machine's state (see paxos.History).
	Eras func() []paxos.Era
	// Cluster is the cluster recorded on the disk, if any. Left is true if the learner has left it.
	Cluster paxos.ClusterID
	Left    bool
	// LogBytes roughly limits the memory of the entries kept for other learners; 0 means no limit.
	LogBytes int
	// Question is 63 random bits. It is the starting number for read queries, so that the learner ignores replies
	// meant for another process with the same node id.
	Question paxos.Number
}

const (
	maxAhead  = 1 << 16 // votes more than this many slots above the applied watermark are dropped, and fetched later
	maxNotify = 256     // outcomes are sent only for slots this close to the highest slot heard of
)

// Learner counts votes and applies chosen values.
type Learner struct {
	cfg     Config
	stamp   paxos.Stamp // of cfg.Seeds
	machine Machine
	known   paxos.Adoption  // the cluster and its newest known configuration
	lives   paxos.Lives     // detects disks that were rolled back or copied
	peers   paxos.Directory // discovered nodes
	tick    int

	next    paxos.Slot // the applied watermark: all slots below it are applied
	horizon paxos.Slot // the highest slot heard of
	stalled int        // ticks since the last slot was applied
	behind  int        // how many of those ticks it has known of the next slot
	log     log

	open     map[paxos.Slot]*tally            // votes for slots that are not applied yet
	late     map[paxos.Slot]*tally            // votes for losing values in slots that are already applied
	outcomes map[paxos.NodeID][]paxos.Outcome // outcomes to send at the next Flush, by client service

	pulls     map[paxos.NodeID]pageRequest // the page (batch of slots) requested from each node
	page      pageRequest                  // the latest request for values
	senders   map[paxos.NodeID]*sender
	neighbour paxos.NodeID // the acceptor on the same machine, or ""

	attempts      int        // calls of pull since the last slot was applied
	answered      bool       // a requested page has arrived since then
	failedSources int        // requests for the next value that brought none
	peer          int        // rotates through the other learners
	valueAsked    paxos.Slot // the last slot whose value requestValue asked for
	valueLate     paxos.Slot // the last slot that was chosen at a tick, but had no value
	truncated     paxos.Slot // an acceptor has truncated the slots below this one; only snapshots cover them

	missing   *valueWait // nil unless slot next needs a damaged value
	following following
	vouching  vouching
	snapshots snapshots
	reads     reads
	chores    chores
	members   members
	out       paxos.Effects
}

// New returns a learner that continues from the machine's current state.
func New(cfg Config, machine Machine) *Learner {
	next := machine.Applied()
	return &Learner{
		cfg: cfg, stamp: cfg.Seeds.Stamp(), machine: machine, next: next, horizon: next - 1, log: log{floor: next},
		open: map[paxos.Slot]*tally{}, late: map[paxos.Slot]*tally{}, outcomes: map[paxos.NodeID][]paxos.Outcome{},
		pulls: map[paxos.NodeID]pageRequest{}, senders: map[paxos.NodeID]*sender{},
		neighbour: cfg.Node.Neighbour(paxos.AcceptorRole),
		snapshots: newSnapshots(cfg), reads: reads{number: cfg.Question}, vouching: newVouching(cfg),
		members: members{left: cfg.Left, disks: map[paxos.StoreOf]*diskReport{}},
	}
}

// Header implements paxos.Role.
func (l *Learner) Header() paxos.Header {
	return paxos.Header{Node: l.cfg.Node, Cluster: l.known.Cluster, Config: l.stamp, At: l.known.At()}
}

// Step handles one message. If the sender has an older configuration, Step also sends it the current one.
func (l *Learner) Step(e paxos.Envelope) paxos.Effects {
	if l.members.left && e.Message.Kind() != paxos.KindLocal {
		return l.drain()
	}
	switch m := e.Message.(type) {
	case paxos.Learn:
		l.handleLearn(e.From, m)
	case paxos.Voted:
		l.handleVoted(e.From, m)
	case paxos.Chosen:
		l.handleChosen(e.From, m)
	case paxos.CatchUp:
		l.handleCatchUp(e.From, m)

	case paxos.AskRead:
		l.handleAskRead(e.From, m)
	case paxos.HighestIs:
		l.handleHighestIs(e.From, m)
	case paxos.Clock:
		l.reads.clock = max(l.reads.clock, m.At)

	case paxos.Surveyed:
		l.handleSurveyed(&e, m)
	case paxos.Configured:
		l.handleConfigured(e.Cluster, m.Configuration)
	case paxos.Directory:
		l.peers, l.members.mustAnnounce = m, true
	case paxos.Remembered:
		if l.lives.Remember(m) {
			l.withdraw(m.Disk)
		}
	case paxos.Leave:
		l.leave()
	default:
		l.stepSnapshots(e.From, m)
	}
	if m, due := l.known.Tell(&e, l.tick, l.cfg.ReportTicks); due {
		l.send(e.From, m)
	}
	return l.drain()
}

// advance applies chosen slots in order, each exactly once. It stops at the first slot that is not known to be chosen,
// or whose value has not arrived, and while the keeper is too far behind. Votes are counted in count.go.
func (l *Learner) advance() {
	for l.out.Broken == nil && l.vouching.checked {
		t := l.open[l.next]
		if t == nil || t.chosen == nil {
			return
		}
		value, have := t.values[t.chosen.digest]
		if !have {
			l.requestValue(true)
			return
		}
		if l.awaitsKeeper() || l.missing != nil && l.tick < l.missing.retryAt {
			return
		}
		entry := paxos.Entry{Slot: l.next, Ballot: t.chosen.ballot, Value: value}
		l.apply(entry, t.chosen.digest)
		l.releaseReads()
	}
}

func (l *Learner) apply(entry paxos.Entry, digest paxos.Digest) {
	outcomes, err := l.machine.Apply(entry)
	if errors.Is(err, paxos.ErrMissingValue) {
		l.awaitValue()
		return
	} else if err != nil {
		l.out.Broken = fmt.Errorf("slot %d cannot be applied: %w", entry.Slot, err)
		return
	}
	l.log.push(entry, digest)
	l.keepLate(l.open[l.next], digest)
	delete(l.open, l.next)
	l.next++
	l.noteProgress()
	l.adoptApplied()
	l.shrink()
	l.countUnsaved(&entry)
	if l.machine.SnapshotDue() || l.snapshots.forceNext {
		l.noteDue(entry.Slot)
		l.saveInTurn()
	}
	l.trimLog()
	l.emit(paxos.Event{Kind: paxos.EventApplied, Slot: entry.Slot, Ballot: entry.Ballot,
		Count: l.cfg.Counting.Of(entry.Value.Commands...)})
	if entry.Slot+maxNotify < l.horizon {
		return // a client that still waits for so old a slot will retry
	}
	l.queueOutcomes(entry.Value.Commands, outcomes)
}

func (l *Learner) noteProgress() {
	l.stalled, l.behind, l.attempts, l.failedSources, l.answered = 0, 0, 0, 0, false
	l.missing = nil
}

// queueOutcomes groups outcomes by client service for Flush. One service's commands are usually adjacent.
func (l *Learner) queueOutcomes(commands []paxos.Command, outcomes []paxos.Outcome) {
	for from := 0; from < len(commands); {
		client, to := commands[from].Client, from+1
		for to < len(commands) && commands[to].Client == client {
			to++
		}
		if client != "" {
			l.outcomes[client] = append(l.outcomes[client], outcomes[from:to]...)
		}
		from = to
	}
}

// Flush ends a turn of the node's loop. It sends the outcomes, and starts one query for all queued reads.
func (l *Learner) Flush() paxos.Effects {
	if l.members.mustAnnounce {
		l.announce()
	}
	l.follow()
	if len(l.outcomes) > 0 && l.isVouched() {
		for _, client := range slices.Sorted(maps.Keys(l.outcomes)) {
			l.notify(client, l.outcomes[client])
			delete(l.outcomes, client)
		}
	}
	l.startQuery()
	l.freezeWanted()
	return l.drain()
}

// notify sends outcomes to a client service, in messages of up to PageBytes.
func (l *Learner) notify(client paxos.NodeID, outcomes []paxos.Outcome) {
	for len(outcomes) > 0 {
		n, size := 0, 0
		for n < len(outcomes) && (n == 0 || size+len(outcomes[n].Result) <= l.cfg.PageBytes) {
			size += len(outcomes[n].Result)
			n++
		}
		l.send(client, paxos.Notify{Applied: l.next, Outcomes: outcomes[:n:n]})
		l.emit(paxos.Event{Kind: paxos.EventNotify, Peer: client, Slot: outcomes[0].Slot, Count: n})
		outcomes = outcomes[n:]
	}
}

// Tick implements paxos.Role.
func (l *Learner) Tick() paxos.Effects {
	l.tick++
	l.tickMembers()
	if !l.listed() || !l.vouching.checked {
		l.tickReads()
		return l.drain()
	}
	if l.stalled++; l.horizon >= l.next {
		l.behind++
	}
	l.tickValue()
	l.tickMissing()
	if l.shouldPull() {
		l.pull()
	}
	if l.stalled%l.cfg.FinishTicks == 0 && l.horizon >= l.next {
		l.requestFinish()
	}
	if l.tickVouching() && l.tick%l.cfg.BeatTicks == 0 {
		l.sendAll(l.peers.Clients, paxos.Notify{Applied: l.next})
	}
	l.tickReads()
	l.tickSnapshots()
	l.tickChores()
	return l.drain()
}

// requestFinish asks the proposers to get a value chosen in every slot from l.next to l.horizon. That sends
// chosen values to all acceptors again. So while pulls may still bring them, it asks only for the unused slots.
func (l *Learner) requestFinish() {
	if l.isFetching() {
		return
	}
	m := paxos.Finish{First: l.next, Next: l.horizon + 1}
	if l.asksForDigests() && (l.behind < l.cfg.FinishTicks || l.awaitsPage()) {
		m.First = m.Next
	}
	l.sendAll(l.peers.Proposers, m)
	l.emit(paxos.Event{Kind: paxos.EventFinish, Slot: l.next, Count: int(l.horizon + 1 - l.next)})
}

func (l *Learner) drain() paxos.Effects {
	out := l.out
	l.out = paxos.Effects{}
	return out
}

func (l *Learner) send(to paxos.NodeID, m paxos.Message) {
	l.out.Send = append(l.out.Send, l.Header().Envelope(to, m))
}

func (l *Learner) sendAll(to []paxos.NodeID, m paxos.Message) {
	for _, id := range to {
		l.send(id, m)
	}
}

func (l *Learner) emit(e paxos.Event) { l.out.Events = append(l.out.Events, e) }
