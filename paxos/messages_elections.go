package paxos

// These messages find out whether a leader is alive, and replace it.

// Survey asks an acceptor for its identity and when it last heard a leader. It changes no state.
type Survey struct {
	// Question numbers the survey. The answer repeats it.
	Question Number `json:"question"`
}

// Surveyed answers Survey.
type Surveyed struct {
	Question Number   `json:"question"`
	Standing Standing `json:"standing"`
	// Why explains why the acceptor does not vote, or is "".
	Why   string  `json:"why"`
	Store StoreID `json:"store"`
	Life  Life    `json:"life"`
	// Stores lists the disks of the cluster's first members.
	Stores []StoreOf `json:"stores"`
	// Promise is the highest ballot the acceptor promised or accepted.
	Promise Ballot `json:"promise"`
	// Led is the ballot of the last leader from which the acceptor received a message. Silent is the number of ticks
	// since then (or since the acceptor started), or NobodyListens.
	Led    Ballot `json:"led"`
	Silent uint32 `json:"silent"`
	// All slots below Chosen are known to be chosen, and all below Floor are truncated.
	Chosen Slot `json:"chosen"`
	Floor  Slot `json:"floor"`
	// Configuration is the disk's newest configuration, and supersedes Stores. It is nil until the log has one.
	Configuration *Configuration `json:"configuration,omitempty"`
	// History is the end of the acceptor's history, by which nodes detect diverged logs.
	History *History `json:"history,omitempty"`
}

// NobodyListens is the value of Surveyed.Silent when the last leader's port is closed.
const NobodyListens uint32 = 1<<32 - 1

// Heartbeat tells an acceptor that the leader of Ballot is alive, which keeps other proposers from
// campaigning. It does not raise the acceptor's promise.
type Heartbeat struct {
	Ballot Ballot `json:"ballot"`
	// Count numbers the heartbeats, and Heard repeats it. All slots below Chosen are chosen.
	Count  Number `json:"count"`
	Chosen Slot   `json:"chosen"`
}

// Heard answers Heartbeat.
type Heard struct {
	Ballot Ballot  `json:"ballot"`
	Store  StoreID `json:"store"`
	Life   Life    `json:"life"`
	Count  Number  `json:"count"`
	// Full is set if the acceptor's disk is nearly full.
	Full bool `json:"full"`
}

// Handover is a stopping leader's request that another proposer campaign at once. That proposer
// still runs phase 1 (docs/design/protocol.md, Elections).
type Handover struct {
	Ballot Ballot `json:"ballot"`
}
