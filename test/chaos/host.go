//go:build linux

package chaos

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/chaos/lossfs"
)

// host is an address and a disk, for one node of a role at a time. The next node may have another id, as a pod may get
// the address of a deleted pod.
type host struct {
	name string
	role paxos.RoleName
	data string       // the data directory, "" if the role has none
	disk *lossfs.Disk // holds data; nil if data is an ordinary directory
}

// makeSingleNodes describes the first ten nodes, each on its own host.
func (c *cluster) makeSingleNodes(o Options) error {
	if err := c.makeHosts(o); err != nil {
		return err
	}
	for _, seed := range c.seeds {
		program := o.Program
		if o.Release != "" && seed.ID == nodeID(seed.Role, 1) {
			program = o.Release
		}
		c.add(c.newNode(seed.ID, c.freeHosts(seed.Role)[0], program))
	}
	return nil
}

// makeHosts creates the network and the disks, and assigns ids and addresses to the initial nodes (c.seeds).
func (c *cluster) makeHosts(o Options) (err error) {
	var names []string
	for _, n := range roleCounts {
		if !o.Members {
			n.spare = 0
		}
		for range n.count + n.spare {
			h := &host{name: "host" + strconv.Itoa(len(names)+1), role: n.role}
			c.hosts, names = append(c.hosts, h), append(names, h.name)
		}
	}
	if c.network, err = newNetwork(o.hasFault("cut"), names); err != nil {
		return err
	}
	for _, n := range roleCounts {
		for i, h := range c.freeHosts(n.role)[:n.count] {
			seed := local.Node{ID: nodeID(n.role, i+1), Role: n.role}
			seed.Address, seed.Gossip = c.network.addresses(h.name)
			c.seeds = append(c.seeds, seed)
		}
	}
	for _, h := range c.hosts {
		if h.role != paxos.AcceptorRole && h.role != paxos.LearnerRole {
			continue
		}
		if err := c.makeDisk(h, o); err != nil {
			return err
		}
	}
	return nil
}

// makeDisk makes a host's data directory, on a disk that can fail if the faults need one.
func (c *cluster) makeDisk(h *host, o Options) (err error) {
	h.data = filepath.Join(c.dir, "data", h.name)
	if o.hasFault("disk") || o.hasFault("slow") || o.hasFault("power") {
		h.disk, err = lossfs.Mount(h.data)
		return err
	}
	return os.MkdirAll(h.data, 0o700)
}

// freeHosts returns the hosts of a role that have no node in service.
func (c *cluster) freeHosts(role paxos.RoleName) []*host {
	nodes := c.nodesOf(role)
	return slices.DeleteFunc(slices.Clone(c.hosts), func(h *host) bool {
		return h.role != role || slices.ContainsFunc(nodes, func(n *node) bool { return n.host == h })
	})
}

// files are the contents of a data directory, by their paths in it.
type files map[string][]byte

// readFiles reads the data directory. No node may be in service on the host.
func (h *host) readFiles() (files, error) {
	if h.disk != nil {
		return h.disk.Files()
	}
	all, dir := files{}, os.DirFS(h.data)
	return all, fs.WalkDir(dir, ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			all[name], err = fs.ReadFile(dir, name)
		}
		return err
	})
}

// setFiles replaces the data directory's contents with these files. No node may be in service on the host.
func (h *host) setFiles(all files) error {
	if h.disk != nil {
		return h.disk.SetFiles(all)
	}
	err := errors.Join(os.RemoveAll(h.data), os.Mkdir(h.data, 0o700))
	for name, content := range all {
		path := filepath.Join(h.data, name)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600))
	}
	return err
}
