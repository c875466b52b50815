// Package session holds the rules by which a client service gets a command applied exactly once. It
// sends the command to the leader, resends it under the same name until its outcome is known, and
// decides what to tell the user at the deadline. A command's name is its session id and sequence
// number.
//
// It is not the Go client (package client) or the session table (package rsm). It sends commands to package proposer
// and receives outcomes from package learner.
//
// The package is deterministic: the same input gives the same output.
package session

import (
	"slices"

	"paxos/paxos"
)

// Config configures a Session. Times are in ticks.
type Config struct {
	Node    paxos.NodeID
	Seeds   paxos.Seeds
	Session paxos.SessionID // 64 random bits, new at every start
	Seed    uint64          // for random choices, such as that of a proposer

	// Counting counts the commands in a bundle, for events and metrics. Links tells how busy the connection to each
	// node is. Both may be nil.
	Counting paxos.Counting
	Links    paxos.Links
	// Version, if set, returns the cluster's version as far as this node knows it. While that is below
	// paxos.OldestVersion, the session sends only the commands for which AddsNoData returns true.
	Version    func() paxos.Number
	AddsNoData func(body []byte) bool
	// Open is the body of the command that opens the session; if it is nil, the session counts as
	// open. Touch is the body of the command that keeps it alive after TouchTicks without a
	// command.
	Open, Touch []byte
	// OwnLearner, if set, is the learner in this process. Users normally get its results as long as it applies commands
	// (see acceptsOutcome). OwnLearnerStopped must then be set too, and reports whether that learner has stopped for
	// good.
	OwnLearner        paxos.NodeID
	OwnLearnerStopped func() bool
	// OwnLearnerBusy, if set, reports whether that learner is waiting for a user's state machine. The deadline of a
	// command that may be chosen is then extended.
	OwnLearnerBusy func() bool

	TouchTicks   int
	SurveyTicks  int // between surveys of the acceptors, until the cluster is known
	ProbeTicks   int // between probes of the route to the leader: half an election timeout; 0 means never
	ResendTicks  int // before an unanswered command is resent; longer if answers are slow
	RetryTicks   int // before a refused command is resent
	AbandonTicks int // how long an outcome that no user received stays available
	KeptOutcomes int // how many outcomes stay available after users received them
	KeptBytes    int // limit on the large results among those outcomes; 0 means no limit
	FreshTicks   int // how long after a command's first send its idempotency key is surely remembered; 0 means forever
	MaxPending   int // limit on pending commands
	PendingBytes int // limit on their bodies; 0 means no limit
	MaxBytes     int // limit on the bytes of the commands in one Propose
}

// Session sends commands until their outcomes are known. It implements paxos.Role.
type Session struct {
	cfg      Config
	stamp    paxos.Stamp // identifies cfg.Seeds in the headers of messages
	rng      paxos.Dice
	adoption paxos.Adoption
	tick     int

	session paxos.SessionID
	// open reports whether the command Config.Open has been applied for this session id.
	open     bool
	opening  paxos.Sequence // the pending opening command, or 0
	lastUsed int            // the tick at which a command was last sent

	applied      paxos.Slot // the highest watermark a learner reported
	lastSequence paxos.Sequence
	confirmed    paxos.Sequence // every lower sequence is settled
	pending      map[paxos.Sequence]*pendingCommand
	spare        []*pendingCommand // finished pendingCommands, for reuse
	due          schedule
	bytes        int                    // of the bodies in pending
	largeResults map[paxos.Sequence]int // sizes of the large results that learners keep until confirmed
	largeBytes   int                    // their sum
	abandoned    map[paxos.Sequence]int // outcomes that no user received, and until which tick to keep them
	// unsent lists the commands that the next Flush sends.
	unsent []paxos.Sequence

	// attempt is the number of the latest Propose.
	attempt      paxos.Number
	leader       paxos.NodeID // the presumed leader
	avoided      paxos.NodeID // the last proposer that did not answer, or is stopping
	avoidUntil   int
	redirectedAt int // the tick at which a refusal last caused an immediate resend to another proposer
	directory    paxos.Directory
	surveyedAt   map[paxos.NodeID]int // the tick at which each acceptor last answered a survey
	reports      []Report             // the outcomes that learners have reported most recently, oldest first
	learners     map[paxos.NodeID]learnerReport
	// routes finds the way to the leader, and contacts holds the evidence that this node still reaches the cluster.
	routes        paxos.Routes
	contacts      contactState
	outcomeCounts OutcomeCounts
	// delays computes how long to wait before a resend.
	delays paxos.Delays

	out paxos.Effects
}

