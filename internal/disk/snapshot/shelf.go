package snapshot

import (
	"io"
	"time"

	"paxos/paxos"
)

// Shelf keeps most of a large state in immutable files, so that a save writes only what has changed. The keeper then
// saves a root in place of a snapshot. It never interprets the files. Only its goroutine calls these methods.
type Shelf interface {
	// Stage returns the next root, whose files are durable and were read back. It returns nil if the state is to be
	// saved whole.
	Stage(paxos.State, Pause) (Root, error)
	// Load is the inverse of a Root's Files and WriteTo. It returns a *DamageError if a file is damaged or missing.
	Load(files []File, body io.Reader) (Root, error)
	// Check returns the error that Load would return for these files, without building their state.
	Check(files []File) error
	// Tidy may remove all files but these.
	Tidy(needed []File) error
	// Scan looks for damage in one file, and ScanInterval returns how long to wait before each Scan.
	Scan(Pause) error
	ScanInterval() time.Duration
	// DiskBytes returns the size of all files.
	DiskBytes() int64
	// NewTransfer is called once.
	NewTransfer() Transfer
}

// Transfer sends the files of a Shelf to other learners, and receives theirs. Received files survive a restart.
type Transfer interface {
	// ReadAt fills b from a file of a root. It returns a *DamageError if no copy is intact.
	ReadAt(f File, b []byte, offset int64) error

	// Stock compares the files of another learner's root with the disk.
	Stock([]File, *paxos.Configuration) (Stock, error)
	// Expect removes all received files but these.
	Expect([]File) error
	// Resume returns the offset of the first missing byte of an expected file. It returns f.Size only if the file is
	// synced and verified. If the received bytes are wrong, it removes them, and returns 0 and a *DamageError.
	Resume(f File, pause Pause) (int64, error)
	// WriteAt stores bytes at the offset that Resume has returned.
	WriteAt(f File, b []byte, offset int64) error
	// Load is Shelf.Load for files that Resume has verified. It makes them as durable as Shelf.Stage does.
	Load(files []File, body io.Reader, pause Pause) (Root, error)
}

// Stock compares a root's files with the files on a disk, in bytes.
type Stock struct {
	Present int64
	Needed  int64 // the room for the rest, and for twins
	Useless int64 // received, but not named by this root
}

// Pause is called between the steps of long work, with the bytes written so far. An error ends the work.
type Pause func(written int64) error

// Root is a state on a Shelf. The keeper calls either Commit or Abort.
type Root interface {
	State() paxos.State
	Files() []File
	// WriteTo writes the body. Equal states write equal bodies, whatever their files are, and unequal states do not.
	io.WriterTo
	// Commit says that the root is durable, and the newest.
	Commit()
	// Abort removes the files that Stage has written, or closes those that Load has opened.
	Abort() error
}

// File is a file that a root names. It is in the root's directory.
type File struct {
	Name string // ends in FileSuffix
	Size int64
	Note []byte // what the shelf records about the file in this root
}

// The endings of a shelf's files. A twin is a second copy of the file with the same stem. A part is being received.
const (
	FileSuffix = ".pack"
	TwinSuffix = ".twin"
	PartSuffix = ".part"
)
