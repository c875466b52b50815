package paxos

// Command is one client operation. The protocol carries Body; the state machine (kv) interprets it.
type Command struct {
	// Session and Sequence name the command. Copies with the same name take effect once, whichever
	// nodes they pass through.
	Session  SessionID `json:"session"`
	Sequence Sequence  `json:"sequence"`
	// The client needs no more answers for sequences below Confirmed, so their results may be forgotten.
	Confirmed Sequence `json:"confirmed"`
	// When the command was first submitted, all slots below Admitted had already been chosen. Admitted is the same in
	// all copies. The state machine detects duplicates with a table of past commands. If the table has forgotten
	// entries from slot Admitted or later, the command may be a duplicate of one of them, so it is refused.
	Admitted Slot `json:"admitted"`
	// Client is the client service that waits for the outcome.
	Client NodeID `json:"client"`
	// Key is the user's idempotency key, if any.
	Key string `json:"key"`
	// Body is the encoded operation.
	Body []byte `json:"body"`
}

// MaxKeyBytes bounds an idempotency key.
const MaxKeyBytes = 256

// CallKeyPrefix marks the idempotency keys that a client library generates for a single call.
// Package rsm remembers fewer of them, and for only 10 minutes of log time instead of 24 hours.
const CallKeyPrefix = "call-"

// CommandName identifies a command without its body.
type CommandName struct {
	Session  SessionID `json:"session"`
	Sequence Sequence  `json:"sequence"`
}

func (c Command) Name() CommandName { return CommandName{c.Session, c.Sequence} }

// Value is the content of a slot: a batch of commands, stamped with the log time.
type Value struct {
	Time     LogTime   `json:"time"`
	Commands []Command `json:"commands"`
	// Began, if not 0, marks the start of the configuration with that number: from this slot on, no
	// older configuration chooses a value. Only a leader sets it.
	Began Number `json:"began,omitempty"`
	// Author identifies the leader that created the value (see History). A leader that proposes the value again keeps
	// it. It is 0 before HistoryVersion.
	Author Number `json:"author,omitempty"`
	// Checksums selects a cheaper Digest for large bodies. Only the Author sets it, from ChecksumsVersion on.
	Checksums bool `json:"checksums,omitempty"`
}

// Counting returns how many user commands a body bundles. A nil Counting counts each body as one.
// It is used only for events and metrics.
type Counting func(body []byte) int

// Of returns the number of user commands in commands.
func (c Counting) Of(commands ...Command) int {
	n := len(commands)
	if c != nil {
		for i := range commands {
			n += c(commands[i].Body) - 1
		}
	}
	return n
}

// IsNoop reports whether v is a no-op: a value without commands, which fills a gap.
func (v Value) IsNoop() bool { return len(v.Commands) == 0 }

// Size estimates the encoded size of v in bytes.
func (v Value) Size() int {
	n := 16
	for i := range v.Commands {
		n += v.Commands[i].Size()
	}
	return n
}

// Size estimates the encoded size of c in bytes.
func (c *Command) Size() int { return 48 + len(c.Client) + len(c.Key) + len(c.Body) }

// Verdict says what happened to a command when its slot was applied.
type Verdict uint8

// A command has an effect only if its verdict is Applied. It then takes effect exactly once.
const (
	// Applied: the command took effect at the outcome's slot and position.
	Applied Verdict = iota
	// Confirmed: a copy of a command that its client has already confirmed. It has no effect, and
	// the original outcome is forgotten.
	Confirmed
	// KeyReused: the idempotency key was used before for another body.
	KeyReused
	// Expired: the command's session is not open.
	Expired
	// Burnt: the key or name was cancelled through the log; the command never takes effect.
	Burnt
	// Late: the command was refused because it may repeat one that the state machine has forgotten (see
	// Command.Admitted). No copy with this name has had an effect.
	Late
)

var verdicts = []string{"applied", "confirmed", "key-reused", "expired", "burnt", "late"}

func (v Verdict) String() string { return enumName(verdicts, int(v)) }

func (v Verdict) MarshalText() ([]byte, error) { return []byte(v.String()), nil }

func (v *Verdict) UnmarshalText(text []byte) error {
	return parseEnum(verdicts, text, (*uint8)(v), "verdict")
}

// Outcome is the result of a command. Every copy of the command gets the same outcome.
type Outcome struct {
	Session  SessionID `json:"session"`
	Sequence Sequence  `json:"sequence"`
	Verdict  Verdict   `json:"verdict"`
	// Slot and Position (from 0) locate where the command took effect or was first refused.
	Slot     Slot   `json:"slot"`
	Position uint32 `json:"position"`
	// Result is the state machine's encoded answer.
	Result []byte `json:"result"`
}
