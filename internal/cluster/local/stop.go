package local

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"

	"paxos/paxos"
)

const (
	// pollInterval is the time between two checks of a process or a lock.
	pollInterval = 10 * time.Millisecond
	// killTimeout is how long the kernel may take to end a killed process.
	killTimeout = 10 * time.Second
)

// Stop shuts down the nodes with these ids, or all nodes if no id is given. Client services stop first and acceptors
// last, so that requests in flight can finish. A paused node is resumed first. Nodes that still run when ctx ends are
// killed, and the error names them.
func (c *Cluster) Stop(ctx context.Context, ids ...paxos.NodeID) error {
	nodes, err := c.selectNodes(ids)
	if err != nil {
		return err
	}
	var forced []string
	for _, role := range []paxos.RoleName{paxos.ClientRole, paxos.ProposerRole, paxos.LearnerRole, paxos.AcceptorRole} {
		var ofRole []Node
		for _, n := range nodes {
			if n.Role == role {
				ofRole = append(ofRole, n)
			}
		}
		killed, err := c.stop(ctx, ofRole)
		if err != nil {
			return err
		}
		forced = append(forced, killed...)
	}
	if len(forced) > 0 {
		return fmt.Errorf("%s did not stop in time and had to be killed", strings.Join(forced, ", "))
	}
	return nil
}

// stop shuts down nodes concurrently, and returns the ids of the nodes that it had to kill.
func (c *Cluster) stop(ctx context.Context, nodes []Node) (killed []string, err error) {
	for _, n := range nodes {
		if err := c.signal(n, syscall.SIGTERM, syscall.SIGCONT); err != nil {
			return nil, err
		}
	}
	for _, n := range nodes {
		p, found, err := c.readPIDFile(n.ID)
		if err != nil {
			return killed, err
		}
		if !found {
			continue
		}
		if !waitExit(ctx, p) {
			killed = append(killed, string(n.ID))
			if err := c.kill(n); err != nil {
				return killed, err
			}
		}
		c.removePIDFile(n.ID, p)
	}
	return killed, nil
}

// waitExit waits until the process has ended. It returns false if ctx ends first.
func waitExit(ctx context.Context, p process) bool {
	return poll(ctx, pollInterval, func() (bool, string, error) { return p.status() == Stopped, "", nil }) == nil
}

// signal sends signals to a node's process. It does nothing if the node is stopped.
func (c *Cluster) signal(n Node, signals ...os.Signal) error {
	p, status, err := c.findProcess(n.ID)
	if err != nil || status == Stopped {
		return err
	}
	for _, sig := range signals {
		if err := p.send(sig); err != nil && !errors.Is(err, os.ErrProcessDone) {
			return fmt.Errorf("%s (process %d): %w", n.ID, p.pid, err)
		}
	}
	return nil
}

// Kill sends SIGKILL to the nodes with these ids, or to all nodes if no id is given, and waits until they have ended.
// It skips stopped nodes.
func (c *Cluster) Kill(ids ...paxos.NodeID) error {
	nodes, err := c.selectNodes(ids)
	if err != nil {
		return err
	}
	// Signal all nodes before waiting for any, so that they die at the same time.
	for _, n := range nodes {
		if err := c.signal(n, syscall.SIGKILL); err != nil {
			return err
		}
	}
	for _, n := range nodes {
		if err := c.kill(n); err != nil {
			return err
		}
	}
	return nil
}

func (c *Cluster) kill(n Node) error {
	if err := c.signal(n, syscall.SIGKILL); err != nil {
		return err
	}
	p, found, err := c.readPIDFile(n.ID)
	if err != nil || !found {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), killTimeout)
	defer cancel()
	if !waitExit(ctx, p) {
		return fmt.Errorf("%s (process %d) was killed but still exists after %v", n.ID, p.pid, killTimeout)
	}
	c.removePIDFile(n.ID, p)
	return nil
}

// Pause freezes nodes with SIGSTOP until Resume. Without ids it pauses all nodes.
func (c *Cluster) Pause(ids ...paxos.NodeID) error {
	return c.signalAndWait(ids, syscall.SIGSTOP, Paused)
}

// Resume continues paused nodes with SIGCONT. Without ids it resumes all nodes.
func (c *Cluster) Resume(ids ...paxos.NodeID) error {
	return c.signalAndWait(ids, syscall.SIGCONT, Running)
}

// signalAndWait signals nodes, and waits until each has the wanted status or has ended. The kernel stops a process only
// some time after the signal.
func (c *Cluster) signalAndWait(ids []paxos.NodeID, sig os.Signal, want Status) error {
	nodes, err := c.selectNodes(ids)
	if err != nil {
		return err
	}
	for _, n := range nodes {
		if err := c.signal(n, sig); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), killTimeout)
	defer cancel()
	return poll(ctx, pollInterval, func() (bool, string, error) {
		for _, n := range nodes {
			_, status, err := c.findProcess(n.ID)
			if err != nil {
				return false, "", err
			}
			if status != want && status != Stopped {
				return false, fmt.Sprintf("%s to be %s", n.ID, want), nil
			}
		}
		return true, "", nil
	})
}
