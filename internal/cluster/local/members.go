package local

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"

	"paxos/client"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/cluster/membership"
	"paxos/internal/wire/httpcall"
	"paxos/paxos"
)

// Post sends JSON to a node as the cluster's operator, and decodes the answer into to, unless that is nil.
func (f *Faults) Post(ctx context.Context, id paxos.NodeID, path string, body, to any) error {
	c, err := f.Cluster()
	if err != nil {
		return err
	}
	nodes, err := c.selectNodes([]paxos.NodeID{id})
	if err != nil {
		return err
	}
	req := httpcall.Request{Method: http.MethodPost, Path: path, IsWrite: true}
	if f.Authorization != "" {
		req.Header = http.Header{"Authorization": {f.Authorization}}
	}
	return c.call(ctx, nodes[0], req, body, to)
}

// loseDisk kills an acceptor, deletes its directory and starts it again. It refuses unless all acceptors vote and the
// others still form a quorum, of the larger size (Set.Lead): only then do they have everything that was chosen.
func (c *Cluster) loseDisk(ctx context.Context, id paxos.NodeID) error {
	_, m, err := c.membership(ctx)
	if err != nil {
		return err
	}
	current := m.Configuration
	voting := current.Count(func(disk paxos.StoreOf) bool { return isVoting(m, disk.Acceptor) })
	if !current.ListsAcceptor(id) || !current.Complete() || voting < len(current.Disks) || voting <= current.Lead() {
		return fmt.Errorf("%s keeps its disk, because the other acceptors might not be a quorum", id)
	}
	if err := c.Kill(id); err != nil {
		return err
	}
	if err := os.RemoveAll(c.DataDir(id)); err != nil {
		return err
	}
	return c.startAndWait(ctx, []paxos.NodeID{id})
}

// isVoting reports whether an acceptor has just answered, with the disk that the configuration lists.
func isVoting(m client.Membership, id paxos.NodeID) bool {
	return slices.ContainsFunc(m.Disks, func(d client.SeenDisk) bool {
		return d.Acceptor == id && d.Standing == paxos.Member && m.Configuration.Has(d.StoreOf)
	})
}

// admitDisk makes an acceptor's present disk a member, as paxosctl member replace does.
func (f *Faults) admitDisk(ctx context.Context, c *Cluster, id paxos.NodeID) error {
	if err := c.startAndWait(ctx, []paxos.NodeID{id}); err != nil {
		return err
	}
	return f.changeMembers(ctx, c, func(m client.Membership, change *client.MemberChange) bool {
		change.Renew, change.Read, change.Write = []paxos.NodeID{id}, m.Configuration.Read, m.Configuration.Write
		return isVoting(m, id)
	})
}

// addGuests starts temporary acceptors, called guests, and makes them members.
func (f *Faults) addGuests(ctx context.Context, c *Cluster, ids []paxos.NodeID) error {
	o, err := c.opts.With(ids...)
	if err == nil {
		c, err = New(o)
	}
	if err == nil {
		err = c.startAndWait(ctx, ids)
	}
	if err != nil {
		return err
	}
	return f.changeMembers(ctx, c, func(m client.Membership, change *client.MemberChange) bool {
		change.Acceptors = paxos.Union(change.Acceptors, ids)
		return !slices.ContainsFunc(ids, func(id paxos.NodeID) bool { return !isVoting(m, id) })
	})
}

// removeGuests deletes the guests' disks, but only when the change that removes them is complete.
func (f *Faults) removeGuests(ctx context.Context, c *Cluster, ids []paxos.NodeID) error {
	err := f.changeMembers(ctx, c, func(m client.Membership, change *client.MemberChange) bool {
		change.Acceptors = slices.DeleteFunc(change.Acceptors, func(id paxos.NodeID) bool {
			return slices.Contains(ids, id)
		})
		return !slices.ContainsFunc(ids, m.Configuration.ListsAcceptor)
	})
	if err == nil {
		err = c.Stop(ctx, ids...)
	}
	if err != nil {
		return err
	}
	return c.Remove(ids...)
}

// changeMembers repeats a request to change members until the change is complete. edit turns the present members into
// the wanted ones, and reports whether the cluster already has them.
func (f *Faults) changeMembers(ctx context.Context, c *Cluster,
	edit func(client.Membership, *client.MemberChange) bool) error {
	return poll(ctx, roundInterval, func() (bool, string, error) {
		learner, m, err := c.membership(ctx)
		if err != nil {
			return false, err.Error(), nil
		}
		current := m.Configuration
		change := client.MemberChange{Base: current.At, Acceptors: current.Acceptors(), Learners: current.Learners}
		if reached := edit(m, &change); reached || !current.Complete() {
			return reached && membership.IsComplete(m), "the change of members to be complete", nil
		}
		err = f.Post(ctx, learner, "/members", change, &m)
		if p, ok := errors.AsType[*client.Problem](err); ok &&
			(p.Status == http.StatusUnauthorized || p.Status == http.StatusForbidden) {
			return false, "", err
		}
		return false, fmt.Sprintf("the change of members (%v)", err), nil
	})
}

// membership returns the running learner with the newest configuration, and its answer to GET /members.
func (c *Cluster) membership(ctx context.Context) (learner paxos.NodeID, newest client.Membership, err error) {
	for _, n := range c.nodesWithStatus(paxos.LearnerRole, Running) {
		var m client.Membership
		if c.get(ctx, n, "/members", &m) == nil &&
			diagnose.Newer(newest.Configuration, m.Configuration) != newest.Configuration {
			learner, newest = n.ID, m
		}
	}
	if learner == "" {
		err = errors.New("no learner reports the members")
	}
	return learner, newest, err
}
