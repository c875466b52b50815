package wal_test

import (
	"bytes"
	"flag"
	"os"
	"path/filepath"
	"testing"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/test/support/testutil"
)

// A journal consists of segment files, and each Sync writes one batch of records, in sectors of 512 bytes. A batch is
// torn if some of its sectors are unwritten. A dirImage maps the names of a directory's files to their content.

var update = flag.Bool("update", false, "write the golden files anew")

// The files in testdata/v1 define format version 1. A release that writes this version must write exactly these bytes,
// and a release that reads it must read these files.
func TestFormatMatchesGoldenFiles(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	testutil.Must(t, wal.WriteIdentity(disk, dataDir, sampleIdentity))
	j, want := mustOpen(t, disk, smallOptions(true))
	for _, sizes := range [][]int{{0, 1, 40}, {1300}, {1300}} {
		want = append(want, syncBatch(t, j, sizes...)...)
	}
	written := imageOf(t, disk)
	recorded := dirImage{}
	for name, content := range written {
		path := filepath.Join("testdata", "v1", name)
		if *update {
			testutil.Must(t, os.WriteFile(path, content, 0o600))
		}
		golden, err := os.ReadFile(path)
		testutil.Must(t, err)
		if !bytes.Equal(golden, content) {
			t.Errorf("%s differs from its golden file", name)
		}
		recorded[name] = golden
	}
	_, got := mustOpen(t, recorded.disk(t), smallOptions(false))
	checkRecordsEqual(t, got, want)
}

// Two journals of one store can diverge, for example after a disk was restored from a copy. A sector of one must not be
// accepted in the other.
func TestSectorOfDivergedJournalIsDamage(t *testing.T) {
	buildSegment := func(first byte) []byte {
		disk := memfs.NewWith(dataDir)
		j, _ := mustOpen(t, disk, smallOptions(true))
		for i, n := range []int{10, 900, 20} {
			payload := testPayload(i, n)
			if i < 2 {
				payload[n-1] = first
			}
			j.Append(1, payload)
			testutil.Must(t, j.Sync())
		}
		return imageOf(t, disk)[segment(1)]
	}
	one, other := buildSegment('x'), buildSegment('y')
	for from := 1; from <= 4; from++ {
		for to := from + 1; to <= 5; to++ {
			mixed := bytes.Clone(one)
			copy(mixed[from*512:to*512], other[from*512:to*512])
			// The second batch has sectors 2 and 3. Sector 2 holds the header, whose checksum covers both.
			if from == 1 && to == 5 || bytes.Equal(mixed, one) {
				continue
			}
			_, _, err := openJournal(dirImage{segment(1): mixed,
				segment(2): emptySegment(t, 2)}.disk(t), smallOptions(false))
			wantDamage(t, err, segment(1))
		}
	}
	for sector := 1; sector <= 4; sector++ { // a sector of the same journal, in another place
		for to := 1; to <= 5; to++ {
			mixed := bytes.Clone(one)
			copy(mixed[to*512:][:512], one[sector*512:])
			if sector != to {
				_, _, err := openJournal(dirImage{segment(1): mixed,
					segment(2): emptySegment(t, 2)}.disk(t), smallOptions(false))
				wantDamage(t, err, segment(1))
			}
		}
	}
}

// Data after a torn batch shows that the batch was not the last, so Open must not erase it.
func TestTornBatchBeforeLastIsDamage(t *testing.T) {
	c := newDamageCase(t) // its last batch has the sectors from lastFrom up to lastTo of segment 2
	next := bytes.Clone(c.image[segment(3)])
	for sector := c.lastFrom; sector < c.lastTo; sector++ {
		torn := c.image.with(segment(2), withZeroSector(c.image[segment(2)], sector))
		for at := c.lastTo; at < 8; at++ { // data later in the same segment
			altered := bytes.Clone(torn[segment(2)])
			copy(altered[at*512:][:512], c.image[segment(2)][c.lastFrom*512:])
			_, _, err := c.open(t, torn.with(segment(2), altered).disk(t), segment(2))
			if sector == c.lastFrom && err == nil {
				continue // this looks like a torn batch whose first sector is missing
			}
			wantDamage(t, err, segment(2))
		}
		for at := 1; at < 8; at++ { // data in the next segment
			altered := bytes.Clone(next)
			copy(altered[at*512:][:512], c.image[segment(2)][c.lastFrom*512:])
			_, _, err := c.open(t, torn.with(segment(3), altered).disk(t), segment(3))
			wantDamage(t, err, segment(3))
		}
	}
}
