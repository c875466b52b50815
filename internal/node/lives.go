package node

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// countSaveInterval is how often a LivesFile is saved if only record counts have changed. Every write changes them.
const countSaveInterval = 10 * time.Second

// LivesFile stores the lives (counts of starts and records) that an acceptor has received for all disks. The acceptor
// passes them on to each proposer and learner. So a quorum that includes this acceptor refuses an old copy of another
// disk, even after all nodes have restarted.
//
// Counts only grow, so an outdated file raises no false alarm, and no write has to wait for the file. The file has
// checksums, because a damaged count would make an intact disk look like a clone.
type LivesFile struct {
	file    snapshot.ChecksummedFile
	stored  []paxos.Remembered
	savedAt time.Time
}

// NewLivesFile returns the LivesFile in dir. It does not touch the disk.
func NewLivesFile(fsys wal.FS, dir string) *LivesFile {
	return &LivesFile{file: snapshot.NewChecksummedFile(fsys, filepath.Join(dir, "lives"))}
}

// Read returns the stored lives. A missing file counts as empty.
func (f *LivesFile) Read() (list []paxos.Remembered, err error) {
	err = f.file.Read(func(from io.Reader) error { return json.NewDecoder(from).Decode(&list) })
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	f.stored = list
	return list, nil
}

// Save writes the lives of the disks that c lists, if they have changed. If only record counts have changed, it writes
// at most once per countSaveInterval, unless isLast is set.
func (f *LivesFile) Save(lives []paxos.Remembered, c *paxos.Configuration, isLast bool) error {
	lives = slices.DeleteFunc(lives, func(m paxos.Remembered) bool { return !c.Lists(m.Disk) })
	mayWait := !isLast && time.Since(f.savedAt) < countSaveInterval && slices.EqualFunc(lives, f.stored, isSameStart)
	if mayWait || slices.Equal(lives, f.stored) {
		return nil
	}
	if err := f.file.Write(func(to io.Writer) error { return json.NewEncoder(to).Encode(lives) }); err != nil {
		return err
	}
	f.stored, f.savedAt = lives, time.Now()
	return nil
}

// isSameStart reports whether a and b differ at most in their record counts.
func isSameStart(a, b paxos.Remembered) bool {
	a.Life.Position = b.Life.Position
	return a == b
}
