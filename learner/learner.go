// Package learner holds the rules of learning: which value is chosen, in which
// order values are applied, and how a learner gets what it missed.
//
// It is not the state machine: it hands chosen entries, once and in slot
// order, to a Machine (kv is one). Its neighbours: acceptor (remembering) tells
// it votes, proposer (leading) finishes slots that stay open, and client
// services are told what became of their commands.
//
// The package is pure: same input, same output.
package learner

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"paxos/paxos"
)

// Machine is what chosen entries are applied to.
type Machine interface {
	// Apply must be deterministic; it gives one outcome for each command of the
	// entry, in order. An error means that the entry holds a command that this
	// version does not know: the node must stop, since skipping it would make
	// its state another one.
	Apply(paxos.Entry) ([]paxos.Outcome, error)
	// Applied is the first slot that is not applied yet, Time the log's time.
	Applied() paxos.Slot
	Time() paxos.LogTime
	// SnapshotDue reports, after Apply, whether a snapshot is to be taken of
	// just this state. It is the same at all learners.
	SnapshotDue() bool
	// Freeze gives the state as it is now; Restore takes another one's.
	Freeze() paxos.State
	Restore(paxos.State) error
}

// Config is what a learner is told at its start. Times are in ticks.
type Config struct {
	Node        paxos.NodeID
	Seeds       paxos.Seeds
	PullTicks   int // without progress, after which it asks others
	FinishTicks int // without progress, after which it asks for a slot to be finished
	BeatTicks   int // between two reports of the watermark to client services
	PageBytes   int // of values in one Chosen message

	// Store is this learner's disk, and Kept what is on it; without a Store it
	// keeps no snapshots.
	Store paxos.StoreID
	Kept  paxos.SnapshotSaved
	// ReportTicks is between two reports of its snapshots and of the configuration, ChoreTicks between
	// two looks for chores; TickMillis is how much log time passes in a tick.
	ReportTicks int
	ChoreTicks  int
	TickMillis  uint64
	// Chores gives commands that the state needs (leases that are over, say)
	// at a log time; nil: none.
	Chores func(now paxos.LogTime) [][]byte
	// Nothing is a command that changes nothing, needs no session, and is taken
	// when disks are full; nil: none.
	Nothing []byte
	// Sweeping reports whether the state gets smaller with each slot, whatever is
	// in it; nil: it never does.
	Sweeping func() bool
	Counting paxos.Counting
	// Members gives those of the machine's state, and Encode the body of a paxos.Configure or a paxos.Hold. Both are
	// nil if the members never change.
	Members func() paxos.Members
	Encode  func(command any) []byte
	// WantsMembers reports whether the first configuration is to be brought into the log.
	WantsMembers func() bool
	// HealTicks is how long a disk must be silent, and another one of its acceptor wait, before that one takes its
	// place; 0: never.
	HealTicks int
	// Cluster is that of the disk, zero if it has none yet. Left says that the learner has left it.
	Cluster paxos.ClusterID
	Left    bool
	// LogBytes bounds the entries kept for others, in bytes of memory, about; 0
	// is no bound.
	LogBytes int
	// Question is the number after which the questions to acceptors are counted:
	// 63 random bits, drawn for this start, so that an answer to a former
	// process, or to another one of this id, is not taken for one of its own.
	Question paxos.Number
}

// Bounds: how far above its watermark a learner counts votes (it pulls the
// rest later), and how old a slot may be for its clients to be told.
const (
	maxAhead  = 1 << 16
	maxNotify = 256
)

