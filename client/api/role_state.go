package api

import (
	"encoding/json"
	"fmt"

	"paxos/paxos"
)

// RoleState holds the fields of "state" in a node's /health or /view-logs that programs use. Each role sets only some
// of the fields, and the others stay zero. The Status type in each role's package documents them.
type RoleState struct {
	// Several roles have these.
	Leader        paxos.NodeID         `json:"leader"`
	Chosen        paxos.Slot           `json:"chosen_watermark"`
	Applied       paxos.Slot           `json:"applied_watermark"`
	Configuration *paxos.Configuration `json:"configuration"`
	History       *paxos.History       `json:"history"`

	// A proposer has these.
	Leading   bool         `json:"leading"`
	Phase     string       `json:"phase"`
	Ballot    paxos.Ballot `json:"ballot"`
	Next      paxos.Slot   `json:"next_slot"`
	Answering int          `json:"acceptors_answering"`
	Needed    int          `json:"acceptors_needed"`
	Fresh     bool         `json:"fresh"`
	Retired   bool         `json:"retired"`
	Held      paxos.Number `json:"held_ms"`
	Moved     paxos.Number `json:"moved_ms"`
	Acceptors []Seen       `json:"acceptors"`

	// An acceptor has these. Standing is the text of a paxos.Standing.
	Standing string        `json:"standing"`
	Store    paxos.StoreID `json:"store"`
	Promise  paxos.Ballot  `json:"promise"`
	Floor    paxos.Slot    `json:"floor"`
	Highest  paxos.Slot    `json:"highest"`
	Led      paxos.Ballot  `json:"led"`
	Silent   uint32        `json:"silent_ticks"`
	Damaged  bool          `json:"damaged"`

	// A learner has these.
	LogFloor   paxos.Slot    `json:"log_floor"`
	Snapshot   paxos.Slot    `json:"snapshot"`
	Interim    paxos.Slot    `json:"interim_snapshot"`
	Behind     paxos.Slot    `json:"behind_truncated_log"`
	Fetched    int           `json:"fetched_percent"`
	Lost       paxos.Slot    `json:"damaged_state"`
	LacksValue bool          `json:"lacks_value"`
	Braked     bool          `json:"braked"`
	CaughtUp   bool          `json:"caught_up"`
	Left       bool          `json:"left"`
	Clones     []paxos.Clone `json:"clones"`
	Doubt      string        `json:"history_in_doubt"`

	// A client service has these.
	Session paxos.SessionID `json:"session"`
	Last    paxos.Sequence  `json:"last_sequence"`
	Pending int             `json:"pending"`
	Unknown int             `json:"unknown"`
	Contact struct {
		Full bool `json:"full"`
	} `json:"contact"`
}

// DecodeRoleState reads the State of a Health or of a log. After an error, the fields that could be read are set.
func DecodeRoleState(state any) (s RoleState, _ error) {
	text, err := json.Marshal(state)
	if err == nil {
		err = json.Unmarshal(text, &s)
	}
	if err != nil {
		return s, fmt.Errorf("its state cannot be read: %w", err)
	}
	return s, nil
}

// HasStanding reports whether an acceptor's disk has one of these standings.
func (s *RoleState) HasStanding(standings ...paxos.Standing) bool {
	for _, standing := range standings {
		if s.Standing == standing.String() {
			return true
		}
	}
	return false
}
