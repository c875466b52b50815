package snapshot

import (
	"io"
	"time"

	"paxos/paxos"
)

// A large state is not saved as one snapshot file. Most of it stays in immutable data files, so that a save writes only
// what has changed. These terms describe that arrangement:
//
//   - The keeper (type Keeper) saves and loads a learner's snapshots. It never interprets the data files.
//   - The shelf writes and reads the data files. Package packs implements it.
//   - A root is the snapshot file that the keeper saves for such a state. It holds a list of data files, and a body:
//     the rest of the state, as the shelf encodes it.
//   - A twin is a second copy of a data file on the same disk. Only clusters with few learners keep twins.

// Shelf manages the data files of a large state. Only the keeper's goroutine calls these methods.
type Shelf interface {
	// Stage writes the data files that a state needs, syncs them and reads them back. It returns the root that lists
	// the state's files, or nil if the keeper should save the state as an ordinary snapshot.
	Stage(paxos.State, Pause) (Root, error)
	// Load rebuilds a root from the list that Root.Files returned and the body that Root.WriteTo wrote. Load returns a
	// *DamageError if a file is damaged or missing.
	Load(files []File, body io.Reader) (Root, error)
	// Check returns the error that Load would return for these files, without building their state.
	Check(files []File) error
	// Tidy may remove any data file that is not in needed.
	Tidy(needed []File) error
	// Scan looks for damage in one file, and ScanInterval returns how long to wait before each Scan.
	Scan(Pause) error
	ScanInterval() time.Duration
	// DiskBytes returns the size of all files.
	DiskBytes() int64
	// NewTransfer returns the Transfer for this shelf's files. The keeper calls it once, when it starts.
	NewTransfer() Transfer
}

// Transfer sends the files of a Shelf to other learners, and receives theirs. Received files survive a restart.
type Transfer interface {
	// ReadAt fills b from a file of a root. It returns a *DamageError if no copy is intact.
	ReadAt(f File, b []byte, offset int64) error

	// Inventory returns how much of the files of another learner's root is on this disk already. The configuration
	// decides whether the files need twins.
	Inventory([]File, *paxos.Configuration) (Inventory, error)
	// Expect announces the files to be received, and removes all other received files.
	Expect([]File) error
	// Resume returns the offset of the first missing byte of an expected file. It returns f.Size only if the file is
	// synced and verified. If the received bytes are wrong, it removes them, and returns 0 and a *DamageError.
	Resume(f File, pause Pause) (int64, error)
	// WriteAt stores bytes at the offset that Resume has returned.
	WriteAt(f File, b []byte, offset int64) error
	// Load is Shelf.Load for files that Resume has verified. It makes them as durable as Shelf.Stage does.
	Load(files []File, body io.Reader, pause Pause) (Root, error)
}

// Inventory compares a root's files with the files on a disk, in bytes.
type Inventory struct {
	Present   int64 // bytes of the root's files that are on the disk already
	Needed    int64 // free space needed for the missing bytes, and for missing twins
	Unrelated int64 // bytes received earlier for files that this root does not list
}

// Pause is called between the steps of long work, with the bytes written so far. An error ends the work.
type Pause func(written int64) error

// Root is a state together with the list of its data files. The keeper calls either Commit or Abort.
type Root interface {
	State() paxos.State
	Files() []File
	// WriteTo writes the root's body. Two bodies are equal exactly if their states are equal, even if the states are
	// divided into different files. So learners can compare their states by their bodies.
	io.WriterTo
	// Commit tells the shelf that this root is durable, and is now the newest root.
	Commit()
	// Abort removes the files that Stage has written, or closes those that Load has opened.
	Abort() error
}

// File describes a data file that a root lists. The file is in the root's directory.
type File struct {
	Name string // ends in FileSuffix
	Size int64
	Note []byte // the shelf's metadata about the file, which is stored in the root
}

// The endings of a shelf's files. A twin has the name of its original, apart from the ending. A part is a file that is
// being received.
const (
	FileSuffix = ".pack"
	TwinSuffix = ".twin"
	PartSuffix = ".part"
)
