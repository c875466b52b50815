package node_test

import (
	"strings"
	"testing"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// tight is a disk that reports a given number of free bytes.
type tight struct {
	*memfs.Disk
	free int64
}

func (d *tight) SpaceOf(string) (wal.Space, error) { return wal.Space{Used: 1, Free: d.free}, nil }

func TestAdmitRefusesAcceptsThatExceedTheLastSegment(t *testing.T) {
	files := &tight{newMember(t), 1 << 30}
	disk, _ := open(t, files)
	turn := uint64(0)
	ask := func(size int) error {
		return disk.Admit(turn, to(paxos.Accept{Proposals: []paxos.Proposal{{Slot: 1, Value: paxos.Value{Commands: []paxos.Command{{Body: []byte(strings.Repeat("x", size))}}}}}}))
	}
	testutil.Must(t, disk.Keep([]paxos.Record{promised(1)}))
	if err := ask(1 << 20); err != nil {
		t.Errorf("there is room for more segments: %v", err)
	}
	files.free = 0
	for n := 2; !disk.Stats().LastSegment; n++ {
		testutil.Must(t, disk.Keep([]paxos.Record{promised(n)}))
	}
	if err := ask(1 << 20); err == nil {
		t.Error("more than a segment is let in")
	}
	let := 0
	for ; let < 100 && ask(100) == nil; let++ {
	}
	if let == 0 || let == 100 {
		t.Errorf("%d proposals of one turn are let in", let)
	}
	if err := disk.Admit(turn, to(paxos.Kept{})); err != nil {
		t.Errorf("a report that may make room: %v", err)
	}
	if turn++; ask(100) != nil {
		t.Error("nothing was written in the last turn, and it took room")
	}
	// Whatever was admitted, there must still be room for the floor record, which frees space.
	testutil.Must(t, disk.Keep([]paxos.Record{accepted(90, strings.Repeat("x", 100*let))}))
	testutil.Must(t, disk.Keep([]paxos.Record{
		paxos.FloorRecord{Floor: 91, Promise: paxos.Ballot{Number: 100, Proposer: "p1", Start: 1}, Position: 99},
	}))
	files.free = 1 << 30
	if err := ask(1 << 20); err != nil {
		t.Errorf("there is room again: %v", err)
	}
	testutil.Must(t, disk.Close())
}
