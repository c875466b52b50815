package wal_test

import (
	"bytes"
	"slices"
	"testing"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/test/support/testutil"
)

// The journal file holds three batches, each the records of one Sync. Each of its sectors is overwritten in turn. The
// reader must also pick the right binding (cluster and disk id) from two candidates.
func TestReadDamagedSegmentLosesOnlyTheDamagedBatch(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	j, _ := mustOpen(t, disk, smallOptions(true))
	batches := [][]string{syncBatch(t, j, 10, 20), syncBatch(t, j, wal.SectorBytes), syncBatch(t, j, 30)}
	testutil.Must(t, j.Close())
	intact := imageOf(t, disk)[segment(1)]
	batchIn := []int{-1, 0, 1, 1, 2} // the batch in each sector; -1 for the header
	for sector, lost := range batchIn {
		content := bytes.Clone(intact)
		copy(content[sector*wal.SectorBytes:], bytes.Repeat([]byte{0xaa}, wal.SectorBytes))
		var got, want []string
		result := wal.ReadDamagedSegment(bytes.NewReader(content), int64(len(content)),
			[]wal.Binding{{Store: 1}, testBinding},
			func(_ int64, kind byte, payload []byte) { got = append(got, formatRecord(kind, payload)) })
		for i, batch := range batches {
			if i != lost {
				want = slices.Concat(want, batch)
			}
		}
		if checkRecordsEqual(t, got, want); result.Binding != testBinding || (result.Damaged > 0) != (lost >= 0) {
			t.Errorf("sector %d overwritten: binding %v, damage count %d; want the test's, and damage only in a batch",
				sector, result.Binding, result.Damaged)
		}
	}
}
