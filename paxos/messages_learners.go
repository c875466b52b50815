package paxos

// With these messages a learner serves reads, and gets the slots that it has missed.

// Highest asks an acceptor for the highest slot that it has accepted, for a quorum read (Paxos
// Quorum Reads, HotStorage'19, section 3).
type Highest struct {
	// Question numbers the request. The answer repeats it.
	Question Number `json:"question"`
	// History is the end of the learner's history, by which nodes detect diverged logs. If Keep is set, it is the whole
	// history, and the acceptor must store it.
	History *History `json:"history,omitempty"`
	Keep    bool     `json:"keep,omitempty"`
}

// HighestIs answers Highest. Only an acceptor that may vote answers.
type HighestIs struct {
	Question Number  `json:"question"`
	Store    StoreID `json:"store"`
	Life     Life    `json:"life"`
	Slot     Slot    `json:"slot"`
	// Bound is the configuration number in the ballot that the acceptor has promised. It tells a learner whether a
	// later configuration than its own may have chosen values.
	Bound Number `json:"bound,omitempty"`
	// History is the acceptor's history. Contradicts means that the acceptor has voted for a chosen value that the
	// learner's history lacks.
	Contradicts bool     `json:"contradicts,omitempty"`
	History     *History `json:"history,omitempty"`
}

// CatchUp asks for the slots from First on. A learner answers with Chosen, an acceptor with Voted.
type CatchUp struct {
	First Slot `json:"first"`
	// Digests asks an acceptor for its votes without their values.
	Digests bool `json:"digests,omitempty"`
}

// Chosen answers CatchUp with consecutive chosen entries from First on. Watermark is the learner's
// first unapplied slot. Floor is its oldest entry; earlier slots exist only in snapshots.
type Chosen struct {
	First     Slot    `json:"first"`
	Watermark Slot    `json:"watermark"`
	Floor     Slot    `json:"floor"`
	Entries   []Entry `json:"entries"`
	// History is the sender's history, which a quorum has confirmed.
	History *History `json:"history,omitempty"`
}

// Voted answers CatchUp with one page of an acceptor's votes, for slots [First, Next). One vote
// does not make a value chosen: the learner counts these votes like those in Learn.
type Voted struct {
	Store StoreID `json:"store"`
	Life  Life    `json:"life"`
	First Slot    `json:"first"`
	Next  Slot    `json:"next"`
	More  bool    `json:"more"`
	Floor Slot    `json:"floor"`
	Votes []Vote  `json:"votes"`
}

// Finish asks the leader to complete slots [First, Next). A learner sends it when its votes do not
// show which values were chosen.
type Finish struct {
	First Slot `json:"first"`
	Next  Slot `json:"next"`
}
