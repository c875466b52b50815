package node_test

import (
	"testing"

	"paxos/internal/disk/wal/memfs"
	"paxos/internal/node"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// Seeds are the lists of members that a node is started with. An operator who corrects them before init must not need a
// new directory.
func TestLearnerDiskTakesOtherSeedsUntilItHasACluster(t *testing.T) {
	disk := memfs.NewWith(dir)
	open := func(acceptors ...paxos.NodeID) (*node.LearnerDisk, error) {
		d, _, err := node.OpenLearnerDisk(disk, dir,
			node.LearnerOptions{Node: "l1", FreshStore: 1, Seeds: paxos.Seeds{Acceptors: acceptors}})
		return d, err
	}
	d, err := open("a1")
	testutil.Must(t, err)
	testutil.Must(t, d.Close())
	d, err = open("a1", "a2")
	testutil.Must(t, err)
	testutil.Must(t, d.Adopt(paxos.ClusterID{1}), d.Close())
	if _, err := open("a1"); err == nil {
		t.Error("a disk that belongs to a cluster opened with other seeds, want an error")
	}
	d, err = open("a1", "a2")
	testutil.Must(t, err)
	testutil.Must(t, d.Close())
}
