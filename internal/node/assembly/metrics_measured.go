package assembly

import (
	"time"

	"paxos/internal/base/metrics"
	"paxos/internal/base/tuning"
	"paxos/internal/node/config"
	"paxos/internal/node/httpio"
	"paxos/internal/security/tlsnet"
	"paxos/paxos"
)

// nodeMeter holds the metrics that are recorded as things happen: in the loop, from the events of each turn, in the
// journal and in the HTTP server. Recording formats and allocates nothing.
type nodeMeter struct {
	set      *metrics.Set
	turns    *metrics.Histogram
	events   eventMeter // the meter of the node's role, or nil
	syncTook *metrics.Histogram
	syncSize *metrics.Histogram
	server   httpio.Measures
	faults   httpio.Faults
	shared   bool // the process has other nodes, which need another processor while this one waits for a sync
}

// eventMeter measures the times between a role's events. The role has no clock, so the loop stamps each turn once.
type eventMeter interface {
	event(at time.Time, e *paxos.Event)
}

// Turned implements node.Meter.
func (m *nodeMeter) Turned(at time.Time, items int, events []paxos.Event) {
	if items > 0 { // a turn without items is only a tick
		m.turns.Observe(items)
	}
	if m.events == nil {
		return
	}
	for i := range events {
		m.events.event(at, &events[i])
	}
}

// syncObserver returns the callback with which the journal reports each sync.
func (m *nodeMeter) syncObserver() func(records int, took time.Duration) {
	return func(records int, took time.Duration) {
		m.syncTook.Took(took)
		m.syncSize.Observe(records)
		if m.shared {
			tuning.CountBlocked(took)
		}
	}
}

func newNodeMeter(s *config.Settings, newSet func(node, role string) *metrics.Set) *nodeMeter {
	set := newSet(string(s.ID), string(s.Role))
	m := &nodeMeter{set: set, turns: set.Histogram("paxos_turn_messages", "Messages and queries handled, synced and "+
		"sent in one turn of the loop. Bundled commands count as one.", metrics.Many)}
	m.server.Requests = set.Requests("paxos_http_requests_total",
		"Requests by route (none if unknown) and status class; streams between nodes (1xx) count when they end.",
		"paxos_http_request_seconds", "How long requests took, by route; watches and other streams are left out.")
	m.faults.Panics = set.Count("paxos_http_panics_total",
		"Requests left unanswered because of a bug; the first one is logged.")
	m.faults.Accepts = set.Count("paxos_accept_failures_total",
		"Connections that could not be accepted, mostly for too many open files.")
	copy(m.faults.Handshakes[:], set.Counts("paxos_tls_refusals_total", "Callers refused by TLS, at any port.",
		"cause", tlsnet.Causes[:]...))
	switch s.Role {
	case paxos.ProposerRole:
		m.events = newProposerMeter(set)
	case paxos.AcceptorRole:
		m.events = newAcceptorMeter(set)
		m.syncTook = set.Histogram("paxos_journal_sync_seconds", "How long it took to write a batch to the journal and to make it durable (fsync).", metrics.Quick)
		m.syncSize = set.Histogram("paxos_journal_sync_records", "Records that share one sync.", metrics.Many)
	case paxos.LearnerRole:
		m.events = newLearnerMeter(set)
		m.server.Read = set.Histogram("paxos_quorum_read_seconds", "How long answered linearizable reads waited for "+
			"the acceptors and for their slot to be applied.", metrics.Slow)
		outcomes := set.Counts("paxos_quorum_reads_total", "Linearizable reads by outcome: answered, or refused (no "+
			"quorum, slot not applied in time, reader gone).", "outcome", "answered", "refused")
		m.server.ReadAnswered, m.server.ReadRefused = outcomes[0], outcomes[1]
	case paxos.ClientRole:
		m.events = newClientMeter(set)
	}
	return m
}

// reasonCounters has a counter for each reason that was passed to countReasons, and nil for the others.
type reasonCounters [paxos.UnknownConfiguration + 1]*metrics.Count

func countReasons(set *metrics.Set, name, help string, reasons ...paxos.Reason) (list reasonCounters) {
	labels := make([]string, len(reasons))
	for i, r := range reasons {
		labels[i] = r.String()
	}
	for i, c := range set.Counts(name, help, "reason", labels...) {
		list[reasons[i]] = c
	}
	return list
}

// proposerMeter measures a proposer.
type proposerMeter struct {
	campaigns, won       *metrics.Count
	steppedDown, refused reasonCounters
	phase1, phase2       *metrics.Histogram
	commands             *metrics.Histogram

	campaignStart time.Time
	slots         [flightSlots]slotStart // indexed by slot modulo flightSlots
}

// flightSlots exceeds the number of slots that a leader proposes before the first is chosen: config.Settings.Window,
// plus the slots that it proposes again.
const flightSlots = 2048

