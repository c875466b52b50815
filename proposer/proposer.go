// Package proposer implements the proposer of Multi-Paxos. It runs for election (elect.go), runs
// phase 1 once for all slots (prepare.go), and then runs phase 2 for each slot (lead.go) until it
// steps down (stepdown.go). While another proposer leads, it forwards commands around broken links (forward.go).
//
// Read phase1.go and phase2.go first, which have the rules of the paper. prepare.go and lead.go call them. This file
// lists the proposer's parts, and each other file has one extension: a type that decides, and the handlers that ask it.
//
// It is a deterministic state machine without a clock, network or disk. It need not store its
// ballots, because each carries a start id that is new at every start. Package internal/session sends
// it commands, package acceptor votes on them, and package learner reports their outcomes.
package proposer

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"paxos/paxos"
)

// Config holds a proposer's settings.
type Config struct {
	Node       paxos.NodeID
	Seeds      paxos.Seeds
	Start      paxos.StartID // random, and new at every start
	Seed       uint64        // seeds the random backoff
	TickMillis uint64        // log time per tick

	ElectionTicks  int // how long a leader may be silent before it is replaced
	HeartbeatTicks int // interval of a leader's heartbeats
	SurveyTicks    int // interval of surveys while not leading
	TellTicks      int // minimum interval of Configured messages to one node
	ResendTicks    int // minimum wait before an unanswered message is resent
	ProbeTicks     int // interval of Locate messages; 0 means that nothing is forwarded

	// Version returns the cluster version, as far as this node knows it. It decides the form of new values, which
	// acceptors store. Nil means the first version.
	Version func() paxos.Number
	Links   paxos.Links

	Window          int // how far new slots may run ahead of the chosen watermark
	MaxBatch        int // commands per slot
	MaxBatchBytes   int // bytes of commands per slot
	MaxWaiting      int // limit on queued commands (half for one sender); the rest get Overloaded
	MaxWaitingBytes int // the same limit in bytes
	// Counting returns how many user commands a body bundles, for events and metrics.

	Counting paxos.Counting
	// AddsNoData reports whether a command stores no new data, such as a delete. While no quorum of acceptors has room,
	// only such commands are admitted. If AddsNoData is nil, all are.
	AddsNoData func(paxos.Command) bool
}

// Phase is the state of a proposer.
type Phase uint8

const (
	Following Phase = iota // watching for a missing leader
	Preparing              // a candidate, in phase 1
	Leading                // elected, in phase 2
)

func (p Phase) String() string               { return [...]string{"following", "preparing", "leading"}[p] }
func (p Phase) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// Proposer is the state of one proposer. It implements paxos.Role.
type Proposer struct {
	cfg        Config
	stamp      paxos.Stamp // a hash of cfg.Seeds, the acceptors in the settings
	tick       int
	adoption   paxos.Adoption
	discovered []paxos.NodeID // acceptors found by gossip

	phase     Phase
	ballot    paxos.Ballot         // our latest ballot
	voters    *paxos.Configuration // the configuration of ballot
	phase1    *preparation         // non-nil during an election, and while a leader repeats slots for a learner
	proposals Proposals

	trust     trust
	election  election
	readiness readiness
	lead      *leadership // non-nil while we lead, or move to the next configuration
	flow      flowControl
	queue     queue
	attempts  attempts
	forwarder forwarder
	stopping  *shutdown // non-nil after Stop or Hold
	stats     statusData

	pendingReplies map[paxos.NodeID][]paxos.Placed // replies that the next Flush sends
	out            paxos.Effects
}

// New returns a proposer in phase Following.
func New(cfg Config) *Proposer {
	return &Proposer{
		cfg:            cfg,
		stamp:          cfg.Seeds.Stamp(),
		proposals:      Proposals{Chosen: 1},
		trust:          trust{histories: paxos.Histories{}},
		election:       newElection(cfg),
		readiness:      readiness{},
		flow:           newFlowControl(cfg),
		forwarder:      forwarder{routes: paxos.NewRoutes(cfg.ProbeTicks)},
		stats:          statusData{contacts: map[paxos.NodeID]contact{}},
		pendingReplies: map[paxos.NodeID][]paxos.Placed{},
	}
}

