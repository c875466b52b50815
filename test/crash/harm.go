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

// harm is damage to a file that was already durable.
type harm struct {
	what    string
	files   []string
	content [][]byte // of each file; nil: the file is gone
	missing bool
	// unwritten means that a sector of the last batch has its old content again. This is indistinguishable from a power
	// cut during the write.
	unwritten bool
}

// verdict is the result of recovering a damaged disk.
type verdict string

const (
	asBefore    verdict = "as before"
	refusedDisk verdict = "refused"
	refusedFile verdict = "one file refused"
	asTorn      verdict = "as if torn"
)

// files returns the content of all files of a disk.
func files(d *memfs.Disk) (names []string, content map[string][]byte, err error) {
	content = map[string][]byte{}
	names = d.Files()
	for _, name := range names {
		if content[name], err = d.Content(name); err != nil {
			return nil, nil, err
		}
	}
	return names, content, nil
}

// harms enumerates all damage to a disk: a flipped bit in each byte; each sector zeroed, wholly or half; each file
// truncated at each sector and by one byte, removed, or replaced by each other file of its kind.
func harms(d *memfs.Disk, batch extent, dice *rand.Rand, try func(harm) bool) error {
	names, content, err := files(d)
	if err != nil {
		return err
	}
	for _, name := range names {
		one := func(what string, b []byte, h harm) bool {
			h.what, h.files, h.content = what, []string{name}, [][]byte{b}
			return try(h)
		}
		if !flips(content[name], dice, one) || !sectors(name, content[name], batch, one) || !cuts(content[name], one) || !one("gone", nil, harm{missing: true}) {
			return nil
		}
		for _, other := range names {
			if other <= name || path.Ext(other) != path.Ext(name) || bytes.Equal(content[name], content[other]) {
				continue
			}
			if !try(harm{what: "swapped", files: []string{name, other}, content: [][]byte{content[other], content[name]}}) {
				return nil
			}
		}
	}
	return nil
}

func flips(content []byte, dice *rand.Rand, one func(string, []byte, harm) bool) bool {
	for i := range content {
		b := slices.Clone(content)
		b[i] ^= 1 << dice.IntN(8)
		if !one("flip", b, harm{}) {
			return false
		}
	}
	return true
}

func sectors(name string, content []byte, batch extent, one func(string, []byte, harm) bool) bool {
	for from := 0; from < len(content); from += wal.SectorBytes {
		to := min(from+wal.SectorBytes, len(content))
		for _, at := range []int{from, from + (to-from)/2} {
			b := slices.Clone(content)
			clear(b[at:to])
			what := "sector zeroed"
			if at > from {
				what = "sector half zeroed"
			}
			if !bytes.Equal(b, content) && !one(what, b, harm{unwritten: at == from && batch.has(name, from)}) {
				return false
			}
		}
	}
	return true
}

func cuts(content []byte, one func(string, []byte, harm) bool) bool {
	for to := 0; to < len(content); to += wal.SectorBytes {
		if !one("cut", slices.Clone(content[:to]), harm{}) {
			return false
		}
	}
	return len(content) == 0 || one("cut", slices.Clone(content[:len(content)-1]), harm{})
}

// stale returns the harms that reset one sector of a journal to its content on an earlier disk, as if an acknowledged
// write had never happened.
func stale(before, now *memfs.Disk, batch extent) (list []harm, err error) {
	names, content, err := files(now)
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
			list = append(list, harm{what: "stale sector", files: []string{name}, content: [][]byte{b},
				unwritten: batch.has(name, from) && bytes.Equal(was, make([]byte, wal.SectorBytes))})
		}
	}
	return list, nil
}

// do durably applies the damage to a copy of a disk.
func (h harm) do(to *memfs.Disk) (*memfs.Disk, error) {
	d := to.Clone()
	d.Crash(memfs.Lose)
	for i, name := range h.files {
		if h.content[i] != nil {
			if err := d.Put(name, h.content[i]); err != nil {
				return nil, err
			}
			continue
		}
		if err := d.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) { // its name was not durable
			return nil, err
		}
	}
	return d, d.SyncDir(dir)
}
