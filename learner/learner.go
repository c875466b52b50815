// Package learner implements the learner of Multi-Paxos (Paxos Made Simple, section 2.3). It counts the acceptors'
// votes to find out which value is chosen in each slot, applies those values in slot order, and sends the outcomes to
// the client services. It fetches slots that it missed, and asks the proposers to finish slots that stay open.
//
// Read tally.go first, which has the rules of the paper. count.go calls them. This file lists the learner's parts, and
// each other file has one extension: a type that decides, or the handlers that ask it. The types for snapshots are in
// package internal/snapshots.
//
// The package is deterministic and does no I/O. It is not the replicated state machine: that is a Machine, such as kv.
//
// A voter is an acceptor's disk (a node id with a random store id). A disk or learner is listed if it is in the current
// configuration or, during a change of members, in the previous one. An era is a run of slots whose values come from
// one leader. A history is the list of a log's eras, which identifies that log.
package learner

import (
	"paxos/learner/internal/snapshots"
	"paxos/paxos"
)

// Learner counts votes and applies chosen values.
type Learner struct {
	cfg     Config
	stamp   paxos.Stamp     // a hash of the initial acceptors (cfg.Seeds), sent with every message
	machine Machine         // the state machine
	tick    int             // ticks since the start
	known   paxos.Adoption  // the cluster and its newest known configuration; Done once it is joined
	peers   paxos.Directory // the nodes that gossip has found

	next        paxos.Slot // the applied watermark: all slots below it are applied
	highestSeen paxos.Slot // the highest slot known to exist
	open        tallies    // votes for slots that are not applied yet
	lateVotes   tallies    // votes for losing values in slots that are already applied

	log          log            // the latest applied entries, for learners that lag
	outcomes     unsentOutcomes // results to send to the client services
	lives        paxos.Lives    // detects disks that were rolled back or copied
	vouching     vouching       // checks that the state comes from the same log as the acceptors hold
	catchUp      catchUp        // decides when and whom to ask for missed slots
	sources      sources        // decides which acceptor to ask for a missing value
	following    following      // gets each slot from another learner while too few votes arrive
	damagedValue *valueWait     // nil unless slot next needs a damaged value
	reads        reads          // the reads that wait
	chores       chores         // paces the housekeeping commands, such as lease expiries
	members      members        // whether the learner has left, or must announce the configuration
	healer       healer         // replaces lost disks of acceptors

	saver    snapshots.Saver    // decides when to save a snapshot
	digests  snapshots.Digests  // compares this learner's state with the others'
	download snapshots.Download // a snapshot that is being fetched from another learner
	offer    snapshots.Offer    // a snapshot that is written only for others to fetch
	room     snapshots.Room     // which learners are short of space
	install  *pendingInstall    // nil unless a restored cluster's first state is being saved

	out paxos.Effects // the output of the current call; drain returns and clears it
}

// New returns a learner that continues from the state machine's current state.
func New(cfg Config, machine Machine) *Learner {
	next := machine.Applied()
	l := &Learner{
		cfg: cfg, stamp: cfg.Seeds.Stamp(), machine: machine,
		next: next, highestSeen: next - 1, open: tallies{}, lateVotes: tallies{},

		log:       log{floor: next},
		outcomes:  unsentOutcomes{},
		vouching:  newVouching(cfg.Eras == nil || len(cfg.Eras()) == 0),
		catchUp:   catchUp{links: cfg.Links, interval: cfg.PullTicks, pulls: map[paxos.NodeID]pageRequest{}},
		sources:   newSources(cfg.Node, cfg.Links),
		following: following{duration: cfg.FollowTicks},
		reads:     reads{number: cfg.Question},
		chores:    chores{tickMillis: cfg.TickMillis},
		members:   members{left: cfg.Left},
		healer:    newHealer(cfg.ReportTicks, cfg.HealTicks),

		saver:    snapshots.NewSaver(cfg.Kept, cfg.Lost, cfg.ReportTicks, cfg.MostUnsaved),
		digests:  snapshots.NewDigests(cfg.Node),
		download: snapshots.NewDownload(cfg.Links, cfg.Checkpoint != nil, cfg.FreezePartial != nil),
		room:     snapshots.NewRoom(cfg.ReportTicks),
	}
	// Learners compare the digests of their snapshots, starting with the snapshot that is already on disk.
	if own := l.saver.Digest(); own.Slot > 0 && cfg.Checkpoint == nil {
		l.digests.Add(cfg.Node, own)
	}
	return l
}

// Header implements paxos.Role.
func (l *Learner) Header() paxos.Header {
	return paxos.Header{Node: l.cfg.Node, Cluster: l.known.Cluster, Config: l.stamp, At: l.known.At()}
}

// Step handles one message. If the sender has an older configuration, Step also sends it the current one.
func (l *Learner) Step(e paxos.Envelope) paxos.Effects {
	// A learner that has left its cluster handles only the messages from inside its own node.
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
		l.handleRemembered(m)
	case paxos.Leave:
		l.leave()
	default:
		l.stepSnapshots(e.From, m)
	}
	// Tell returns the configuration if the sender's is older, at most once in ReportTicks.
	if m, due := l.known.Tell(&e, l.tick, l.cfg.ReportTicks); due {
		l.send(e.From, m)
	}
	return l.drain()
}

// Flush ends a turn of the node's loop. It sends the outcomes, and starts one query for all queued reads.
func (l *Learner) Flush() paxos.Effects {
	if l.members.mustAnnounce {
		l.announce()
	}
	l.follow()
	l.notify()
	l.startQuery()
	l.saveWanted()
	return l.drain()
}

// Tick implements paxos.Role.
func (l *Learner) Tick() paxos.Effects {
	l.tick++
	l.tickMembers()
	// A learner that is not a member, or whose state from disk the acceptors have not confirmed yet, only repeats its
	// queries and refuses overdue reads.
	if !l.isMember() || !l.vouching.checked {
		l.tickReads()
		return l.drain()
	}
	l.tickCatchUp()
	// The history of the log is vouched for once a quorum of acceptors has stored it. Client services get nothing
	// before that. Outcomes that have waited too long for it are dropped, and the client services ask for them again.
	if isVouched := l.isVouched(); l.vouching.tick(isVouched) {
		clear(l.outcomes)
	} else if isVouched && l.tick%l.cfg.BeatTicks == 0 {
		l.sendAll(l.peers.Clients, paxos.Notify{Applied: l.next})
	}
	l.tickReads()
	l.tickSnapshots()
	l.tickChores()
	return l.drain()
}

// isReportDue reports whether this is one of the ticks at which the learner repeats its reports.
func (l *Learner) isReportDue() bool { return l.tick%max(1, l.cfg.ReportTicks) == 0 }

// drain returns the output that has been collected, and clears it.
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
