package local

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"paxos/internal/disk/wal"
	"paxos/internal/security/tlsnet"
	"paxos/internal/wire/nodeclient"
	"paxos/paxos"
)

// Cluster is a local cluster in a directory. All its state is in that directory, so any number of Cluster values, in
// any number of processes, may manage the same one.
type Cluster struct {
	opts  Options
	nodes []Node

	keepAlive *nodeclient.Client // keeps its connections open; nil before connect
}

// NotFoundError says that the cluster has no such node.
type NotFoundError struct {
	ID    paxos.NodeID
	Known []Node
}

// Error implements error.
func (e *NotFoundError) Error() string {
	ids := make([]string, len(e.Known))
	for i, n := range e.Known {
		ids[i] = string(n.ID)
	}
	return fmt.Sprintf("there is no node %q here; there are %s", string(e.ID), strings.Join(ids, ", "))
}

// New returns the cluster that o describes. It starts no process and writes no file.
func New(o Options) (*Cluster, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	return &Cluster{opts: o, nodes: o.nodes()}, nil
}

// ErrNoDirectory means that a path is not a directory.
var ErrNoDirectory = errors.New("is not a directory")

// LoadOptions returns the options with which the cluster in dir was last started. found is false if it was never
// started.
func LoadOptions(dir string) (o Options, found bool, err error) {
	text, err := os.ReadFile(filepath.Join(dir, optionsFile))
	switch info, statErr := os.Stat(dir); {
	case statErr == nil && !info.IsDir():
		return o, false, fmt.Errorf("%s %w: --data names the directory of a local cluster", dir, ErrNoDirectory)
	case errors.Is(err, fs.ErrNotExist):
		return Options{Dir: dir}, false, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &o)
	}
	if err != nil {
		return o, false, fmt.Errorf("%s cannot be read (it holds only ports and node counts: "+
			"remove it to use the defaults): %w", filepath.Join(dir, optionsFile), err)
	}
	o.Dir = dir
	return o, true, nil
}

const (
	optionsFile = "local.json"
	// addressesFile is for shell scripts: it has a line NAME=HOST:PORT for each node.
	addressesFile = "addresses"
)

// checkNodeCounts refuses a number of machines or acceptors that differs from the last start. These numbers determine
// the cluster's first members, which the acceptors' disks record.
func (c *Cluster) checkNodeCounts() error {
	old, found, err := LoadOptions(c.opts.Dir)
	if err == nil && found && old.Machines != c.opts.Machines {
		err = &ShapeError{c.opts.Dir, old.Machines}
	} else if err == nil && found && old.Acceptors != c.opts.Acceptors {
		err = fmt.Errorf("the cluster in %s has %d acceptors, not %d: a restart cannot change the number, "+
			"because the members are recorded on the acceptors' disks",
			c.opts.Dir, old.Acceptors, c.opts.Acceptors)
	}
	return err
}

// Remove removes nodes from the saved options, and deletes their data directories. The nodes must not be running.
func (c *Cluster) Remove(ids ...paxos.NodeID) error {
	for _, id := range ids {
		if err := os.RemoveAll(c.DataDir(ProcessOf(id))); err != nil {
			return err
		}
	}
	isRemoved := func(id paxos.NodeID) bool { return slices.Contains(ids, id) }
	c.opts.Added = slices.DeleteFunc(slices.Clone(c.opts.Added), isRemoved)
	c.opts.Removed = paxos.Union(c.opts.Removed, ids)
	c.nodes = c.opts.nodes()
	return c.save()
}

// save writes the options and the nodes' addresses into the cluster's directory.
func (c *Cluster) save() error {
	text, err := json.MarshalIndent(c.opts, "", "  ")
	if err != nil {
		return err
	}
	if err := replaceFile(filepath.Join(c.opts.Dir, optionsFile), append(text, '\n'), 0o644); err != nil {
		return err
	}
	var lines strings.Builder
	for _, n := range c.nodes {
		fmt.Fprintf(&lines, "%s=%s\n", n.ID, c.URL(n))
	}
	return replaceFile(filepath.Join(c.opts.Dir, addressesFile), []byte(lines.String()), 0o644)
}

// replaceFile writes a file atomically: a reader sees either the old content or the new.
func replaceFile(path string, content []byte, mode os.FileMode) error {
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*.new")
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	err = errors.Join(err, f.Chmod(mode), f.Close())
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		_ = os.Remove(f.Name())
	}
	return err
}

// Dir returns the absolute path of the cluster's directory.
func (c *Cluster) Dir() string { return c.opts.Dir }

// Nodes lists all nodes, running or not: proposers, acceptors, learners,
// clients.
func (c *Cluster) Nodes() []Node { return append([]Node(nil), c.nodes...) }

// NodesWithRole lists the nodes of a role.
func (c *Cluster) NodesWithRole(role paxos.RoleName) []Node {
	var list []Node
	for _, n := range c.nodes {
		if n.Role == role {
			list = append(list, n)
		}
	}
	return list
}

// Node returns the node with this id, running or not.
func (c *Cluster) Node(id paxos.NodeID) (Node, bool) {
	for _, n := range c.nodes {
		if n.ID == id {
			return n, true
		}
	}
	return Node{}, false
}

// LogFile returns the path of the file that gets a node's standard error.
func (c *Cluster) LogFile(id paxos.NodeID) string {
	return filepath.Join(c.opts.Dir, "log", string(ProcessOf(id))+".log")
}

// DataDir returns the directory of an acceptor's journal, or of a learner's snapshots.
func (c *Cluster) DataDir(id paxos.NodeID) string {
	if machine := id.Machine(); machine != "" {
		return filepath.Join(c.opts.Dir, "data", machine, strings.TrimPrefix(string(id), machine+"-"))
	}
	return filepath.Join(c.opts.Dir, "data", string(id))
}

// selectNodes returns the nodes with these ids, or all nodes if ids is empty.
func (c *Cluster) selectNodes(ids []paxos.NodeID) ([]Node, error) {
	if len(ids) == 0 {
		return c.Nodes(), nil
	}
	var list []Node
	for _, id := range ids {
		n, ok := c.Node(id)
		if !ok {
			return nil, &NotFoundError{id, c.Nodes()}
		}
		list = append(list, n)
	}
	return list, nil
}

// Fresh reports whether no acceptor's disk has ever been written to, and no learner's disk belongs to a cluster. Only
// such a cluster may be initialised without asking the user: an empty disk beside used ones has lost its data.
func (c *Cluster) Fresh() (bool, error) {
	for _, n := range c.NodesWithRole(paxos.AcceptorRole) {
		entries, err := os.ReadDir(c.DataDir(n.ID))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return false, err
		}
		for _, e := range entries {
			// These files do not count: the lock and the file with the TLS requirement, which a node writes before it
			// forms a cluster, and the lost+found of a new ext4 file system.
			if e.Name() != "LOCK" && e.Name() != "lost+found" && !strings.HasPrefix(e.Name(), tlsnet.RuleFile) {
				return false, nil
			}
		}
	}
	for _, n := range c.NodesWithRole(paxos.LearnerRole) {
		if _, err := os.Stat(c.DataDir(n.ID)); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		// A learner stores its own id at its first start, but the cluster's id only once it has learned it.
		stored, found, err := wal.ReadIdentity(wal.OS(), c.DataDir(n.ID))
		if err != nil || found && !stored.Cluster.IsZero() {
			return false, err
		}
	}
	return true, nil
}
