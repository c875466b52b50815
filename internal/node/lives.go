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

// positionsEvery is how often a LivesFile is written for counts of records alone, which change with each write.
const positionsEvery = 10 * time.Second

// LivesFile has what an acceptor's process has heard of all disks. The acceptor tells that to each proposer and
// learner, so a quorum that includes it refuses an old copy of another disk, also after all nodes have restarted.
//
// Whatever a disk has once reported stays true. So an outdated file raises no false alarm, and no write waits for it.
// It has checksums, because a damaged count would condemn an intact disk.
type LivesFile struct {
	file    snapshot.Single
	stored  []paxos.Remembered
	savedAt time.Time
}

// NewLivesFile does not touch the disk.
func NewLivesFile(fsys wal.FS, dir string) *LivesFile {
	return &LivesFile{file: snapshot.NewSingle(fsys, filepath.Join(dir, "lives"))}
}

// Read returns what the file has. A missing file is empty.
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

// Save writes what was heard of the disks that c lists, if that has changed. Unless isLast is set, new counts of
// records wait for positionsEvery.
func (f *LivesFile) Save(heard []paxos.Remembered, c *paxos.Configuration, isLast bool) error {
	heard = slices.DeleteFunc(heard, func(m paxos.Remembered) bool { return !c.Lists(m.Disk) })
	mayWait := !isLast && time.Since(f.savedAt) < positionsEvery && slices.EqualFunc(heard, f.stored, isSameStart)
	if mayWait || slices.Equal(heard, f.stored) {
		return nil
	}
	if err := f.file.Write(func(to io.Writer) error { return json.NewEncoder(to).Encode(heard) }); err != nil {
		return err
	}
	f.stored, f.savedAt = heard, time.Now()
	return nil
}

func isSameStart(a, b paxos.Remembered) bool {
	a.Life.Position = b.Life.Position
	return a == b
}
