// Package acceptor implements the acceptor of Multi-Paxos (Paxos Made Simple, sections 2.2 and 3). It answers a
// proposer's Prepare and Accept, and sends its votes to the learners. It also initialises a cluster from blank disks.
//
// Read vote.go first, which has the rules of the paper. ballots.go calls them. This file lists the acceptor's parts,
// and each other file has one extension: a type that decides, and the handlers that ask it.
//
// The package is deterministic and does no I/O. Step, Tick and Flush return records to persist and messages to send.
// At the end of each turn of its loop, internal/node syncs the records and only then sends the messages.
//
// A voter is a disk (a node id with a random store id), so an acceptor with a new disk is a different voter.
// A disk is listed if it is in the current configuration or, during a change of members, in the previous one.
package acceptor

import (
	"fmt"

	"paxos/paxos"
)

// Config holds an acceptor's settings.
type Config struct {
	Node  paxos.NodeID
	Seeds paxos.Seeds // the initial members, as the node's settings name them
	// FreshCluster and FreshStore are random ids, used only if this process creates or joins a cluster.
	FreshCluster paxos.ClusterID
	FreshStore   paxos.StoreID
	// Starts counts the starts with this disk, including this one; 0 means 1. Run is a random id of this start.
	Starts paxos.Number
	Run    paxos.StartID
	// PageBytes limits the size of the values in one Promise, Voted or Learn.
	PageBytes int
	// LargeBytes is the size above which only one acceptor sends a value to the learners; 0 means no limit.
	// Smaller values are sent by at least one acceptor of every quorum.
	LargeBytes int
	// BesideBytes, if not 0, is a lower LargeBytes for learners that run beside an acceptor, on the same machine.
	BesideBytes int
	// Snapshots is how many learners must have a slot in a snapshot before the slot is truncated;
	// 0 turns truncation off. A number above 1 is raised to paxos.Set.Copies.
	Snapshots int
	// TruncateSlots is the minimum number of slots to truncate at once.
	TruncateSlots int
	// If Shelf is set, only the newest KeepBytes of values stay in memory, and older ones are read back from the
	// journal through Shelf.
	Shelf     Shelf
	KeepBytes int
	// Mute, if not empty, is the reason why the disk must not vote. Damaged is true if that reason is damage.
	Mute    string
	Damaged bool
	// TellTicks is the interval at which the current configuration is sent again to a node that has an older one.
	TellTicks int
	// HealTicks is how long an acceptor with a damaged disk waits before it may restart with a blank disk; 0 means
	// never. The cluster must work without the damaged disk for that whole time.
	HealTicks int
	Links     paxos.Links // the transport's hints about slow connections
}

// Acceptor holds the promise and the accepted values. It persists every change that matters for safety.
type Acceptor struct {
	cfg   Config
	stamp paxos.Stamp // a hash of cfg.Seeds
	tick  int

	identity   paxos.Identity
	known      paxos.Adoption // the cluster and configuration in identity; zero if muteReason is set
	muteReason string         // why the disk was found unfit to vote at the start, or ""; see standing.go
	// position counts the records ever added to the journal, including truncated ones and this turn's.
	// startPosition is the position at which this process started.
	position, startPosition paxos.Number

	voter Voter
	log   voteLog // the voter's Votes

	formation  formation     // creates a new cluster
	search     search        // finds the existing cluster, if the disk is blank or damaged
	leader     leaderWatch   // tracks whether a leader is alive
	truncation truncation    // decides which old slots to drop
	history    historyKeeper // detects logs that have diverged
	unsent     unsentVotes   // this turn's votes for the learners
	out        paxos.Effects
}

// New returns an acceptor for a disk with the given identity, which is zero for a blank disk.
// The caller must then pass the disk's records to Restore.
func New(cfg Config, identity paxos.Identity) *Acceptor {
	cfg.Starts = max(cfg.Starts, 1)
	a := &Acceptor{
		cfg:        cfg,
		stamp:      cfg.Seeds.Stamp(),
		identity:   identity,
		muteReason: cfg.Mute,
		log:        newVoteLog(logConfig{journal: cfg.Shelf, pageBytes: cfg.PageBytes, keepBytes: cfg.KeepBytes}),
		formation:  formation{node: cfg.Node, seeds: cfg.Seeds},
		search:     search{tellTicks: cfg.TellTicks},
		truncation: newTruncation(cfg),
		unsent:     newUnsentVotes(cfg),
	}
	a.voter.Votes = &a.log
	if a.muteReason == "" && identity.Standing != paxos.Blank {
		a.muteReason = whyForeign(cfg, identity)
	}
	a.updateKnown()
	return a
}

// Header implements paxos.Role.
func (a *Acceptor) Header() paxos.Header {
	return paxos.Header{Node: a.cfg.Node, Cluster: a.identity.Cluster, Config: a.stamp, At: a.known.At()}
}

// Step handles one message. If the sender has an older configuration, Step also sends it the current one.
func (a *Acceptor) Step(e paxos.Envelope) paxos.Effects {
	switch m := e.Message.(type) {
	case paxos.Prepare:
		a.handlePrepare(e.From, m)
	case paxos.Accept:
		a.handleAccept(e.From, m)
	case paxos.Heartbeat:
		a.handleHeartbeat(e.From, m)
	case paxos.Survey:
		a.noteSurveySender(&e)
		a.handleSurvey(e.From, m)
	case paxos.Gone:
		a.handleGone(m.Node)

	case paxos.Highest:
		a.handleHighest(e.From, m)
	case paxos.CatchUp:
		a.handleCatchUp(e.From, m)
	case paxos.Kept:
		a.handleKept(e.From, e.At, m)
	case paxos.DiskSpace:
		a.truncation.space = m

	case paxos.Configured:
		a.handleConfigured(e.Cluster, m.Configuration)
	case paxos.Surveyed:
		a.handleSurveyed(e.From, e.Cluster, m)
	case paxos.Directory:
		a.search.recordDirectory(m, a.tick)
	case paxos.Leave:
		a.leave()

	case paxos.Init:
		a.initialise(e.From, m)
	case paxos.Begin:
		a.handleBegin(e.From, m)
	case paxos.Initialised:
		a.answerInit(m)
	case paxos.Form:
		a.handleForm(e.From, m)
	case paxos.Formed:
		a.handleFormed(e.From, e.At, m)
	case paxos.Enroll:
		a.handleEnroll(e.From, m)
	}
	if m, due := a.known.Tell(&e, a.tick, a.cfg.TellTicks); due {
		a.send(e.From, m)
	}
	return a.drain()
}

// Flush ends a turn. It sends the turn's votes to the learners.
func (a *Acceptor) Flush() paxos.Effects {
	a.sendVotes()
	a.log.evict()
	return a.drain()
}

// Tick implements paxos.Role.
func (a *Acceptor) Tick() paxos.Effects {
	a.tick++
	a.leader.tick()
	a.tickInit()
	a.tickSearch()
	return a.drain()
}

// drain returns the records, messages and events collected so far, and resets them.
func (a *Acceptor) drain() paxos.Effects {
	out := a.out
	if a.log.failure != nil {
		out.Broken = fmt.Errorf("%s %w", a.cfg.Node, a.log.failure)
	}
	a.out, a.log.failure = paxos.Effects{}, nil
	return out
}

func (a *Acceptor) send(to paxos.NodeID, m paxos.Message) {
	a.out.Send = append(a.out.Send, a.Header().Envelope(to, m))
}

func (a *Acceptor) emit(e paxos.Event) { a.out.Events = append(a.out.Events, e) }