// pendingCommand is a command whose outcome is not known yet.
type pendingCommand struct {
	command     paxos.Command
	user        paxos.NodeID  // "" if no user is waiting
	proposer    paxos.NodeID  // where it was last sent; "" after a refusal
	request     paxos.Request // the receiver and the tick of the last send
	slot        paxos.Slot    // the slot in which the copy of the last send was chosen, or 0
	chosenAt    int           // the tick at which the session first heard that the command is chosen, or 0
	lastAttempt paxos.Number
	copies      int // sends since the last refusal other than Overloaded
	firstSent   int // the tick of the first of those sends
	admittedAt  int // the tick at which it was first sent under this name
	deadline    int
	retryAt     int // the tick at which it is sent again
	// openAttempts lists the attempts (the numbers of Propose messages) that carried the command, and were not
	// definitely refused. While there is one, the command may take effect.
	openAttempts []paxos.Number
	refusal      paxos.Refused // the last refusal, which explains an HTTP status 503 to the user
	// renamed is set once the command has been given a new name (see canRename).
	renamed     bool
	untilChosen bool     // the user waits only until the command is chosen, not until it is applied
	reports     []Report // each learner's first report of the outcome, until acceptsOutcome accepts one
}

// New returns a session that does not know its cluster yet.
func New(cfg Config) *Session {
	return &Session{
		cfg: cfg, stamp: cfg.Seeds.Stamp(), rng: paxos.Dice(cfg.Seed), session: cfg.Session, confirmed: 1,
		delays: paxos.NewDelays(cfg.ResendTicks), pending: map[paxos.Sequence]*pendingCommand{},
		due:       schedule{at: map[int][]paxos.Sequence{}},
		abandoned: map[paxos.Sequence]int{}, largeResults: map[paxos.Sequence]int{}, surveyedAt: map[paxos.NodeID]int{},
		learners: map[paxos.NodeID]learnerReport{},
		routes:   paxos.NewRoutes(cfg.ProbeTicks),
	}
}

func (s *Session) Header() paxos.Header {
	return paxos.Header{Node: s.cfg.Node, Cluster: s.adoption.Cluster, Config: s.stamp, At: s.adoption.At()}
}

func (s *Session) Step(e paxos.Envelope) paxos.Effects {
	switch m := e.Message.(type) {
	case paxos.Submit:
		s.submit(e.From, m)
	case paxos.Refused:
		s.handleRefused(e.From, m)
	case paxos.Proposed:
		s.handleProposed(e.From, m)
	case paxos.Notify:
		s.notify(e.From, m)
	case paxos.Surveyed:
		s.adoption.Hear(s.cfg.Seeds, e.From, e.Cluster, m)
		if m.Standing == paxos.Member {
			s.surveyedAt[e.From] = s.tick
		}
	case paxos.Route:
		s.handleRoute(e.From, m)
	case paxos.Configured:
		s.adoption.Take(e.Cluster, m.Configuration)
	case paxos.Directory:
		s.directory = m
	case paxos.Gone:
		s.handleGone(m.Node)
	}
	return s.effects()
}

// Flush implements paxos.Role. It sends all queued commands to one proposer, in as few messages as possible. It sends
// nothing until the session knows its cluster and a learner's watermark, which every command carries. While the session
// is not open, it sends only the opening command.
func (s *Session) Flush() paxos.Effects {
	if len(s.unsent) > 0 && s.adoption.Done() && s.applied > 0 {
		if s.ensureOpen() {
			held := append(s.holdWhileClusterIsOld(), s.holdBack()...)
			s.propose(s.unsent)
			s.unsent = append(s.unsent[:0], held...)
		} else if i := slices.Index(s.unsent, s.opening); i >= 0 {
			s.unsent = slices.Delete(s.unsent, i, i+1)
			s.propose([]paxos.Sequence{s.opening})
		}
	}
	return s.effects()
}