// Learner counts votes and applies what is chosen.
type Learner struct {
	cfg     Config
	stamp   paxos.Stamp // of the seeds
	machine Machine
	adopt   paxos.Adoption
	lives   paxos.Lives
	tick    int

	next    paxos.Slot // applied watermark: every slot below it is applied
	horizon paxos.Slot // the highest slot it heard of
	log     log
	open    map[paxos.Slot]*tally
	late    map[paxos.Slot]*tally // disagreeing votes for applied slots

	tardy    map[paxos.NodeID]int        // so many votes of an acceptor must come before its telling is waited for
	lacked   paxos.Slot                  // the last slot whose value was asked for, since nobody had told it
	pulls    map[paxos.NodeID]paxos.Slot // the page asked of each node
	stalled  int                         // ticks without progress
	askings  int
	answered bool // an asking was answered, since there was progress
	// truncated is the highest floor that an acceptor told: below it there are
	// only snapshots.
	truncated paxos.Slot
	peer      int
	peers     paxos.Directory
	outcomes  map[paxos.NodeID][]paxos.Outcome

	snapshots snapshots
	reads     reads
	chores    chores
	members   members
	out       paxos.Effects
}

// New makes a learner that goes on where the machine is.
func New(cfg Config, machine Machine) *Learner {
	next := machine.Applied()
	return &Learner{
		cfg: cfg, stamp: cfg.Seeds.Stamp(), machine: machine, next: next, horizon: next - 1,
		open: map[paxos.Slot]*tally{}, late: map[paxos.Slot]*tally{},
		log: log{floor: next}, tardy: map[paxos.NodeID]int{}, pulls: map[paxos.NodeID]paxos.Slot{}, outcomes: map[paxos.NodeID][]paxos.Outcome{},
		snapshots: newSnapshots(cfg), reads: reads{number: cfg.Question},
		members: members{left: cfg.Left, disks: map[paxos.StoreOf]*surveyed{}},
	}
}

// Header implements paxos.Role.
func (l *Learner) Header() paxos.Header {
	return paxos.Header{Node: l.cfg.Node, Cluster: l.adopt.Cluster, Config: l.stamp, At: l.adopt.At()}
}

// Step implements paxos.Role.
func (l *Learner) Step(e paxos.Envelope) paxos.Effects {
	if l.members.left && e.Message.Kind() != paxos.KindLocal {
		return l.effects()
	}
	switch m := e.Message.(type) {
	case paxos.Surveyed:
		l.surveyed(&e, m)
	case paxos.Configured:
		l.configured(e.Cluster, m.Configuration)
	case paxos.Leave:
		l.leave()
	case paxos.Learn:
		l.learn(e.From, m)
	case paxos.Voted:
		l.voted(e.From, m)
	case paxos.Chosen:
		l.chosenElsewhere(e.From, m)
	case paxos.CatchUp:
		l.catchUp(e.From, m)
	case paxos.Directory:
		l.peers, l.members.untold = m, true
	case paxos.AskRead:
		l.askRead(e.From, m)
	case paxos.Clock:
		l.clock(m)
	case paxos.HighestIs:
		l.highestIs(e.From, m)
	default:
		l.stepSnapshots(e.From, m)
	}
	if m, due := l.adopt.Tell(&e, l.tick, l.cfg.ReportTicks); due {
		l.send(e.From, m)
	}
	return l.effects()
}

// Flush implements paxos.Role: each client service is told at once all that was
// applied in this turn, and one question to the acceptors serves all reads.
func (l *Learner) Flush() paxos.Effects {
	if l.members.untold {
		l.tellConfiguration()
	}
	for _, client := range slices.Sorted(maps.Keys(l.outcomes)) {
		l.notify(client, l.outcomes[client])
		delete(l.outcomes, client)
	}
	l.question()
	return l.effects()
}

// Tick implements paxos.Role.
func (l *Learner) Tick() paxos.Effects {
	l.tick++
	l.tickMembers()
	if !l.listed() {
		l.tickReads()
		return l.effects()
	}
	l.stalled++
	l.lack(false)
	if l.pullNow() {
		l.pull()
	}
	if l.stalled%l.cfg.FinishTicks == 0 && l.horizon >= l.next {
		l.finish()
	}
	if l.tick%l.cfg.BeatTicks == 0 {
		for _, id := range l.peers.Clients {
			l.send(id, paxos.Notify{Applied: l.next})
		}
	}
	l.tickReads()
	l.tickSnapshots()
	l.tickChores()
	return l.effects()
}

// finish asks the proposers to see to it that what was heard of is chosen.
func (l *Learner) finish() {
	for _, id := range l.peers.Proposers {
		l.send(id, paxos.Finish{First: l.next, Next: l.horizon + 1})
	}
	l.event(paxos.Event{Kind: paxos.EventFinish, Slot: l.next, Count: int(l.horizon + 1 - l.next)})
}

func (l *Learner) effects() paxos.Effects {
	out := l.out
	l.out = paxos.Effects{}
	return out
}

func (l *Learner) send(to paxos.NodeID, m paxos.Message) {
	l.out.Send = append(l.out.Send, l.Header().Envelope(to, m))
}

func (l *Learner) sendAcceptors(m paxos.Message) {
	for _, id := range l.adopt.Configuration.ListedAcceptors() {
		l.send(id, m)
	}
}

func (l *Learner) event(e paxos.Event) { l.out.Events = append(l.out.Events, e) }

func (l *Learner) broken(format string, args ...any) {
	if l.out.Broken == nil {
		l.out.Broken = fmt.Errorf("broken invariant at %s: %s", l.cfg.Node, fmt.Sprintf(format, args...))
	}
}

// notify tells a client service its outcomes, in one message or, if their
// results are large, in a few.
func (l *Learner) notify(client paxos.NodeID, outcomes []paxos.Outcome) {
	for len(outcomes) > 0 {
		n, size := 0, 0
		for n < len(outcomes) && (n == 0 || size+len(outcomes[n].Result) <= l.cfg.PageBytes) {
			size += len(outcomes[n].Result)
			n++
		}
		l.send(client, paxos.Notify{Applied: l.next, Outcomes: outcomes[:n:n]})
		l.event(paxos.Event{Kind: paxos.EventNotify, Peer: client, Slot: outcomes[0].Slot, Count: n})
		outcomes = outcomes[n:]
	}
}

// advance applies what is chosen, strictly in slot order, each slot once.
func (l *Learner) advance() {
	for l.out.Broken == nil {
		t := l.open[l.next]
		if t == nil || t.chosen == nil {
			return
		}
		value, have := t.values[t.chosen.digest]
		if !have {
			l.lack(true)
			return
		}
		entry := paxos.Entry{Slot: l.next, Ballot: t.chosen.ballot, Value: value}
		l.apply(entry, t.chosen.digest)
		l.ready()
	}
}

func (l *Learner) apply(entry paxos.Entry, digest paxos.Digest) {
	outcomes, err := l.machine.Apply(entry)
	if err != nil {
		l.out.Broken = fmt.Errorf("slot %d cannot be applied: %w", entry.Slot, err)
		return
	}
	l.log.push(entry, digest)
	l.keepLate(l.open[l.next], digest)
	delete(l.open, l.next)
	l.next++
	l.stalled, l.askings, l.answered = 0, 0, false
	l.takeOwnConfiguration()
	l.shrink()
	if l.machine.SnapshotDue() || l.snapshots.wanted {
		l.saveSnapshot()
	}
	l.trimLog()
	l.event(paxos.Event{Kind: paxos.EventApplied, Slot: entry.Slot, Ballot: entry.Ballot, Count: l.cfg.Counting.Of(entry.Value.Commands...)})
	if entry.Slot+maxNotify < l.horizon {
		return // whoever still waits for something this old asks again
	}
	l.gather(entry.Value.Commands, outcomes)
}

// gather keeps the outcomes for their client services until the turn ends. What
// one client service asks for comes in runs.
func (l *Learner) gather(commands []paxos.Command, outcomes []paxos.Outcome) {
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

func others(ids []paxos.NodeID, self paxos.NodeID) []paxos.NodeID {
	list := slices.DeleteFunc(slices.Clone(ids), func(id paxos.NodeID) bool { return id == self })
	slices.SortFunc(list, cmp.Compare[paxos.NodeID])
	return list
}
