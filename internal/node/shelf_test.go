package node_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// The acceptor can read back the value of every slot that is not truncated, despite superseded values, new segments and
// restarts.
func TestAcceptedValuesAreReadBack(t *testing.T) {
	read, superseded := 0, 0
	for seed := range uint64(30) {
		rng := rand.New(rand.NewPCG(seed, 8))
		disk := newEmptyMemberDisk(t)
		d, _ := reopen(t, disk, "new")
		floor, last := paxos.Slot(1), map[paxos.Slot]paxos.AcceptedRecord{}
		for n, batch := range randomBatches(rng, 60) {
			testutil.Must(t, d.Keep(batch))
			for _, r := range batch {
				switch r := r.(type) {
				case paxos.FloorRecord:
					floor = r.Floor
				case paxos.AcceptedRecord:
					slot := r.Proposals[0].Slot
					if _, had := last[slot]; had && slot >= floor {
						superseded++
					}
					last[slot] = r
				}
			}
			if rng.IntN(9) == 0 {
				disk.Crash(memfs.Lose)
				d, _ = reopen(t, disk, fmt.Sprintf("seed %d, batch %d", seed, n))
			}
			for slot, r := range last {
				if slot < floor || rng.IntN(4) > 0 {
					continue
				}
				got, err := d.Value(slot, r.Ballot)
				testutil.Must(t, err)
				if got.Digest() != r.Proposals[0].Value.Digest() {
					t.Fatalf("seed %d, batch %d: slot %d holds another value", seed, n, slot)
				}
				read++
			}
		}
		testutil.Must(t, d.Close())
	}
	if read < 2000 || superseded < 100 {
		t.Fatalf("only %d values were read, and %d superseded", read, superseded)
	}
}

// A slow disk may have written thousands of slots in one batch, and a lagging node then asks for all of them, one after
// another.
func TestAdjacentSlotsAreReadTogether(t *testing.T) {
	disk := newEmptyMemberDisk(t)
	d, _ := reopen(t, disk, "new")
	var records []paxos.Record
	for n := range 500 {
		r := voteRecord(2*n+1, string(make([]byte, 1000))).(paxos.AcceptedRecord)
		r.Proposals = append(r.Proposals, paxos.Proposal{Slot: paxos.Slot(2*n + 2), Value: paxos.Value{Time: paxos.LogTime(n)}})
		records = append(records, r)
	}
	testutil.Must(t, d.Keep(records))
	before := disk.Ops()
	for _, r := range records {
		for _, p := range r.(paxos.AcceptedRecord).Proposals {
			got, err := d.Value(p.Slot, r.(paxos.AcceptedRecord).Ballot)
			testutil.Must(t, err)
			if got.Digest() != p.Value.Digest() {
				t.Fatalf("slot %d holds another value", p.Slot)
			}
		}
	}
	if n := disk.Ops() - before; n > 20 {
		t.Errorf("1000 values of one batch took %d operations on the disk", n)
	}
	if _, err := d.Value(3, paxos.Ballot{Number: 999}); err == nil {
		t.Error("Value with the wrong ballot succeeded, want an error")
	}
	testutil.Must(t, d.Close())
}
