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

// damageCase is a small data directory, with an identity file and a journal of three segment files. A batch is the
// records of one Sync. The tests below damage the directory in every possible way. They require this:
//
//   - A flipped byte in any file is refused as damage. It never causes a truncation, not even in the last batch.
//   - A truncated, extended or missing file is refused. Only an empty last segment that no batch names may be missing.
//   - If sectors of the last batch are unwritten, that whole batch is erased, and the journal keeps all others.
//   - If sectors of an earlier batch are unwritten, the journal is refused.
type damageCase struct {
	image       dirImage
	stored      wal.StoredIdentity
	want        []string // the records of all batches
	lastRecords int      // how many of them are in the last batch
	lastFrom    int      // the last batch's first sector in segment 2
	lastTo      int      // the sector after that batch
}

const identityFileName = "identity"

func newDamageCase(t *testing.T) damageCase {
	t.Helper()
	disk := memfs.NewWith(dataDir)
	c := damageCase{stored: wal.StoredIdentity{Format: 1, Starts: 1 << 60, Identity: paxos.Identity{
		Standing: paxos.Member, Cluster: testBinding.Cluster, Node: "acceptor1", Store: testBinding.Store,
		Config: paxos.Seeds{Acceptors: []paxos.NodeID{"acceptor1"}},
		Stores: []paxos.StoreOf{{Acceptor: "acceptor1", Store: testBinding.Store}},
	}}}
	testutil.Must(t, wal.WriteIdentity(disk, dataDir, c.stored))
	j, _ := mustOpen(t, disk, smallOptions(true))
	for _, sizes := range [][]int{{3, 400, 0}, {1000}, {700}, {20}, {5}} {
		c.want = append(c.want, syncBatch(t, j, sizes...)...)
	}
	if j.Position().Segment != 2 {
		t.Fatalf("Position = %+v, want segment 2", j.Position())
	}
	before := j.Stats().WrittenBytes
	c.lastFrom = 3
	c.want = append(c.want, syncBatch(t, j, 300, 0, 900)...)
	c.lastRecords = 3
	c.lastTo = c.lastFrom + int(j.Stats().WrittenBytes-before)/wal.SectorBytes
	c.image = imageOf(t, disk)
	if s := c.image[segment(2)]; len(c.image) != 4 || c.lastTo != 6 ||
		bytes.Equal(s[c.lastFrom*512:c.lastTo*512], make([]byte, 3*512)) ||
		!bytes.Equal(s[c.lastTo*512:], make([]byte, 2*512)) {
		t.Fatalf("the journal does not have the layout that these tests assume")
	}
	return c
}

// open reads the identity and the journal, as a member acceptor does. It skips the identity unless that is the changed
// file.
func (c damageCase) open(t *testing.T, disk *memfs.Disk, changed string) (*wal.Journal, []string, error) {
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
	if !reflect.DeepEqual(stored, c.stored) {
		t.Fatalf("the identity has become %+v", stored)
	}
	return openJournal(disk, smallOptions(false))
}

func TestOpenAcceptsUndamagedFiles(t *testing.T) {
	c := newDamageCase(t)
	_, got, err := c.open(t, c.image.disk(t), identityFileName)
	testutil.Must(t, err)
	checkRecordsEqual(t, got, c.want)
}

func TestOpenRefusesEveryFlippedByte(t *testing.T) {
	c := newDamageCase(t)
	// All cases share one disk, because a refused Open changes nothing.
	disk := c.image.disk(t)
	for name, content := range c.image {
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
				_, _, err := c.open(t, disk, name)
				wantDamage(t, err, name)
			}
		}
		testutil.Must(t, disk.Put(filepath.Join(dataDir, name), content))
	}
	_, got, err := c.open(t, disk, identityFileName)
	testutil.Must(t, err)
	checkRecordsEqual(t, got, c.want)
}

func TestOpenRefusesCutGrownAndMissingFiles(t *testing.T) {
	c := newDamageCase(t)
	for name, content := range c.image {
		for n := range content {
			_, _, err := c.open(t, c.image.with(name, content[:n:n]).disk(t), name)
			wantDamage(t, err, name)
		}
		for _, n := range []int{1, 512, 4096} {
			_, _, err := c.open(t, c.image.with(name, append(bytes.Clone(content), make([]byte, n)...)).disk(t), name)
			wantDamage(t, err, name)
		}
		_, got, err := c.open(t, c.image.with(name, nil).disk(t), name)
		if name == segment(3) && err == nil {
			checkRecordsEqual(t, got, c.want)
			continue
		}
		wantDamage(t, err, name)
	}
}

func TestOpenErasesTornLastBatch(t *testing.T) {
	c := newDamageCase(t)
	for lost := 1; lost < 1<<(c.lastTo-c.lastFrom); lost++ {
		content := c.image[segment(2)]
		for i := range c.lastTo - c.lastFrom {
			if lost>>i&1 == 1 {
				content = withZeroSector(content, c.lastFrom+i)
			}
		}
		im := c.image.with(segment(2), content)
		disk := im.disk(t)
		j, got := mustOpen(t, disk, smallOptions(false))
		want := slices.Clone(c.want[:len(c.want)-c.lastRecords])
		checkRecordsEqual(t, got, want)
		if tail := imageOf(t, disk)[segment(2)][c.lastFrom*512:]; !bytes.Equal(tail, make([]byte, len(tail))) {
			t.Fatalf("sectors %b lost: the torn batch was not removed", lost)
		}
		want = append(want, syncBatch(t, j, 50)...)
		_, got = mustOpen(t, disk, smallOptions(false))
		checkRecordsEqual(t, got, want)

		// Also flip each byte in the rest of the batch.
		for at := c.lastFrom * 512; at < c.lastTo*512; at++ {
			if content[at] == 0 {
				continue
			}
			flipped := bytes.Clone(content)
			flipped[at] ^= 0xff
			if _, got, err := c.open(t, im.with(segment(2), flipped).disk(t), segment(2)); err == nil {
				checkRecordsEqual(t, got, c.want[:len(c.want)-c.lastRecords])
			}
		}
	}
}

func TestOpenRefusesUnwrittenSectorsBeforeLastBatch(t *testing.T) {
	c := newDamageCase(t)
	for _, name := range []string{segment(1), segment(2)} {
		for sector := range 8 {
			content := c.image[name]
			gone := withZeroSector(content, sector)
			if bytes.Equal(gone, content) || name == segment(2) && sector >= c.lastFrom {
				continue
			}
			_, _, err := c.open(t, c.image.with(name, gone).disk(t), name)
			wantDamage(t, err, name)
			// Repeat with the rest of that segment cleared too.
			clear(gone[sector*512:])
			if name == segment(1) {
				_, _, err = c.open(t, c.image.with(name, gone).disk(t), name)
				wantDamage(t, err, "")
			}
		}
	}
}
