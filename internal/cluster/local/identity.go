package local

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"

	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// Dial connects to an address, but fails if the address belongs to a stopped node, because another process must be
// listening there. Unlike a comparison of cluster ids, this check also distinguishes the cluster from a copy of it, and
// works while the cluster has no id or gets a new one. The check comes after connecting: a node that is still running
// then has held its port all along.
func (c *Cluster) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	for _, n := range c.nodes {
		if n.Address == address && c.State(n.ID).Status == Stopped {
			_ = conn.Close()
			return nil, fmt.Errorf("%s is stopped, and another process has its port", n.ID)
		}
	}
	return conn, nil
}

// Disks returns the directories of the acceptors and learners in dir, which may belong to a local cluster, a machine
// or one node.
func Disks(dir string) (disks []string) {
	owners := []string{dir}
	entries, _ := os.ReadDir(filepath.Join(dir, "data")) // only a local cluster has it
	for _, e := range entries {
		owners = append(owners, filepath.Join(dir, "data", e.Name()))
	}
	for _, owner := range owners {
		for _, disk := range []string{owner, filepath.Join(owner, "acceptor"), filepath.Join(owner, "learner")} {
			_, lockErr := os.Stat(filepath.Join(disk, "LOCK"))
			if _, identityErr := os.Stat(filepath.Join(disk, "identity")); lockErr == nil || identityErr == nil {
				disks = append(disks, disk)
			}
		}
	}
	return disks
}

// ClusterOn returns the id that most of the disks have, or zero if all are blank. A disk that cannot be read is an
// error only if no other has an id.
func ClusterOn(disks []string) (id paxos.ClusterID, err error) {
	count := map[paxos.ClusterID]int{}
	for _, disk := range disks {
		stored, _, readErr := wal.ReadIdentity(wal.OS(), disk)
		if err = errors.Join(err, readErr); stored.Cluster.IsZero() {
			continue
		}
		if count[stored.Cluster]++; count[stored.Cluster] > count[id] {
			id = stored.Cluster
		}
	}
	if id.IsZero() {
		return id, err
	}
	return id, nil
}
