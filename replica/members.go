package replica

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"paxos/client/api"
	"paxos/internal/base/exit"
	"paxos/internal/cluster/membership"
	"paxos/internal/node/assembly"
	"paxos/internal/node/serve"
	"paxos/paxos"
)

// AddMember makes a replica a member, as paxosctl member add does. First open that replica on a new directory, with its
// own Config.Address, and a member's in Config.Join. Call AddMember at a member. A replica with [Config.Reader] becomes
// a member that does not vote. To make it vote, open it without Reader, and add it again.
//
// It returns nil when the change is complete, which may take as long as a transfer of the state. It refuses a change
// after which too few members would answer or have room. If ctx ends during the change, the error matches [ErrUnknown],
// and the change may go on: repeat the call to wait for it.
func (r *Replica) AddMember(ctx context.Context, name string) error {
	return r.changeMembers(ctx, func(p *membership.Plan, want *api.MemberChange) error {
		return p.Add(want, paxos.NodeID(name))
	}, name)
}

// RemoveMember is like AddMember, but removes a member, which may be dead or this replica. Keep the member's directory
// until the call has returned nil.
func (r *Replica) RemoveMember(ctx context.Context, name string) error {
	return r.changeMembers(ctx, func(p *membership.Plan, want *api.MemberChange) error {
		return p.Remove(want, paxos.NodeID(name))
	}, name)
}

// ReplaceMember is RemoveMember and AddMember in one change. If both names are the same, it admits the new directory of
// a member that has lost its disk, without waiting for --heal-after.
func (r *Replica) ReplaceMember(ctx context.Context, oldName, newName string) error {
	return r.changeMembers(ctx, func(p *membership.Plan, want *api.MemberChange) error {
		return p.Replace(want, paxos.NodeID(oldName), paxos.NodeID(newName), true)
	}, oldName, newName)
}

// memberEdit turns the current members into the wanted ones.
type memberEdit func(*membership.Plan, *api.MemberChange) error

// changeMembers applies edit to the current members, and waits until the cluster has the resulting members. names are
// the replicas that the change concerns.
func (r *Replica) changeMembers(ctx context.Context, edit memberEdit, names ...string) error {
	if !r.beginCall() {
		return fmt.Errorf("replica: change members: %w", ErrClosed)
	}
	defer r.endCall()
	ctx, stop := r.whileServing(ctx)
	defer stop()
	change := &membership.Change{Plan: membership.Plan{Warn: r.log.Infof}, Cluster: ownLearner{r}}
	if err := r.fillPlan(ctx, &change.Plan, names); err != nil {
		return err
	}
	want, err := change.WantedMembers(ctx, func(want *api.MemberChange) error { return edit(&change.Plan, want) })
	if err == nil {
		err = change.Run(ctx, want)
	}
	switch e, ok := errors.AsType[*exit.Error](err); {
	case err == nil:
		return nil
	case ok && e.Code == exit.Unknown:
		return unknownError(fmt.Errorf("%w: %w", err, context.Cause(ctx)))
	case ok && e.Code != exit.Usage:
		return fmt.Errorf("replica: change members: %w (%s)", err, e.Hint)
	}
	return fmt.Errorf("replica: change members: %w", err)
}

// fillPlan adds the members and the running nodes to a plan. A cluster or a named replica that has just started may not
// be visible yet. So for up to membership.NewcomerTimeout, fillPlan returns an error to withLearner in that case, which
// then tries again.
func (r *Replica) fillPlan(ctx context.Context, p *membership.Plan, names []string) error {
	for _, name := range names {
		if err := paxos.CheckNodeID(paxos.NodeID(name)); err != nil {
			return fmt.Errorf("replica: change members: %w", err)
		}
	}
	begun := time.Now()
	err := r.withLearner(ctx, "change members", func(ctx context.Context, n *service) (err error) {
		if !n.isOutside() {
			err = n.readLatest(ctx, func() {}) // a stale state might falsely show the wanted members
		}
		if err == nil {
			p.Current, err = n.server.Membership(ctx)
		}
		p.Roles, p.LeaveLast = map[paxos.NodeID]paxos.RoleName{}, []paxos.NodeID{n.Settings.ID}
		for _, m := range n.gossip.Members() {
			p.Roles[m.ID] = m.Role
		}
		if err != nil || time.Since(begun) > membership.NewcomerTimeout {
			return err
		}
		for _, name := range names {
			// A reader that is to vote from now on may just have restarted.
			if p.RoleOf(paxos.NodeOf(name, paxos.AcceptorRole)) == "" &&
				!slices.Contains(p.Current.Running, paxos.NodeOf(name, paxos.LearnerRole)) {
				return fmt.Errorf("%s is not a member, and no replica of that name runs", name)
			}
		}
		if p.Current.Configuration.At == 0 {
			return errors.New("the first members are not in the log yet")
		}
		return nil
	})
	for _, name := range names {
		if err == nil && p.RoleOf(paxos.NodeID(name)) != "" {
			err = fmt.Errorf("replica: change members: %s is one node of a replica: give its Config.Name", name)
		}
	}
	return err
}

// ownLearner implements membership.Cluster with this replica's own learner. Submitting a change to another learner
// would need an operator's certificate.
type ownLearner struct{ *Replica }

func (o ownLearner) Membership(ctx context.Context) (api.Membership, error) {
	n, err := o.await(ctx, &o.learner)
	if err != nil {
		return api.Membership{}, err
	}
	return n.server.Membership(ctx)
}

func (o ownLearner) Submit(ctx context.Context, step api.MemberChange) (members api.Membership, retry bool, err error) {
	n, err := o.await(ctx, &o.learner)
	if err != nil {
		return members, true, err
	}
	if n.isOutside() {
		if members, err = n.server.Membership(ctx); err != nil || membership.HasMembers(members, &step) {
			return members, err != nil, err // an earlier attempt has removed this replica
		}
		return members, false, errors.New("this replica is not a member: make the call at a member")
	}
	members, err = n.server.ChangeMembers(ctx, &step, n.Timeout(0))
	e, ok := errors.AsType[*serve.Error](err)
	return members, ok && e.Code != serve.BadRequest && e.Code != serve.TooLarge, err
}

func (o ownLearner) FullDisks(ctx context.Context, ids []paxos.NodeID) []paxos.NodeID {
	n, err := o.await(ctx, &o.learner)
	if err != nil {
		return nil // Submit fails too
	}
	return n.server.FullDisks(ctx, ids)
}

// checkReader refuses a reader on a voter's directory. The cluster would silently lack that vote.
func (r *Replica) checkReader(env assembly.Environment) error {
	names, _ := env.Disk.ReadDir(filepath.Join(r.settings.Data, string(paxos.AcceptorRole)))
	if !r.isReader || len(names) == 0 {
		return nil
	}
	return fmt.Errorf("Config.Reader: %s belongs to a replica that may vote; a reader needs a directory and a name "+
		"of its own", r.settings.Data)
}
