package crash

import (
	"bytes"
	"errors"
	"io/fs"
	"math/rand/v2"
	"path"
	"slices"
	"strings"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
)

// damage is a change to files that were already durable.
type damage struct {
	kind    string
	files   []string
	content [][]byte // the new content of each file; nil removes the file
	// missing means that the file is removed.
	missing bool
	// unwritten means that a sector of the journal's last batch has its old content again. This is indistinguishable
	// from a power cut during the write.
	unwritten bool
}

// verdict is the result of recovering a damaged disk.
type verdict string

const (
	// sameState means that the node has recovered the state that it had before the damage.
	sameState verdict = "as before"
	// refusedDisk means that the node has noticed the damage, and does not start or does not vote.
	refusedDisk verdict = "refused"
	// refusedFile means that a learner has started without the damaged or missing file.
	refusedFile verdict = "one file refused"
	// lastBatchLost means that an acceptor has dropped its last batch, as after a power cut during that write.
	lastBatchLost verdict = "as if torn"
)

// readAllFiles returns the content of all files of a disk.
func readAllFiles(d *memfs.Disk) (names []string, content map[string][]byte, err error) {
	content = map[string][]byte{}
	names = d.Files()
	for _, name := range names {
		if content[name], err = d.Content(name); err != nil {
			return nil, nil, err
		}
	}
	return names, content, nil
}

// forEachDamage calls try for every damage to a disk, until try returns false: a flipped bit in each byte; each sector
// zeroed, wholly or half; each file truncated at each sector and by one byte, removed, or swapped with each other file
// of its kind. batch is the journal's last write.
func forEachDamage(d *memfs.Disk, batch extent, rng *rand.Rand, try func(damage) bool) error {
	names, content, err := readAllFiles(d)
	if err != nil {
		return err
	}
	for _, name := range names {
		tryFile := func(what string, b []byte, dmg damage) bool {
			dmg.kind, dmg.files, dmg.content = what, []string{name}, [][]byte{b}
			return try(dmg)
		}
		if !forEachBitFlip(content[name], rng, tryFile) || !forEachZeroedSector(name, content[name], batch, tryFile) ||
			!forEachTruncation(content[name], tryFile) || !tryFile("gone", nil, damage{missing: true}) {
			return nil
		}
		for _, other := range names {
			if other <= name || path.Ext(other) != path.Ext(name) || bytes.Equal(content[name], content[other]) {
				continue
			}
			if !try(damage{kind: "swapped", files: []string{name, other},
				content: [][]byte{content[other], content[name]}}) {
				return nil
			}
		}
	}
	return nil
}

func forEachBitFlip(content []byte, rng *rand.Rand, tryFile func(string, []byte, damage) bool) bool {
	for i := range content {
		b := slices.Clone(content)
		b[i] ^= 1 << rng.IntN(8)
		if !tryFile("flip", b, damage{}) {
			return false
		}
	}
	return true
}

func forEachZeroedSector(name string, content []byte, batch extent, tryFile func(string, []byte, damage) bool) bool {
	for from := 0; from < len(content); from += wal.SectorBytes {
		to := min(from+wal.SectorBytes, len(content))
		for _, at := range []int{from, from + (to-from)/2} {
			b := slices.Clone(content)
			clear(b[at:to])
			what := "sector zeroed"
			if at > from {
				what = "sector half zeroed"
			}
			if !bytes.Equal(b, content) && !tryFile(what, b, damage{unwritten: at == from && batch.has(name, from)}) {
				return false
			}
		}
	}
	return true
}

func forEachTruncation(content []byte, tryFile func(string, []byte, damage) bool) bool {
	for to := 0; to < len(content); to += wal.SectorBytes {
		if !tryFile("cut", slices.Clone(content[:to]), damage{}) {
			return false
		}
	}
	return len(content) == 0 || tryFile("cut", slices.Clone(content[:len(content)-1]), damage{})
}

// staleSectors returns each damage that resets one sector of a journal to its content on an earlier disk, as if an
// acknowledged write had never happened.
func staleSectors(before, now *memfs.Disk, batch extent) (list []damage, err error) {
	names, content, err := readAllFiles(now)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		old, err := before.Content(name)
		if !strings.HasSuffix(name, ".wal") || err != nil || len(old) != len(content[name]) {
			continue
		}
		for from := 0; from < len(old); from += wal.SectorBytes {
			was := old[from : from+wal.SectorBytes]
			if bytes.Equal(was, content[name][from:from+wal.SectorBytes]) {
				continue
			}
			b := slices.Clone(content[name])
			copy(b[from:], was)
			list = append(list, damage{kind: "stale sector", files: []string{name}, content: [][]byte{b},
				unwritten: batch.has(name, from) && bytes.Equal(was, make([]byte, wal.SectorBytes))})
		}
	}
	return list, nil
}

// apply durably applies the damage to a copy of a disk.
func (dmg damage) apply(to *memfs.Disk) (*memfs.Disk, error) {
	d := to.Clone()
	d.Crash(memfs.Lose)
	for i, name := range dmg.files {
		if dmg.content[i] != nil {
			if err := d.Put(name, dmg.content[i]); err != nil {
				return nil, err
			}
			continue
		}
		// The file may be gone already: the crash above drops a file whose directory entry was never synced.
		if err := d.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return d, d.SyncDir(dataDir)
}
