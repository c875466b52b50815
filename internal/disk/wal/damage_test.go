package wal_test

import (
	"bytes"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// damageCase is a small directory that the tests below damage in every possible way. They require this:
//
//   - A flipped byte in any file is refused as damage. It never causes a truncation, not even in the last batch.
//   - A truncated, extended or missing file is refused. Only a prepared segment that no batch names may be missing.
//   - If sectors of the last batch are unwritten, that whole batch is erased, and the journal keeps all others.
//   - If sectors of an earlier batch are unwritten, the journal is refused.
type damageCase struct {
	im     dirImage
	stored wal.Stored
	want   []string // the records of all batches
	last   int      // how many of them are in the last batch
	from   int      // the last batch's first sector in segment 2
	to     int      // the sector after that batch
}

const identityFileName = "identity"

func newDamageCase(t *testing.T) damageCase {
	t.Helper()
	disk := memfs.NewWith(dataDir)
	w := damageCase{stored: wal.Stored{Format: 1, Starts: 1 << 60, Identity: paxos.Identity{
		Standing: paxos.Member, Cluster: testBinding.Cluster, Node: "acceptor1", Store: testBinding.Store,
		Config: paxos.Seeds{Acceptors: []paxos.NodeID{"acceptor1"}},
		Stores: []paxos.StoreOf{{Acceptor: "acceptor1", Store: testBinding.Store}},
	}}}
	testutil.Must(t, wal.WriteIdentity(disk, dataDir, w.stored))
	j, _ := mustOpen(t, disk, smallOptions(true))
	for _, sizes := range [][]int{{3, 400, 0}, {1000}, {700}, {20}, {5}} {
		w.want = append(w.want, syncBatch(t, j, sizes...)...)
	}
	if j.Position().Segment != 2 {
		t.Fatalf("position: %+v", j.Position())
	}
	before := j.Stats().WrittenBytes
	w.from = 3
	w.want = append(w.want, syncBatch(t, j, 300, 0, 900)...)
	w.last = 3
	w.to = w.from + int(j.Stats().WrittenBytes-before)/wal.SectorBytes
	w.im = imageOf(t, disk)
	if s := w.im[segment(2)]; len(w.im) != 4 || w.to != 6 || bytes.Equal(s[w.from*512:w.to*512], make([]byte, 3*512)) ||
		!bytes.Equal(s[w.to*512:], make([]byte, 2*512)) {
		t.Fatalf("the journal does not have the layout that these tests assume")
	}
	return w
}

// open reads the identity and the journal, as a member acceptor does. It skips the identity unless that is the changed
// file.
func (w damageCase) open(t *testing.T, disk *memfs.Disk, changed string) (*wal.Journal, []string, error) {
	t.Helper()
	if changed != identityFileName {
		return openJournal(disk, smallOptions(false))
	}
	stored, found, err := wal.ReadIdentity(disk, dataDir)
	if err != nil {
		return nil, nil, err
	}
	if !found {
		if exists, err := wal.Exists(disk, dataDir); err != nil || !exists {
			t.Fatalf("no identity, and Exists says %v, %v", exists, err)
		}
		return nil, nil, fmt.Errorf("identity is damaged at byte 0: it is gone, must not vote: %w", &wal.DamageError{})
	}
	if !reflect.DeepEqual(stored, w.stored) {
		t.Fatalf("the identity has become %+v", stored)
	}
	return openJournal(disk, smallOptions(false))
}

func TestOpenAcceptsUndamagedFiles(t *testing.T) {
	w := newDamageCase(t)
	_, got, err := w.open(t, w.im.disk(t), identityFileName)
	testutil.Must(t, err)
	checkRecordsEqual(t, got, w.want)
}

func TestOpenRefusesEveryFlippedByte(t *testing.T) {
	w := newDamageCase(t)
	// All cases share one disk, because a refused Open changes nothing.
	disk := w.im.disk(t)
	for name, content := range w.im {
		for at := range content {
			// The last mask sets the byte to zero. That would reveal any single byte that can make a written sector
			// look unwritten.
			for _, mask := range []byte{0x01, 0xff, content[at]} {
				flipped := bytes.Clone(content)
				flipped[at] ^= mask
				if mask == 0 {
					continue
				}
				testutil.Must(t, disk.Put(filepath.Join(dataDir, name), flipped))
				_, _, err := w.open(t, disk, name)
				wantDamage(t, err, name)
			}
		}
		testutil.Must(t, disk.Put(filepath.Join(dataDir, name), content))
	}
	_, got, err := w.open(t, disk, identityFileName)
	testutil.Must(t, err)
	checkRecordsEqual(t, got, w.want)
}

func TestOpenRefusesCutGrownAndMissingFiles(t *testing.T) {
	w := newDamageCase(t)
	for name, content := range w.im {
		for n := range content {
			_, _, err := w.open(t, w.im.with(name, content[:n:n]).disk(t), name)
			wantDamage(t, err, name)
		}
		for _, n := range []int{1, 512, 4096} {
			_, _, err := w.open(t, w.im.with(name, append(bytes.Clone(content), make([]byte, n)...)).disk(t), name)
			wantDamage(t, err, name)
		}
		_, got, err := w.open(t, w.im.with(name, nil).disk(t), name)
		if name == segment(3) && err == nil {
			checkRecordsEqual(t, got, w.want)
			continue
		}
		wantDamage(t, err, name)
	}
}

func TestOpenErasesTornLastBatch(t *testing.T) {
	w := newDamageCase(t)
	for lost := 1; lost < 1<<(w.to-w.from); lost++ {
		content := w.im[segment(2)]
		for i := range w.to - w.from {
			if lost>>i&1 == 1 {
				content = withZeroSector(content, w.from+i)
			}
		}
		im := w.im.with(segment(2), content)
		disk := im.disk(t)
		j, got := mustOpen(t, disk, smallOptions(false))
		want := slices.Clone(w.want[:len(w.want)-w.last])
		checkRecordsEqual(t, got, want)
		if tail := imageOf(t, disk)[segment(2)][w.from*512:]; !bytes.Equal(tail, make([]byte, len(tail))) {
			t.Fatalf("sectors %b lost: the torn batch was not removed", lost)
		}
		want = append(want, syncBatch(t, j, 50)...)
		_, got = mustOpen(t, disk, smallOptions(false))
		checkRecordsEqual(t, got, want)

		// Also flip each byte in the rest of the batch.
		for at := w.from * 512; at < w.to*512; at++ {
			if content[at] == 0 {
				continue
			}
			flipped := bytes.Clone(content)
			flipped[at] ^= 0xff
			if _, got, err := w.open(t, im.with(segment(2), flipped).disk(t), segment(2)); err == nil {
				checkRecordsEqual(t, got, w.want[:len(w.want)-w.last])
			}
		}
	}
}

func TestOpenRefusesUnwrittenSectorsBeforeLastBatch(t *testing.T) {
	w := newDamageCase(t)
	for _, name := range []string{segment(1), segment(2)} {
		for sector := range 8 {
			content := w.im[name]
			gone := withZeroSector(content, sector)
			if bytes.Equal(gone, content) || name == segment(2) && sector >= w.from {
				continue
			}
			_, _, err := w.open(t, w.im.with(name, gone).disk(t), name)
			wantDamage(t, err, name)
			// Repeat with the rest of that segment cleared too.
			clear(gone[sector*512:])
			if name == segment(1) {
				_, _, err = w.open(t, w.im.with(name, gone).disk(t), name)
				wantDamage(t, err, "")
			}
		}
	}
}