// slotStart records when the first Accept for a slot was sent during this leadership.
type slotStart struct {
	slot paxos.Slot
	at   time.Time
}

func newProposerMeter(set *metrics.Set) *proposerMeter {
	return &proposerMeter{
		campaigns: set.Count("paxos_elections_stood_total", "Campaigns started by sending Prepare with a new ballot."),
		won:       set.Count("paxos_elections_won_total", "Elections that it won."),
		steppedDown: countReasons(set, "paxos_stepped_down_total",
			"Times it stopped campaigning or leading, by reason; preempted means another proposer's higher ballot.",
			paxos.Preempted, paxos.NoQuorum, paxos.TooFar, paxos.Stopping),
		refused: countReasons(set, "paxos_commands_refused_total", "Commands that it refused, by reason.",
			paxos.NotLeading, paxos.NoQuorum, paxos.Overloaded, paxos.Stopping, paxos.SteppedDown, paxos.DiskFull),
		phase1: set.Histogram("paxos_phase1_seconds",
			"Time from a ballot's first Prepare until a quorum had promised, in elections that it won.", metrics.Quick),
		phase2: set.Histogram("paxos_phase2_seconds",
			"Time from a slot's first Accept until a quorum had accepted it.", metrics.Quick),
		commands: set.Histogram("paxos_slot_commands",
			"Commands per chosen slot; a no-op has none. The count is slots, the sum is commands.", metrics.Many),
	}
}

func (l *proposerMeter) event(at time.Time, e *paxos.Event) {
	switch e.Kind {
	case paxos.EventCampaign:
		l.campaigns.Add(1)
		l.campaignStart = at
	case paxos.EventElected:
		l.won.Add(1)
		l.phase1.Took(at.Sub(l.campaignStart))
		l.slots = [flightSlots]slotStart{} // proposals of an earlier leadership do not count
	case paxos.EventSteppedDown:
		l.steppedDown[e.Reason].Add(1)
	case paxos.EventRefused:
		l.refused[e.Reason].Add(e.Count)
	case paxos.EventAccept:
		for slot := e.Slot; slot < e.Slot+paxos.Slot(e.Count); slot++ {
			if p := &l.slots[slot%flightSlots]; p.slot != slot {
				*p = slotStart{slot, at}
			}
		}
	case paxos.EventChosen:
		l.commands.Observe(e.Count)
		if p := &l.slots[e.Slot%flightSlots]; p.slot == e.Slot {
			l.phase2.Took(at.Sub(p.at))
		}
	}
}

// acceptorMeter measures an acceptor.
type acceptorMeter struct {
	nacks       reasonCounters
	truncations *metrics.Count
}

func newAcceptorMeter(set *metrics.Set) *acceptorMeter {
	return &acceptorMeter{
		nacks: countReasons(set, "paxos_nacks_total", "Refusals by reason: preempted (a duel or an old leader), "+
			"not-member (it does not vote), two-values (a broken invariant).",
			paxos.Preempted, paxos.BelowFloor, paxos.TooFar, paxos.NotMember, paxos.TwoValues,
			paxos.UnknownConfiguration),
		truncations: set.Count("paxos_truncations_total", "How often the log was truncated."),
	}
}

func (v *acceptorMeter) event(_ time.Time, e *paxos.Event) {
	switch e.Kind {
	case paxos.EventNack:
		v.nacks[e.Reason].Add(1)
	case paxos.EventTruncated:
		v.truncations.Add(1)
	}
}

// learnerMeter measures a learner.
type learnerMeter struct{ commands, questions, caughtUp *metrics.Count }

func newLearnerMeter(set *metrics.Set) *learnerMeter {
	return &learnerMeter{
		commands: set.Count("paxos_commands_applied_total", "Commands in applied slots, duplicates included."),
		questions: set.Count("paxos_quorum_read_questions_total",
			"Queries to the acceptors for reads; waiting reads share one."),
		caughtUp: set.Count("paxos_catch_up_slots_total", "Missing slots received from other learners."),
	}
}

func (l *learnerMeter) event(_ time.Time, e *paxos.Event) {
	switch e.Kind {
	case paxos.EventApplied:
		l.commands.Add(e.Count)
	case paxos.EventRead:
		l.questions.Add(1)
	case paxos.EventCatchUp:
		l.caughtUp.Add(e.Count)
	}
}

// clientMeter measures a client service.
type clientMeter struct{ proposed *metrics.Count }

func newClientMeter(set *metrics.Set) *clientMeter {
	return &clientMeter{set.Count("paxos_commands_proposed_total", "Commands sent to proposers, including resends and "+
		"commands that open sessions. A value far above paxos_sends_total means many resends.")}
}

func (s *clientMeter) event(_ time.Time, e *paxos.Event) {
	if e.Kind == paxos.EventPropose {
		s.proposed.Add(e.Count)
	}
}
