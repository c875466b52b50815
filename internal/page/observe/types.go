package observe

import (
	"paxos/client/api"
	"paxos/internal/cluster/diagnose"
	"paxos/paxos"
)

// Update is one message of the feed that keeps the web page up to date. It is either a snapshot, which has every field,
// or a change. A change omits what has not changed, and its Events and Samples are additions.
type Update struct {
	Nodes  []Node      `json:"nodes,omitempty"`
	Events []api.Event `json:"events,omitempty"`
	// Skipped counts the events that Events omits because there were too many, by node and kind.
	Skipped   map[paxos.NodeID]map[string]int `json:"skipped,omitempty"`
	Diagnosis *diagnose.Explanation           `json:"diagnosis,omitempty"`
	Samples   []Sample                        `json:"samples,omitempty"`
	// Deployment describes the platform and the active faults. It is nil if they have not changed.
	Deployment any `json:"place,omitempty"`
}

// unknownKind stands in Update.Skipped for events that a node no longer had.
const unknownKind = "unknown"

func (u *Update) skip(node paxos.NodeID, kind string, n int) {
	if n == 0 {
		return
	}
	if u.Skipped == nil {
		u.Skipped = map[paxos.NodeID]map[string]int{}
	}
	if u.Skipped[node] == nil {
		u.Skipped[node] = map[string]int{}
	}
	u.Skipped[node][kind] += n
}

// Node is the state of a node. It keeps its last values while the node does not answer.
type Node struct {
	ID   paxos.NodeID   `json:"node"`
	Role paxos.RoleName `json:"role"`
	// Unreachable says why the node does not answer, or is "".
	Unreachable string `json:"away,omitempty"`
	// Phase is a proposer's phase, or an acceptor's standing.
	Phase string `json:"phase,omitempty"`
	// Ballot is a proposer's last ballot, or an acceptor's promise.
	Ballot string `json:"ballot,omitempty"`
	// Leader is the proposer that a node takes for the leader. For an acceptor, it is the sender of a recent heartbeat.
	Leader paxos.NodeID `json:"leader,omitempty"`
	// Next is the slot after the last one that the node has proposed, accepted or applied.
	Next paxos.Slot `json:"next"`
	// Held is set for a proposer that POST /hold keeps from campaigning.
	Held bool `json:"held,omitempty"`
	// SilentMillis is how long an acceptor has heard no leader, up to TimeoutMillis, the election timeout. It is 0
	// while heartbeats arrive, so that a healthy node's state does not change.
	SilentMillis  int64 `json:"silent_ms,omitempty"`
	TimeoutMillis int64 `json:"timeout_ms,omitempty"`
}

// Sample has the rates per second (Commands, Slots, Reads) and the mean latencies in milliseconds since the previous
// sample. Choose is the latency of phase 2, Sync that of a disk's sync, and Read that of a read. A latency is nil if
// nothing was measured.
type Sample struct {
	Time     int64    `json:"time"` // in Unix milliseconds
	Commands float64  `json:"commands"`
	Slots    float64  `json:"slots"`
	Reads    float64  `json:"reads"`
	Choose   *float64 `json:"choose_ms"`
	Sync     *float64 `json:"sync_ms"`
	Read     *float64 `json:"read_ms"`
}

// Label is a short description of the value in a vote.
type Label struct {
	Slot   paxos.Slot `json:"slot"`
	Ballot string     `json:"ballot"`
	// Verb, Key, End and Value summarise the first command, as a kv.Gist does. Verb may also be "no-op", or "hidden"
	// for lack of rights.
	Verb  string `json:"verb"`
	Key   []byte `json:"key_base64,omitempty"`
	End   []byte `json:"end_base64,omitempty"`
	Value []byte `json:"value_base64,omitempty"`
	Cut   bool   `json:"cut,omitempty"`  // Value is truncated
	More  int    `json:"more,omitempty"` // further commands in the slot
}

// Labels is the answer to a request for labels.
type Labels struct {
	Labels []Label `json:"labels"`
}
