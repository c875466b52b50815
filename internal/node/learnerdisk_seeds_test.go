package node_test

import (
	"testing"

	"paxos/internal/disk/wal/memfs"
	"paxos/internal/node"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// An operator who corrects a list before init must not need a new directory.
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
		t.Error("the disk of a cluster takes other seeds")
	}
	d, err = open("a1", "a2")
	testutil.Must(t, err)
	testutil.Must(t, d.Close())
}
