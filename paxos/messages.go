package paxos

// Message is implemented by the structs in this file, routes.go and local.go. Refusals are messages too, not
// errors.
type Message interface {
	Kind() Kind
	append(b []byte) []byte
}

// Survey asks an acceptor for its identity and when it last heard a leader. It changes no state.
type Survey struct {
	Question Number `json:"question"`
}

// Surveyed answers Survey.
type Surveyed struct {
	Question Number   `json:"question"`
	Standing Standing `json:"standing"`
	// Why explains why the acceptor does not vote, or is "".
	Why    string    `json:"why"`
	Store  StoreID   `json:"store"`
	Life   Life      `json:"life"`
	Stores []StoreOf `json:"stores"`
	// Promise is the highest ballot the acceptor promised or accepted.
	Promise Ballot `json:"promise"`
	// Led is the ballot of the last leader heard. Silent is the number of ticks since then (or
	// since the acceptor started), or NobodyListens.
	Led    Ballot `json:"led"`
	Silent uint32 `json:"silent"`
	// All slots below Chosen are known to be chosen, and all below Floor are truncated.
	Chosen Slot `json:"chosen"`
	Floor  Slot `json:"floor"`
	// Configuration is the disk's newest configuration, and supersedes Stores. It is nil until the log has one.
	Configuration *Configuration `json:"configuration,omitempty"`
	// History is the end of the acceptor's history.
	History *History `json:"history,omitempty"`
}

// Configured announces a configuration from the log.
type Configured struct {
	Configuration *Configuration `json:"configuration"`
}

// NobodyListens is the value of Surveyed.Silent when the last leader's port is closed.
const NobodyListens uint32 = 1<<32 - 1

// Prepare is phase 1a for all slots from First on. It asks an acceptor to refuse lower ballots and
// to report what it has accepted (Paxos Made Simple, section 3). A repeated Prepare with a higher
// First asks for the next page.
type Prepare struct {
	Ballot Ballot `json:"ballot"`
	First  Slot   `json:"first"`
}

// Promise is one page of phase 1b: the entries accepted in slots [First, Next). More is set if
// pages follow. Slots below Floor were chosen and then truncated.
type Promise struct {
	Ballot  Ballot  `json:"ballot"`
	Store   StoreID `json:"store"`
	Life    Life    `json:"life"`
	First   Slot    `json:"first"`
	Next    Slot    `json:"next"`
	More    bool    `json:"more"`
	Floor   Slot    `json:"floor"`
	Chosen  Slot    `json:"chosen"`
	Time    LogTime `json:"time"`
	Entries []Entry `json:"entries"`
	// History is the end of the acceptor's history.
	History *History `json:"history,omitempty"`
}

// Accept is phase 2a for several slots under one ballot. Chosen is the leader's chosen watermark: all slots below it
// are chosen.
type Accept struct {
	Ballot    Ballot     `json:"ballot"`
	Chosen    Slot       `json:"chosen"`
	Proposals []Proposal `json:"proposals"`
}

// Accepted is phase 2b, sent to the leader: the slots are durably accepted under Ballot.
type Accepted struct {
	Ballot Ballot  `json:"ballot"`
	Store  StoreID `json:"store"`
	Life   Life    `json:"life"`
	Slots  []Slot  `json:"slots"`
}

// Nack refuses a Prepare, an Accept or a Heartbeat.
type Nack struct {
	// Ballot and Slot come from the refused message. Slot is 0 if no single slot is at fault.
	Ballot Ballot `json:"ballot"`
	Slot   Slot   `json:"slot"`
	Reason Reason `json:"reason"`
	// Promise and Floor are the acceptor's own.
	Promise Ballot `json:"promise"`
	Floor   Slot   `json:"floor"`
}

