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
// A voter is an acceptor's disk (a node id with a random store id). A disk or learner is listed if it is in the
// current configuration or, during a change of members, in the previous one.
package learner

import (
	"paxos/learner/internal/snapshots"
	"paxos/paxos"
)

// Learner counts votes and applies chosen values.
type Learner struct {
	cfg     Config
	stamp   paxos.Stamp // of cfg.Seeds
	machine Machine
	tick    int
	known   paxos.Adoption  // the cluster and its newest known configuration
	peers   paxos.Directory // discovered nodes

	next        paxos.Slot // the applied watermark: all slots below it are applied
	highestSeen paxos.Slot // the highest slot known to exist
	open        tallies    // votes for slots that are not applied yet
	lateVotes   tallies    // votes for losing values in slots that are already applied

	log          log
	outcomes     unsentOutcomes
	lives        paxos.Lives // detects disks that were rolled back or copied
	vouching     vouching
	catchUp      catchUp
	sources      sources
	following    following
	damagedValue *valueWait // nil unless slot next needs a damaged value
	reads        reads
	chores       chores
	members      members
	healer       healer

	saver    snapshots.Saver
	digests  snapshots.Digests
	download snapshots.Download
	offer    snapshots.Offer
	room     snapshots.Room
	install  *pendingInstall

	out paxos.Effects
}

// New returns a learner that continues from the machine's current state.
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
	if !l.isListed() || !l.vouching.checked {
		l.tickReads()
		return l.drain()
	}
	l.tickCatchUp()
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