// Tick implements paxos.Role. It surveys the acceptors until the cluster is known, resends the commands that are due,
// and gives up those whose deadline has passed. It also keeps the session alive.
func (s *Session) Tick() paxos.Effects {
	s.tick++
	if !s.adoption.Done() && s.tick%s.cfg.SurveyTicks == 1%s.cfg.SurveyTicks {
		for _, id := range s.adoption.Candidates(s.cfg.Seeds, s.directory.Acceptors) {
			s.send(id, paxos.Survey{})
		}
	}
	for _, sequence := range s.due.take(s.tick) {
		p := s.pending[sequence]
		switch {
		case p == nil:
		case s.tick >= p.deadline && len(p.openAttempts) > 0 && s.cfg.OwnLearnerBusy != nil && s.cfg.OwnLearnerBusy():
			p.deadline = s.tick + s.cfg.ResendTicks
			if s.due.add(p.deadline, sequence); s.tick == p.retryAt {
				s.tickRetry(p)
			}
		case s.tick >= p.deadline:
			s.giveUp(sequence, p)
		case s.tick == p.retryAt:
			s.tickRetry(p)
		}
	}
	s.tickContact()
	s.touch()
	for sequence, until := range s.abandoned {
		if s.tick >= until {
			delete(s.abandoned, sequence)
		}
	}
	return s.effects()
}

func (s *Session) effects() paxos.Effects {
	out := s.out
	s.out = paxos.Effects{}
	return out
}

func (s *Session) send(to paxos.NodeID, m paxos.Message) {
	s.out.Send = append(s.out.Send, s.Header().Envelope(to, m))
}

// submit queues a user's command, or refuses it as overloaded if too many commands or bytes are pending.
func (s *Session) submit(from paxos.NodeID, m paxos.Submit) {
	if len(s.pending) >= s.cfg.MaxPending || s.cfg.PendingBytes > 0 && s.bytes > 0 && s.bytes+len(m.Body) > s.cfg.PendingBytes {
		refused := paxos.Settled{Fate: paxos.FateNotApplied, Reason: paxos.Overloaded}
		s.outcomeCounts.count(refused, s.cfg.Counting.Of(paxos.Command{Body: m.Body}))
		s.send(from, refused)
		return
	}
	p := s.enqueue(paxos.Command{Key: m.Key, Body: m.Body})
	p.user, p.deadline, p.untilChosen = from, s.tick+max(1, m.Ticks), m.UntilChosen
	s.due.add(p.deadline, p.command.Sequence)
	if m.NoWait {
		s.send(from, paxos.Settled{Fate: paxos.FatePending, Name: p.command.Name()})
		p.user = ""
	}
}

// enqueue assigns the next name to a command and queues it for Flush.
func (s *Session) enqueue(c paxos.Command) *pendingCommand {
	s.lastSequence++
	c.Session, c.Sequence, c.Client = s.session, s.lastSequence, s.cfg.Node
	var p *pendingCommand
	if n := len(s.spare); n > 0 {
		p, s.spare = s.spare[n-1], s.spare[:n-1]
	} else {
		p = &pendingCommand{}
	}
	p.command = c
	s.pending[s.lastSequence] = p
	s.bytes += len(c.Body)
	s.unsent = append(s.unsent, s.lastSequence)
	return p
}

