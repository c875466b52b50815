package paxos

import (
	"errors"
	"io"
	"strings"
)

// Local messages pass between the parts of one node. They have no binary form and no endpoint.

// LocalPrefix marks the ids of senders inside a node, such as the handler of an HTTP request.
// No node's id has this prefix.
const LocalPrefix = "local-"

// IsLocal reports whether id belongs to a caller inside this node.
func (id NodeID) IsLocal() bool { return strings.HasPrefix(string(id), LocalPrefix) }

// Directory lists the nodes that gossip has found, and names the presumed leader. It is only a hint
// about whom to ask, and never determines who votes.
type Directory struct {
	Proposers []NodeID
	Acceptors []NodeID
	Learners  []NodeID
	Clients   []NodeID
	Leader    NodeID
}

// Submit hands a user's command to the client service's session.
type Submit struct {
	Key  string
	Body []byte
	// Ticks is how long the user waits for an answer.
	Ticks int
	// NoWait returns the command's name at once; the session still submits the command.
	NoWait bool
	// UntilChosen returns as soon as the command is known to be chosen, without waiting for a learner.
	UntilChosen bool
}

// Settled answers Submit.
type Settled struct {
	Fate    Fate
	Name    CommandName
	Outcome Outcome // if Fate is FateKnown
	// Reason, Answering and Needed explain FateNotApplied. They come from the last Refused.
	Reason    Reason
	Answering int
	Needed    int
	// LearnerTicks is how long the session knew that the command was chosen, and waited for a learner.
	LearnerTicks int
}

// Fate is what a session knows about a command when it must answer the user.
type Fate uint8

const (
	// FateKnown: chosen and applied; Outcome says what it did.
	FateKnown Fate = iota
	// FateNotApplied: every copy was refused before an Accept was sent for it.
	FateNotApplied
	// FateUnknown: a copy may still be chosen. Retry with the same key.
	FateUnknown
	// FatePending: the user did not wait for the outcome (NoWait, UntilChosen).
	FatePending
)

// State is an immutable view of the state machine.
type State interface {
	// Applied returns the first slot that is not in the state.
	Applied() Slot
	// WriteTo writes the whole state. Equal states write equal bytes, unless learner.Config.Checkpoint is set.
	WriteTo(w io.Writer) (int64, error)
}

// ErrNoView is wrapped by the error of a State that cannot be written as a snapshot now, although a later State may be.
var ErrNoView = errors.New("the state machine has no snapshot now")

// ErrMissingValue is wrapped by the error of a state machine that needs a value which is damaged on its disk. Nothing
// has changed, and the same call may succeed after a repair.
var ErrMissingValue = errors.New("a value is damaged")

// Release lets a frozen state free its resources, such as a transaction. Call it when the state has been written, or
// will not be written.
func Release(s State) {
	if r, ok := s.(interface{ Release() }); ok {
		r.Release()
	}
}

// Keeper is the id of the component that stores a learner's snapshots. It runs outside the node's loop and
// replies with messages from this id. On a disk error it ends the process instead of replying.
const Keeper NodeID = LocalPrefix + "keeper"

// SaveSnapshot asks the keeper to store State as the snapshot of slot State.Applied() - 1. Only one
// is saved at a time.
type SaveSnapshot struct {
	Cluster ClusterID
	Config  Stamp
	State   State
	// Interim marks a snapshot that is due by time. The next snapshot replaces it, and it displaces no regular one.
	Interim bool
}

// SnapshotSaved answers a SaveSnapshot or the last WritePart, once the snapshot is synced and read
// back. Slot and Previous are those of the two regular snapshots, or 0.
type SnapshotSaved struct {
	Slot, Previous Slot
	Digest         Digest
	// Interim is the slot of an interim snapshot, which is newer than both, or 0.
	Interim Slot
	// Incomparable means that Digest depends on this learner's settings, so another digest would prove nothing.
	Incomparable bool
	// NoRoom means that the snapshot did not fit on the disk. Older snapshots are unchanged.
	NoRoom bool
	// NoView means that the state returned ErrNoView, or that the keeper has abandoned it for a newer state. Older
	// snapshots are unchanged.
	NoView bool
}

// Newest returns the slot of the newest snapshot of either kind, or 0.
func (s SnapshotSaved) Newest() Slot { return max(s.Slot, s.Interim) }

// SaveOffer asks the keeper to store an offer: a snapshot that exists only for other learners to fetch. It replaces the
// previous offer. Without a State it just removes that offer, and has no answer. No offer survives a restart.
type SaveOffer SaveSnapshot

// OfferSaved answers SaveOffer. If Why is set, there is no offer.
type OfferSaved struct{ Why string }

// ReadPart asks the keeper to read the part of a snapshot that learner To asked for.
type ReadPart struct {
	To    NodeID
	Ask   SnapshotAsk
	Offer bool // read the offer instead of a snapshot
}

// PartRead answers ReadPart.
type PartRead struct {
	To   NodeID
	Part SnapshotPart
}

// WritePart passes the keeper a part of another learner's snapshot. Parts come in order, from
// offset 0 or from where an earlier transfer of the same snapshot stopped.
type WritePart struct {
	From NodeID
	Part SnapshotPart
	// Configuration is the newest known one. The space that a snapshot's files need depends on it.
	Configuration *Configuration
}

