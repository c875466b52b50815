package node_test

import (
	"strings"
	"testing"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// limitedDisk is a disk that reports a given number of free bytes.
type limitedDisk struct {
	*memfs.Disk
	free int64
}

func (d *limitedDisk) SpaceOf(string) (wal.Space, error) {
	return wal.Space{Used: 1, Free: d.free}, nil
}

func TestAdmitRefusesAcceptsThatExceedTheLastSegment(t *testing.T) {
	files := &limitedDisk{newMemberDisk(t), 1 << 30}
	disk, _ := open(t, files)
	turn := uint64(0)
	admit := func(size int) error {
		return disk.Admit(turn, envelope(paxos.Accept{Proposals: []paxos.Proposal{{Slot: 1,
			Value: paxos.Value{Commands: []paxos.Command{{Body: []byte(strings.Repeat("x", size))}}}}}}))
	}
	testutil.Must(t, disk.Keep([]paxos.Record{promiseRecord(1)}))
	if err := admit(1 << 20); err != nil {
		t.Errorf("Admit failed although the disk has room for more segments: %v", err)
	}
	files.free = 0
	for n := 2; !disk.Stats().LastSegment; n++ {
		testutil.Must(t, disk.Keep([]paxos.Record{promiseRecord(n)}))
	}
	if err := admit(1 << 20); err == nil {
		t.Error("more than a segment is admitted")
	}
	admitted := 0
	for ; admitted < 100 && admit(100) == nil; admitted++ {
	}
	if admitted == 0 || admitted == 100 {
		t.Errorf("%d proposals of one turn are admitted, want 1 to 99", admitted)
	}
	if err := disk.Admit(turn, envelope(paxos.Kept{})); err != nil {
		t.Errorf("Admit refused a snapshot report, which may free space: %v", err)
	}
	if turn++; admit(100) != nil {
		t.Error("proposals of the last turn still count, although none was written")
	}
	// Whatever was admitted, there must still be room for the floor record, which frees space.
	testutil.Must(t, disk.Keep([]paxos.Record{voteRecord(90, strings.Repeat("x", 100*admitted))}))
	testutil.Must(t, disk.Keep([]paxos.Record{
		paxos.FloorRecord{Floor: 91, Promise: paxos.Ballot{Number: 100, Proposer: "p1", Start: 1}, Position: 99},
	}))
	files.free = 1 << 30
	if err := admit(1 << 20); err != nil {
		t.Errorf("Admit failed after space was freed: %v", err)
	}
	testutil.Must(t, disk.Close())
}