// Heartbeat tells an acceptor that the leader of Ballot is alive, which keeps other proposers from
// campaigning. It does not raise the acceptor's promise.
type Heartbeat struct {
	Ballot Ballot `json:"ballot"`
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

// Highest asks an acceptor for the highest slot that it has accepted, for a quorum read (Paxos
// Quorum Reads, HotStorage'19, section 3).
type Highest struct {
	Question Number `json:"question"`
	// History is the end of the learner's history. If Keep is set it is the whole, and the acceptor is to store it.
	History *History `json:"history,omitempty"`
	Keep    bool     `json:"keep,omitempty"`
}

// HighestIs answers Highest. Only an acceptor that may vote answers.
type HighestIs struct {
	Question Number  `json:"question"`
	Store    StoreID `json:"store"`
	Life     Life    `json:"life"`
	Slot     Slot    `json:"slot"`
	// Bound is the configuration number of the acceptor's promise.
	Bound Number `json:"bound,omitempty"`
	// History is the acceptor's. Contradicts means that it has voted for a chosen value that the learner's lacks.
	Contradicts bool     `json:"contradicts,omitempty"`
	History     *History `json:"history,omitempty"`
}

// Learn sends an acceptor's new votes to a learner.
type Learn struct {
	Store StoreID `json:"store"`
	Life  Life    `json:"life"`
	Votes []Vote  `json:"votes"`
}

// CatchUp asks for the slots from First on. A learner answers with Chosen, an acceptor with Voted.
type CatchUp struct {
	First Slot `json:"first"`
	// Digests asks an acceptor for its votes without their values. It is never set before FlowVersion.
	Digests bool `json:"digests,omitempty"`
}

// Chosen answers CatchUp with consecutive chosen entries from First on. Watermark is the learner's
// first unapplied slot. Floor is its oldest entry; earlier slots exist only in snapshots.
type Chosen struct {
	First     Slot    `json:"first"`
	Watermark Slot    `json:"watermark"`
	Floor     Slot    `json:"floor"`
	Entries   []Entry `json:"entries"`
	// History is the sender's. A quorum has vouched for it.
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

// Propose sends commands to the leader. The sender gives each Propose a number, Attempt. A Refused carries the
// Attempt of the Propose that it answers.
type Propose struct {
	Attempt  Number    `json:"attempt"`
	Commands []Command `json:"commands"`
	// Forward asks a proposer that does not lead to send the message on towards the leader, instead of refusing it.
	// It is never set before RoutesVersion.
	Forward bool `json:"forward,omitempty"`
}

// Proposed answers Propose once the commands are chosen.
type Proposed struct {
	Placed []Placed `json:"placed"`
}

// Placed is where a command was chosen.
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

// Handover is a stopping leader's request that another proposer campaign at once. That proposer
// still runs phase 1 (docs/design/protocol.md, Elections).
type Handover struct {
	Ballot Ballot `json:"ballot"`
}

// Init asks to initialise the cluster. It is idempotent.
type Init struct{}

// Initialised answers Init.
type Initialised struct {
	Progress Progress `json:"progress"`
	// Cluster is "current" in JSON, because the header uses "cluster".
	Cluster ClusterID `json:"current"`
	// Waiting lists the acceptors that have not answered yet.
	Waiting []NodeID `json:"waiting"`
	// Why explains why the cluster cannot be initialised, or is "".
	Why string `json:"why"`
}

// Form asks a blank acceptor to join a new cluster. If NewCluster is zero, Form only asks for the
// acceptor's Standing: the membership state of its disk.
type Form struct {
	NewCluster ClusterID `json:"new_cluster"`
	NewConfig  Seeds     `json:"new_config"`
}

// Formed answers Form and Enroll with the acceptor's durable standing.
type Formed struct {
	Standing Standing  `json:"standing"`
	Current  ClusterID `json:"current"`
	Store    StoreID   `json:"store"`
}

// Enroll makes a forming acceptor a member, once all acceptors have formed. Stores lists their disks.
type Enroll struct {
	NewCluster ClusterID `json:"new_cluster"`
	Stores     []StoreOf `json:"stores"`
}

// Begin replaces Init and Form for a cluster that starts from an existing state. The learners hold
// the state before slot First, and log time continues from Time. Any acceptor forwards Begin to the
// first acceptor, which sends it to the others.
type Begin struct {
	NewCluster ClusterID `json:"new_cluster"`
	NewConfig  Seeds     `json:"new_config"`
	First      Slot      `json:"first"`
	Time       LogTime   `json:"time"`
}

// Kept tells an acceptor the slots of a learner's last two snapshots, or 0 for none. Both were synced and read back.
// Store identifies the learner's disk. A snapshot of slot S includes S.
type Kept struct {
	Store    StoreID `json:"store"`
	Last     Slot    `json:"last"`
	Previous Slot    `json:"previous"`
	// Full means that the learner's state is over its limit, so only commands that free space should be admitted.
	// It is never set before MachinesVersion.
	Full bool `json:"full,omitempty"`
	// Spare asks the acceptor to keep up to so many bytes of log for the slowest learner, because the state is costly
	// to fetch. It is 0 before PacksVersion.
	Spare Number `json:"spare,omitempty"`
}

// StateIs sends the digest of a snapshot to the other learners. They all take snapshots at the same
// slots, and equal logs must produce equal digests.
type StateIs struct {
	Slot   Slot   `json:"slot"`
	Digest Digest `json:"digest"`
	// Short means that the sender may be unable to save the next snapshot. It is never set before PacksVersion.
	Short bool `json:"short,omitempty"`
	// Era is the Era.Sum of Slot in the sender's history. It is 0 before RepairVersion.
	Era Number `json:"era,omitempty"`
}

// SnapshotAsk asks a learner for its snapshot of Slot, from byte Offset on. Slot 0 asks for the latest.
type SnapshotAsk struct {
	Slot   Slot   `json:"slot"`
	Offset Number `json:"offset"`
}

// SnapshotPart answers SnapshotAsk. Size and Digest describe the whole snapshot, so that any
// learner that has it can send the rest. Slot 0 means that there is no snapshot. If the snapshot is a root, which
// needs PacksVersion, the offsets from Size on are those of the files that it names.
type SnapshotPart struct {
	Slot   Slot   `json:"slot"`
	Size   Number `json:"size"`
	Digest Digest `json:"digest"`
	Offset Number `json:"offset"`
	Bytes  []byte `json:"bytes"`
	// History is the sender's, and includes that of the snapshot.
	History *History `json:"history,omitempty"`
}