// PartWritten answers WritePart. Next is the offset to ask for, or 0 after the last part. After the last part,
// either Damaged says why the snapshot was discarded, or State holds the durable snapshot and a SnapshotSaved has
// already been sent.
type PartWritten struct {
	From    NodeID
	Slot    Slot
	Next    Number
	State   State
	Damaged string
	NoRoom  bool // with Damaged: the snapshot is too large for the disk
	// If values are on disk, a snapshot is a root file and the packs that it names. Total is the size of those packs,
	// and Have is how much of that the keeper has. Both are 0 until the root has arrived. Learners' packs differ, so
	// only From can continue such a transfer.
	Have, Total int64
}

// InstallState gives an empty learner the initial state of a new cluster. The learner must not
// belong to another cluster.
//
// A restore or a recovery begins a new cluster in this way.
type InstallState struct {
	Cluster ClusterID
	Config  Stamp // for the snapshot's header; zero means that of the node's settings
	State   State
	// NamesMembers means that State includes a configuration, as after paxosctl recover.
	NamesMembers bool
}

// StateInstalled answers InstallState once the snapshot is on disk and read back. If Why is set,
// nothing changed.
type StateInstalled struct {
	Slot   Slot
	Digest Digest
	Why    string
}

// AskRead asks a learner to reply once it has applied every write acknowledged so far. At is the
// caller's monotonic clock in nanoseconds, never 0. A bounded read may reuse a quorum's answer up
// to MaxAge nanoseconds old; with MaxAge 0 the read is linearizable.
type AskRead struct {
	At     int64
	MaxAge int64
	Ticks  int // how long the caller waits
	Reads  int // how many reads share the answer, if more than one
}

// ReadIs answers AskRead. If Ready, the state includes every write acknowledged before Since on the
// caller's clock. Otherwise the deadline passed.
type ReadIs struct {
	Ready bool
	Since int64
	// These explain a timeout: too few acceptors answered, or slot Missing is not chosen yet.
	Answering, Needed int
	Missing           Slot // or 0
}

// Clock sends a learner the monotonic time a few times a second, so that a stale read can report its age.
type Clock struct{ At int64 }

// DiskSpace tells an acceptor the state of its disk.
type DiskSpace struct {
	// Full means that the disk is nearly full.
	Full bool
	// Truncate means that the log takes much of the space, so the acceptor should ask learners to
	// take snapshots early. It can then drop the slots that those snapshots include.
	Truncate bool
	// Short means that the disk is short of space, so the acceptor should keep no extra slots for a slow learner (see
	// Kept.Spare).
	Short bool
}

// Gone tells a role that a node's streams have ended and all its known addresses refuse
// connections. It is only a hint, and may be late or wrong.
type Gone struct{ Node NodeID }

// Leave tells an acceptor or learner to leave its cluster permanently, because a recovery is about
// to take its state.
type Leave struct{}

func (Directory) Kind() Kind      { return KindLocal }
func (Submit) Kind() Kind         { return KindLocal }
func (Settled) Kind() Kind        { return KindLocal }
func (SaveSnapshot) Kind() Kind   { return KindLocal }
func (SnapshotSaved) Kind() Kind  { return KindLocal }
func (SaveOffer) Kind() Kind      { return KindLocal }
func (OfferSaved) Kind() Kind     { return KindLocal }
func (ReadPart) Kind() Kind       { return KindLocal }
func (PartRead) Kind() Kind       { return KindLocal }
func (WritePart) Kind() Kind      { return KindLocal }
func (PartWritten) Kind() Kind    { return KindLocal }
func (InstallState) Kind() Kind   { return KindLocal }
func (StateInstalled) Kind() Kind { return KindLocal }
func (AskRead) Kind() Kind        { return KindLocal }
func (ReadIs) Kind() Kind         { return KindLocal }
func (Clock) Kind() Kind          { return KindLocal }
func (DiskSpace) Kind() Kind      { return KindLocal }
func (Gone) Kind() Kind           { return KindLocal }
func (Leave) Kind() Kind          { return KindLocal }
func (Remembered) Kind() Kind     { return KindLocal }

const noBinaryForm = "paxos: a local message has no binary form"

func (Directory) append([]byte) []byte      { panic(noBinaryForm) }
func (Submit) append([]byte) []byte         { panic(noBinaryForm) }
func (Settled) append([]byte) []byte        { panic(noBinaryForm) }
func (SaveSnapshot) append([]byte) []byte   { panic(noBinaryForm) }
func (SnapshotSaved) append([]byte) []byte  { panic(noBinaryForm) }
func (SaveOffer) append([]byte) []byte      { panic(noBinaryForm) }
func (OfferSaved) append([]byte) []byte     { panic(noBinaryForm) }
func (ReadPart) append([]byte) []byte       { panic(noBinaryForm) }
func (PartRead) append([]byte) []byte       { panic(noBinaryForm) }
func (WritePart) append([]byte) []byte      { panic(noBinaryForm) }
func (PartWritten) append([]byte) []byte    { panic(noBinaryForm) }
func (InstallState) append([]byte) []byte   { panic(noBinaryForm) }
func (StateInstalled) append([]byte) []byte { panic(noBinaryForm) }
func (AskRead) append([]byte) []byte        { panic(noBinaryForm) }
func (ReadIs) append([]byte) []byte         { panic(noBinaryForm) }
func (Clock) append([]byte) []byte          { panic(noBinaryForm) }
func (DiskSpace) append([]byte) []byte      { panic(noBinaryForm) }
func (Gone) append([]byte) []byte           { panic(noBinaryForm) }
func (Leave) append([]byte) []byte          { panic(noBinaryForm) }
func (Remembered) append([]byte) []byte     { panic(noBinaryForm) }