// propose sends the commands with these sequence numbers to a proposer, in batches, and schedules their resends.
func (s *Session) propose(sequences []paxos.Sequence) {
	to, forward := s.nextHop()
	if to == "" {
		s.retryLater(sequences)
		return
	}
	s.lastUsed = s.tick
	confirmed, request := s.advanceConfirmed(), s.cfg.Links.NewRequest(to, s.tick)
	var commands []paxos.Command
	bytes, limit := 0, s.cfg.MaxBytes
	if s.bytes > paxos.SmallProposeBytes && s.cfg.Links.To(to).IsBusy() {
		limit = paxos.SmallProposeBytes // send small commands separately, so that they can overtake
	}
	flush := func() {
		if len(commands) > 0 {
			s.send(to, paxos.Propose{Attempt: s.attempt, Commands: commands, Forward: forward})
			s.out.Events = append(s.out.Events, paxos.Event{Kind: paxos.EventPropose, Peer: to, Count: s.cfg.Counting.Of(commands...)})
		}
		commands, bytes = nil, 0
	}
	for i, sequence := range sequences {
		p := s.pending[sequence]
		if p == nil {
			continue
		}
		c := &p.command
		if c.Admitted == 0 {
			// Every copy carries the watermark of the first send, so that learners can recognise an old copy.
			c.Admitted, p.admittedAt = s.applied, s.tick
		}
		c.Confirmed = confirmed
		size := len(c.Body) + len(c.Key) + 64
		if bytes+size > limit {
			flush()
		}
		if len(commands) == 0 {
			s.attempt++
			commands = make([]paxos.Command, 0, min(len(sequences)-i, 1+limit/size))
		}
		bytes += size
		commands = append(commands, *c)
		if !p.isOpen(s.attempt) {
			p.openAttempts = append(p.openAttempts, s.attempt)
		}
		if p.copies == 0 {
			p.firstSent = s.tick
		}
		p.copies++
		p.proposer, p.lastAttempt, p.request, p.slot = to, s.attempt, request, 0
		s.scheduleRetry(p, s.tick+s.delays.Wait(p.copies))
	}
	flush()
}

// advanceConfirmed returns the lowest sequence whose outcome the learners must keep. It stays KeptOutcomes behind the
// last sequence, or less if the results exceed KeptBytes. It never passes a command that is pending, or whose outcome
// no user has received.
func (s *Session) advanceConfirmed() paxos.Sequence {
	for s.confirmed <= s.lastSequence && (s.lastSequence-s.confirmed >= paxos.Sequence(s.cfg.KeptOutcomes) ||
		s.cfg.KeptBytes > 0 && s.largeBytes > s.cfg.KeptBytes) {
		_, kept := s.abandoned[s.confirmed]
		if s.pending[s.confirmed] != nil || kept {
			break
		}
		s.largeBytes -= s.largeResults[s.confirmed]
		delete(s.largeResults, s.confirmed)
		s.confirmed++
	}
	return s.confirmed
}

// handleProposed handles the report that commands are chosen: the sender leads. Their outcomes come from the learners.
func (s *Session) handleProposed(from paxos.NodeID, m paxos.Proposed) {
	s.leader, s.avoided = from, ""
	s.recordSlots(m.Placed)
	s.routes.Confirm(from)
	s.followRoute()
}

// notify handles a learner's report of commands that are chosen, applied and on a quorum of disks. It gives each
// outcome to the waiting user, unless the outcome rejects only the command's name. Such a command is sent again under a
// new name.
func (s *Session) notify(from paxos.NodeID, m paxos.Notify) {
	if !s.adoption.Done() || !s.adoption.Configuration.ListsLearner(from) {
		return
	}
	if m.Applied > s.applied {
		s.applied, s.contacts.caughtUp = m.Applied, s.tick
	}
	s.learners[from] = learnerReport{m.Applied, s.tick}
	known := 0
	for _, o := range m.Outcomes {
		report := o
		report.Result = nil // it may be large, and only the user may see it
		s.reports = append(s.reports, Report{from, report})
		p := s.pending[o.Sequence]
		if p == nil || o.Session != p.command.Session {
			continue
		}
		known++
		if s.settleOpening(o) || s.canRename(o, p) && s.rename(p) {
			continue
		}
		if o.Verdict == paxos.Expired && o.Session == s.session {
			s.reopen()
		}
		if p.copies > 0 && len(p.reports) == 0 {
			s.delays.Note(s.tick - p.firstSent)
		}
		if s.acceptsOutcome(p, from, o) {
			s.settle(o.Sequence, p, paxos.Settled{Fate: paxos.FateKnown, Outcome: o})
		}
	}
	if n := len(s.reports); n > 2*keptReports {
		s.reports = s.reports[:copy(s.reports, s.reports[n-keptReports:])]
	}
	if known > 0 {
		s.out.Events = append(s.out.Events, paxos.Event{Kind: paxos.EventNotify, Peer: from, Slot: m.Outcomes[0].Slot, Count: known})
	}
}
