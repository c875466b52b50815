package paxos

// Message is implemented by the messages in paxos.go, messages_*.go, routes.go and local.go. Refusals are messages too,
// not errors.
type Message interface {
	Kind() Kind
	append(b []byte) []byte
}

// Envelope is a message with its header.
type Envelope struct {
	From    NodeID
	To      NodeID
	Cluster ClusterID
	// Config identifies the acceptors in the sender's settings.
	Config Stamp
	// At is the slot in which the sender's newest Configuration last changed. It is 0 if the sender knows none from the
	// log.
	At      Slot
	Message Message
}

// Record is what an acceptor stores: a PromisedRecord, AcceptedRecord, FloorRecord, HistoryRecord or IdentityRecord.
type Record interface {
	RecordKind() RecordKind
	append(b []byte) []byte
}

// RecordKind identifies a record's type on disk. A node that reads an unknown kind stops.
type RecordKind uint8

// These numbers are stored on disk: never reuse one.
const (
	PromisedKind RecordKind = 1
	AcceptedKind RecordKind = 2
	// floorWithoutPosition is a FloorRecord without Position. It is read but never written.
	floorWithoutPosition RecordKind = 3
	// IdentityKind is stored in its own file, not in the journal.
	IdentityKind RecordKind = 4
	FloorKind    RecordKind = 5
	HistoryKind  RecordKind = 6
)

// PromisedRecord stores a promise.
type PromisedRecord struct{ Ballot Ballot }

// AcceptedRecord stores accepted values, and implies a promise of Ballot. Chosen is the leader's
// chosen watermark.
type AcceptedRecord struct {
	Ballot    Ballot
	Chosen    Slot
	Proposals []Proposal
}

// FloorRecord states that all slots below Floor, up to log time Time, were chosen and truncated.
// Truncation may delete the earlier records, so this record repeats the promise. Position is the number of records ever
// written to the journal, including this one. Position is 0 in the old format.
type FloorRecord struct {
	Floor    Slot
	Time     LogTime
	Promise  Ballot
	Position Number
	History  *History // repeated like the promise; nil if the acceptor has none
}

// HistoryRecord stores the History, a summary of which leaders wrote the log, that the acceptor confirms to learners.
type HistoryRecord struct{ History History }

// IdentityRecord stores the acceptor's identity. It is made durable before the other records and
// messages of the same Effects.
type IdentityRecord struct{ Identity Identity }

func (PromisedRecord) RecordKind() RecordKind { return PromisedKind }

func (AcceptedRecord) RecordKind() RecordKind { return AcceptedKind }

func (FloorRecord) RecordKind() RecordKind { return FloorKind }

func (HistoryRecord) RecordKind() RecordKind { return HistoryKind }

func (IdentityRecord) RecordKind() RecordKind { return IdentityKind }

// Effects is the output of one step of a role. The loop makes every record in Persist durable
// before it delivers anything in Send.
type Effects struct {
	Persist []Record
	Send    []Envelope
	// Events are for logs and metrics; the protocol does not depend on them.
	Events []Event
	// Broken reports a violated invariant. The process must exit.
	Broken error
}

// Role is a deterministic state machine: a proposer.Proposer, acceptor.Acceptor, learner.Learner or
// session.Session.
type Role interface {
	// Step handles one message.
	Step(Envelope) Effects
	// Flush is called after Step has handled all waiting messages, and returns their batched
	// output. So a role batches without a timer, and the loop need not know what can be merged.
	Flush() Effects
	// Tick is called at a steady rate; all waiting is counted in ticks.
	Tick() Effects
	// Header returns the role's current header.
	Header() Header
}

// EventKind is the type of a protocol event.
type EventKind uint8

// These events appear in /view-logs.
const (
	EventPrepare EventKind = iota
	EventPromise
	EventAccept
	EventAccepted
	EventNack
	EventLearn
	EventChosen
	EventApplied
	EventNotify
	EventElected
	EventSteppedDown
	EventCampaign
	EventCatchUp
	EventPropose
	EventRefused
	EventStanding
	EventFinish
	EventHandover
	EventRejected
	EventSnapshot
	EventTruncated
	EventRead
	EventConfigured
	EventBackoff // a proposer misses a leader, and waits Count milliseconds before it campaigns
)

var eventKinds = []string{"prepare", "promise", "accept", "accepted", "nack", "learn", "chosen", "applied",
	"notify", "elected", "stepped-down", "campaign", "catch-up", "propose", "refused", "standing", "finish",
	"handover", "rejected", "snapshot", "truncated", "read", "configured", "backoff"}

func (k EventKind) String() string { return enumName(eventKinds, int(k)) }

func (k EventKind) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

func (k *EventKind) UnmarshalText(text []byte) error {
	return parseEnum(eventKinds, text, (*uint8)(k), "kind of event")
}

// Event records something that happened in a role. It is formatted only when it is read.
type Event struct {
	Kind   EventKind
	Peer   NodeID // or ""
	Ballot Ballot // or zero
	Slot   Slot   // the first slot concerned, or 0
	Count  int    // how many slots, commands or votes
	Reason Reason // of a refusal
}

// Concerns reports whether the event is about the given slot.
func (e *Event) Concerns(slot Slot) bool {
	if e.Kind == EventAccept || e.Kind == EventAccepted || e.Kind == EventLearn {
		return e.Slot <= slot && slot < e.Slot+Slot(e.Count)
	}
	return e.Slot == slot
}