// Header implements paxos.Role.
func (p *Proposer) Header() paxos.Header {
	return paxos.Header{Node: p.cfg.Node, Cluster: p.adoption.Cluster, Config: p.stamp, At: p.adoption.At()}
}

// Step handles one message.
func (p *Proposer) Step(e paxos.Envelope) paxos.Effects {
	switch m := e.Message.(type) {
	case paxos.Promise:
		p.handlePromise(e.From, m)
	case paxos.Propose:
		if !p.forwardPropose(e.From, m) {
			p.handlePropose(e.From, m)
		}
	case paxos.Accepted:
		p.handleAccepted(e.From, m)
	case paxos.Nack:
		p.handleNack(e.From, m)
	case paxos.Finish:
		p.forwardFinish(e.From, m)
		p.handleFinish(e.From, m)

	case paxos.Surveyed:
		p.handleSurveyed(&e, m)
	case paxos.Heard:
		p.handleHeard(&e, m)
	case paxos.Handover:
		p.handleHandover(m)

	case paxos.Configured:
		if p.adoption.Take(e.Cluster, m.Configuration) {
			p.configChanged()
		}
	case paxos.Directory:
		p.discovered, p.forwarder.proposers = m.Acceptors, m.Proposers
	case paxos.Remembered:
		if p.trust.lives.Remember(m) && p.phase != Following {
			p.stepDown(paxos.NoQuorum) // our phase 1 may rest on that disk's promise
		}

	case paxos.Refused:
		p.forwardRefused(e.From, m)
	case paxos.Proposed:
		p.forwarder.routes.Confirm(e.From)
	case paxos.Locate:
		p.handleLocate(e.From)
	case paxos.Route:
		p.forwarder.recordRoute(e.From, m, p.cfg.Node)
	}
	if m, due := p.adoption.Tell(&e, p.tick, p.cfg.TellTicks); due {
		p.send(e.From, m)
	}
	return p.effects()
}

// Flush proposes queued commands as far as the window allows, and sends each sender one Proposed
// for its commands that were chosen since the last Flush.
func (p *Proposer) Flush() paxos.Effects {
	if p.phase == Leading {
		p.maybeMove()
	}
	if p.phase == Leading {
		p.sendAccepts()
	}
	for _, sender := range sortedKeys(p.pendingReplies) {
		p.send(sender, paxos.Proposed{Placed: p.pendingReplies[sender]})
		delete(p.pendingReplies, sender)
	}
	return p.effects()
}

// Tick advances time by one tick. It also ends a Hold whose time is up.
func (p *Proposer) Tick() paxos.Effects {
	if p.tick++; p.stopping.heldTicks(p.tick) == 0 {
		p.Release()
	}
	p.tickRoutes()
	p.tickSurveys()
	switch p.phase {
	case Following:
		p.tickFollowing()
	case Preparing:
		p.tickPreparing()
	case Leading:
		p.tickLeading()
	}
	return p.effects()
}

func (p *Proposer) effects() paxos.Effects {
	out := p.out
	p.out = paxos.Effects{}
	return out
}

func (p *Proposer) send(to paxos.NodeID, m paxos.Message) {
	p.out.Send = append(p.out.Send, p.Header().Envelope(to, m))
}

// sendAcceptors sends m to all listed acceptors, old and new during a change of members.
func (p *Proposer) sendAcceptors(m paxos.Message) {
	for _, id := range p.adoption.Configuration.ListedAcceptors() {
		p.send(id, m)
	}
}

// sendVoters sends m to the acceptors that vote in our ballot, except those for which skipsFullDisk is true.
func (p *Proposer) sendVoters(m paxos.Message) {
	for _, disk := range p.voters.Disks {
		if !p.skipsFullDisk(disk) {
			p.send(disk.Acceptor, m)
		}
	}
}

func (p *Proposer) emit(e paxos.Event) { p.out.Events = append(p.out.Events, e) }

func (p *Proposer) failInvariant(format string, args ...any) {
	p.out.Broken = fmt.Errorf("broken invariant at %s: %s", p.cfg.Node, fmt.Sprintf(format, args...))
}

// Known returns what the proposer knows about its cluster.
func (p *Proposer) Known() *paxos.Adoption { return &p.adoption }

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }
