package node_test

import (
	"testing"

	"paxos/internal/disk/wal/memfs"
	"paxos/internal/node"
	"paxos/paxos"
)

// A restored cluster with one acceptor is formed in one turn. Wherever the power fails, the disk must not hold a
// member's identity without the floor at which its log begins.
func TestRecordsAreDurableInTheirOrder(t *testing.T) {
	floor := paxos.FloorRecord{Floor: 500, Time: 7, Position: 1}
	turn := []paxos.Record{paxos.IdentityRecord{Identity: formingIdentity}, floor,
		paxos.IdentityRecord{Identity: memberIdentity}}
	members := 0
	for name, pick := range crashPolicies() {
		for n := 1; ; n++ {
			disk := memfs.NewWith(dir)
			cutPowerAt(disk, n)
			d, _, err := node.OpenDisk(disk, dir, "a1", smallSegments)
			if err == nil {
				err = d.Keep(turn)
				_ = d.Close()
			}
			disk.Crash(pick)
			_, found, openErr := node.OpenDisk(disk, dir, "a1", smallSegments)
			if openErr != nil || found.Mute != "" {
				t.Fatalf("crash before operation %d, %s survives: %v %s", n, name, openErr, found.Mute)
			}
			if found.Identity.Standing == paxos.Member {
				if members++; len(found.Records) != 1 || found.Records[0] != paxos.Record(floor) {
					t.Fatalf("crash before operation %d, %s survives: a member with the records %+v",
						n, name, found.Records)
				}
			}
			if err == nil {
				break
			}
		}
	}
	if members < len(crashPolicies()) {
		t.Errorf("only %d crashes left a member", members)
	}
}
