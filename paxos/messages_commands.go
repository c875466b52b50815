package paxos

// These messages carry commands to the leader, and their outcomes back.

// Propose sends commands to the leader. The sender gives each Propose a number, Attempt. A Refused carries the
// Attempt of the Propose that it answers.
type Propose struct {
	Attempt  Number    `json:"attempt"`
	Commands []Command `json:"commands"`
	// Forward asks a proposer that does not lead to send the message on towards the leader, instead of refusing it.
	Forward bool `json:"forward,omitempty"`
}

// Proposed answers Propose once the commands are chosen.
type Proposed struct {
	Placed []Placed `json:"placed"`
}

// Placed says where a command was chosen. Session and Sequence name the command, and Position is its index among the
// commands of Slot.
type Placed struct {
	Session  SessionID `json:"session"`
	Sequence Sequence  `json:"sequence"`
	Slot     Slot      `json:"slot"`
	Position uint32    `json:"position"`
}

// Refused answers Propose for commands that the proposer rejects or abandons. Unless Uncertain is
// set, no Accept was sent for them in this attempt.
type Refused struct {
	Attempt   Number        `json:"attempt"`
	Commands  []CommandName `json:"commands"`
	Reason    Reason        `json:"reason"`
	Uncertain bool          `json:"uncertain"`
	// Leader is the presumed leader, or "" if it is unknown.
	Leader NodeID `json:"leader"`
	// Answering is how many acceptors answer the proposer, and Needed is the quorum size.
	Answering uint32 `json:"answering"`
	Needed    uint32 `json:"needed"`
}

// Notify sends a client service the outcomes of its commands. The sending learner has applied all
// slots below Applied. Every learner sends a Notify, and the client service uses the first to arrive.
type Notify struct {
	Applied  Slot      `json:"applied"`
	Outcomes []Outcome `json:"outcomes"`
}
