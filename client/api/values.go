package api

import (
	"encoding/json"
	"strings"

	"paxos/paxos"
)

// Sent says where in the log Client.Send has put a value.
type Sent struct {
	// Slot and Position locate the value in the log. A send repeated under the same key returns the
	// place of the first.
	Slot     paxos.Slot `json:"slot"`
	Position uint32     `json:"position"`
	// Session and Sequence identify the command, for OutcomeOf. Key is its idempotency key, or "".
	Session  paxos.SessionID `json:"session"`
	Sequence paxos.Sequence  `json:"sequence"`
	Key      string          `json:"key,omitempty"`
	// Status is "applied", or "pending" with NoWait.
	Status string `json:"status"`
	// Outcome is the URL path of the command's outcome.
	Outcome string `json:"outcome"`
	// Client is the client service that answered.
	Client paxos.NodeID `json:"client"`
	// Revision is the store's revision after the send. SessionToken, passed to SessionAfter, makes
	// a later read see the send. Both are empty while it is pending.
	Revision     paxos.Number `json:"revision,omitempty"`
	SessionToken string       `json:"session_token,omitempty"`
}

// Value is a value and its place in the log.
type Value struct {
	Slot     paxos.Slot `json:"slot"`
	Position uint32     `json:"position"`
	Value    string     `json:"value"`
}

// Page is a page of values in log order.
type Page struct {
	Values []Value `json:"values"`
	// More reports whether more values follow, starting at Next.
	More bool   `json:"more"`
	Next Cursor `json:"next"`
	// Applied is the learner's applied watermark: it has applied every lower slot.
	Applied paxos.Slot `json:"applied_watermark"`
	// Count is the total number of values at this learner.
	Count paxos.Number `json:"count"`
	// Consistency is the read's guarantee. It is "stale" if no quorum has answered. NotCaughtUp is as in [Freshness].
	Consistency string       `json:"consistency"`
	NotCaughtUp bool         `json:"not_caught_up,omitempty"`
	Learner     paxos.NodeID `json:"learner"`
}

// Cursor is a place in the log: the Position-th command of a slot.
type Cursor struct {
	Slot     paxos.Slot `json:"slot"`
	Position uint32     `json:"position"`
}

// Outcome says what happened to a command.
type Outcome struct {
	// Status is one of:
	//   - "applied": the command took effect.
	//   - "failed": it is in the log but changed nothing. Result says why.
	//   - "burnt": Burn came first, so it never takes effect.
	//   - "confirmed": its client service no longer needed the outcome, so the cluster forgot it.
	//     The command will not take effect from now on.
	//   - "key-reused": its idempotency key belongs to another command.
	//   - "partly": it is a bundle of puts. Those without an idempotency key took effect, and some
	//     others did not; ask for each by its key.
	//   - "expired": its session is not open at that learner, either not yet or no longer. If the
	//     session has ended, the outcome is forgotten. After a Burn it will not take effect.
	//   - "not-seen": the learner has not applied it, but a copy may still be on its way.
	Status   string          `json:"status"`
	Slot     paxos.Slot      `json:"slot,omitempty"`
	Position uint32          `json:"position"`
	Session  paxos.SessionID `json:"session,omitempty"`
	Sequence paxos.Sequence  `json:"sequence,omitempty"`
	Applied  paxos.Slot      `json:"applied_watermark,omitempty"`
	Learner  paxos.NodeID    `json:"learner,omitempty"`
	// Revision is the store's revision after an applied command. Result is its result as JSON: a
	// Written, Leased or Placed without the Command fields, or a Problem. A bundle of puts has
	// neither.
	Revision paxos.Number    `json:"revision,omitempty"`
	Result   json.RawMessage `json:"result,omitempty"`
}

// Responses are the outcomes that learners reported to a client service.
type Responses struct {
	Responses []Response `json:"responses"`
}

// Response is one report of one learner.
type Response struct {
	Learner  paxos.NodeID    `json:"learner"`
	Session  paxos.SessionID `json:"session"`
	Sequence paxos.Sequence  `json:"sequence"`
	Status   string          `json:"status"`
	Slot     paxos.Slot      `json:"slot"`
	Position uint32          `json:"position"`
}

// Problem is an error response of the REST API (RFC 9457, application/problem+json).
type Problem struct {
	Type   string `json:"type"`
	Title  string `json:"title"`
	Status int    `json:"status"`
	Detail string `json:"detail"`
	// Hint says what to do.
	Hint string `json:"hint,omitempty"`
	// The remaining fields are set where they apply.
	Leader    paxos.NodeID     `json:"leader,omitempty"`
	Address   string           `json:"address,omitempty"`
	Answering *int             `json:"acceptors_answering,omitempty"`
	Needed    *int             `json:"acceptors_needed,omitempty"`
	Session   *paxos.SessionID `json:"session,omitempty"`
	Sequence  *paxos.Sequence  `json:"sequence,omitempty"`
	Key       string           `json:"key,omitempty"`
	Outcome   string           `json:"outcome,omitempty"`
	// Current is the current key after a failed condition, or nil if the key does not exist.
	Current *KV `json:"current,omitempty"`
}

func (p *Problem) Error() string {
	text := p.Detail
	if p.Current != nil {
		text += "; " + p.Current.describeCurrent()
	}
	if p.Hint != "" {
		return text + " (" + p.Hint + ")"
	}
	return text
}

// ProblemPrefix begins the Type of each problem that a node reports.
const ProblemPrefix = "urn:paxos:"

// Kind returns Type without its prefix, such as "fenced" for "urn:paxos:fenced". It returns "" if
// the problem did not come from a node.
func (p *Problem) Kind() string {
	kind, found := strings.CutPrefix(p.Type, ProblemPrefix)
	if !found {
		return ""
	}
	return kind
}

// Coverage returns the session token and a slot. A read with that token sees all slots below that slot.
func (f Freshness) Coverage() (token string, below paxos.Slot) { return f.SessionToken, f.Applied }

// Coverage returns the session token and a slot. A read with that token sees all slots below that slot.
func (c Command) Coverage() (token string, below paxos.Slot) { return c.SessionToken, c.Slot + 1 }

// PastRevision is the answer to GET /revision.
type PastRevision struct {
	// Past lies the requested number of revisions before the store's revision. Skipped revisions do not count. If the
	// history is shorter, Past is the oldest revision that can still be read.
	Past paxos.Number `json:"past"`
	Freshness
}

// Compacted says how much history is left after Client.Compact.
type Compacted struct {
	// Revision is the store's revision, and Compacted the oldest one that can still be read.
	Revision  paxos.Number `json:"revision"`
	Compacted paxos.Number `json:"compacted"`
	Command
}
