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
	Fresh     bool         `json:"fresh"`    // it does not know yet which acceptors answer
	Retired   bool         `json:"retired"`  // it will not campaign again
	Held      paxos.Number `json:"held_ms"`  // how long it is still kept out of elections
	Moved     paxos.Number `json:"moved_ms"` // how long its switch to a new configuration took
	Acceptors []Seen       `json:"acceptors"`

	// An acceptor has these. Standing is the text of a paxos.Standing.
	Standing string        `json:"standing"`
	Store    paxos.StoreID `json:"store"` // the id of the disk
	Promise  paxos.Ballot  `json:"promise"`
	Floor    paxos.Slot    `json:"floor"`
	Highest  paxos.Slot    `json:"highest"`      // the highest slot with a vote
	Led      paxos.Ballot  `json:"led"`          // the ballot of the last leader that it heard from
	Silent   uint32        `json:"silent_ticks"` // since that leader's last message
	Damaged  bool          `json:"damaged"`

	// A learner has these.
	LogFloor   paxos.Slot    `json:"log_floor"`
	Snapshot   paxos.Slot    `json:"snapshot"`
	Interim    paxos.Slot    `json:"interim_snapshot"`
	Behind     paxos.Slot    `json:"behind_truncated_log"` // the acceptors' floor, if it needs truncated slots
	Fetched    int           `json:"fetched_percent"`      // the progress of a snapshot download
	Lost       paxos.Slot    `json:"damaged_state"`        // not 0 until its damaged state is replaced
	LacksValue bool          `json:"lacks_value"`          // a damaged value blocks the next slot
	Braked     bool          `json:"braked"`               // it applies slowly, because its disk lags
	CaughtUp   bool          `json:"caught_up"`            // it has been up to date since its start
	Left       bool          `json:"left"`                 // it is no longer a member
	Clones     []paxos.Clone `json:"clones"`
	Doubt      string        `json:"history_in_doubt"` // why its log may differ from the quorum's

	// A client service has these.
	Session paxos.SessionID `json:"session"`
	Last    paxos.Sequence  `json:"last_sequence"`
	Pending int             `json:"pending"` // commands that wait for their result
	Unknown int             `json:"unknown"` // commands whose outcome is unknown
	Contact struct {
		Full bool `json:"full"`
	} `json:"contact"` // what it knows of the leader and its quorum
}

// DecodeRoleState decodes the field State of a Health, or of an answer to /view-logs. After an error, the fields that
// could be read are set.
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
