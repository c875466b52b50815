package membership

import (
	"cmp"
	"slices"

	"paxos/client/api"
	"paxos/internal/base/exit"
	"paxos/paxos"
)

// Plan decides the steps of a change of members. It does no I/O.
//
// In its methods, want is the wanted members, and initial is the configuration at the start of the change. A newcomer
// is a node or disk that the change adds. To renew an acceptor is to replace its disk with a new, empty one.
type Plan struct {
	Current   api.Membership                  // the current members, as a learner last reported them
	Roles     map[paxos.NodeID]paxos.RoleName // the role of every known node
	Retire    []paxos.NodeID                  // proposers to retire; Remove adds to it
	LeaveLast []paxos.NodeID                  // learners that must not leave before the last step

	Warn func(format string, args ...any)
	// AddCommand returns the command that starts a new node. It may be nil.
	AddCommand func(paxos.NodeID) string
}

// SetQuorums sets the quorum sizes. If only one is given, the other becomes the smallest that intersects it.
func SetQuorums(want *api.MemberChange, read, write uint32) {
	want.Read, want.Write = read, write
	switch all := uint32(len(want.Acceptors)); {
	case read == 0 && write > 0 && write <= all:
		want.Read = all + 1 - write
	case write == 0 && read > 0 && read <= all:
		want.Write = all + 1 - read
	}
}

// diskAnswers reports whether a disk answered the learner, either as a member or as waiting to become one.
func (c *Plan) diskAnswers(disk paxos.StoreOf) bool {
	return slices.ContainsFunc(c.Current.Disks, func(d api.SeenDisk) bool {
		return d.StoreOf == disk && (d.Standing == paxos.Member || d.Standing == paxos.Waiting)
	})
}

// isWaiting reports whether an acceptor knows the current configuration, and has a disk that waits to become a member.
func (c *Plan) isWaiting(id paxos.NodeID) bool {
	return slices.ContainsFunc(c.Current.Disks, func(d api.SeenDisk) bool {
		now := c.Current.Configuration // At and Since are the slots in which it was written and took effect
		// After a recovery, Since is At + 1, so compare with the lower one.
		return d.Acceptor == id && d.Standing == paxos.Waiting && d.At >= min(now.Since, now.At)
	})
}

// disksToRenew returns the acceptors in want.Renew whose disks have not been replaced yet.
func (c *Plan) disksToRenew(want *api.MemberChange, initial *paxos.Configuration) []paxos.NodeID {
	return slices.DeleteFunc(slices.Clone(want.Renew), func(id paxos.NodeID) bool {
		return paxos.StoreIn(c.Current.Configuration.Disks, id) != paxos.StoreIn(initial.Disks, id)
	})
}

// setOf returns the set of members that a change would lead to. A new disk has store id 0.
func (c *Plan) setOf(change *api.MemberChange) paxos.Set {
	var disks []paxos.StoreOf
	for _, id := range change.Acceptors {
		disk := paxos.StoreOf{Acceptor: id}
		if !slices.Contains(change.Renew, id) {
			disk.Store = paxos.StoreIn(c.Current.Configuration.Disks, id)
		}
		disks = append(disks, disk)
	}
	set := paxos.NewSet(disks, change.Learners)
	set.Read, set.Write = cmp.Or(change.Read, set.Read), cmp.Or(change.Write, set.Write)
	return set
}

// remaining returns want without the disk replacements that are already done.
func (c *Plan) remaining(want *api.MemberChange, initial *paxos.Configuration) api.MemberChange {
	rest := *want
	rest.Renew = c.disksToRenew(want, initial)
	return rest
}

// sameVoters reports whether the current configuration already has the wanted acceptors, disks and quorum sizes.
func (c *Plan) sameVoters(want *api.MemberChange, initial *paxos.Configuration) bool {
	rest := c.remaining(want, initial)
	set := c.setOf(&rest)
	return set.SameVoters(&c.Current.Configuration.Set)
}

// hasReached reports whether the current configuration has the wanted voters and learners.
func (c *Plan) hasReached(want *api.MemberChange, initial *paxos.Configuration) bool {
	return c.sameVoters(want, initial) &&
		slices.Equal(slices.Sorted(slices.Values(want.Learners)), c.Current.Configuration.Learners)
}

// sameNodes reports whether two sets differ in nothing but disks, as after healing.
func sameNodes(a, b *paxos.Set) bool {
	return slices.Equal(a.Acceptors(), b.Acceptors()) && slices.Equal(a.Learners, b.Learners) && a.Read == b.Read &&
		a.Write == b.Write
}

// newcomers returns the acceptors that a change adds.
func (c *Plan) newcomers(change *api.MemberChange) []paxos.NodeID {
	return slices.DeleteFunc(slices.Clone(change.Acceptors), c.Current.Configuration.ListsAcceptor)
}

// awaitsNewcomer reports whether want needs a new acceptor, disk or learner that the reporting learner has not seen
// yet.
func (c *Plan) awaitsNewcomer(want *api.MemberChange, initial *paxos.Configuration) bool {
	absent := func(id paxos.NodeID) bool { return !c.isWaiting(id) }
	return slices.ContainsFunc(slices.Concat(c.newcomers(want), c.disksToRenew(want, initial)), absent) ||
		slices.ContainsFunc(want.Learners, func(id paxos.NodeID) bool {
			return !c.Current.Configuration.ListsLearner(id) && !slices.Contains(c.Current.Running, id)
		})
}

// nextStep returns the largest step towards want that is safe: the cluster keeps a quorum even if all the step's
// newcomers fail. Intermediate steps have majority quorums, and at least as many acceptors as the smaller of the
// current and the wanted set. If there is no such step, nextStep returns the whole remaining change, and the learner
// explains why it refuses that. With want.AtOnce, the operator accepts an unsafe step.
func (c *Plan) nextStep(want *api.MemberChange, initial *paxos.Configuration) api.MemberChange {
	now, rest := c.Current.Configuration, c.remaining(want, initial)
	isSafe := func(change *api.MemberChange) bool {
		set := c.setOf(change)
		return now.Outlasts(&set, c.diskAnswers)
	}
	joining := c.newcomers(&rest)
	if rest.AtOnce || isSafe(&rest) || c.awaitsNewcomer(want, initial) || isInvalid(c.setOf(&rest)) {
		return rest
	}
	var leaving []paxos.NodeID // silent acceptors first
	for _, silent := range []bool{true, false} {
		for _, disk := range now.Disks {
			if !slices.Contains(rest.Acceptors, disk.Acceptor) && c.diskAnswers(disk) != silent {
				leaving = append(leaving, disk.Acceptor)
			}
		}
	}
	// Try each combination of how many disks are renewed, how many acceptors leave, and how many join.
	best, bestSize := rest, 0
	for renewed := range len(rest.Renew) + 1 {
		for removed := range len(leaving) + 1 {
			for joined := range len(joining) + 1 {
				staying := slices.DeleteFunc(now.Acceptors(), func(id paxos.NodeID) bool {
					return slices.Contains(leaving[:removed], id)
				})
				step := api.MemberChange{Acceptors: append(staying, joining[:joined]...),
					Learners: paxos.Union(rest.Learners, c.LeaveLast), Renew: rest.Renew[:renewed]}
				enough := len(step.Acceptors) >= min(len(now.Disks), len(rest.Acceptors))
				if size := renewed + removed + joined; size > bestSize && enough && isSafe(&step) {
					best, bestSize = step, size
				}
			}
		}
	}
	return best
}

// isInvalid reports whether no cluster can have these members and quorum sizes. New disks have no store id yet, so the
// check uses a placeholder for all store ids.
func isInvalid(set paxos.Set) bool {
	set.Disks = slices.Clone(set.Disks)
	for i := range set.Disks {
		set.Disks[i].Store = 1
	}
	return set.Check() != nil
}

// RoleOf returns the role of a member or known node, or "".
func (c *Plan) RoleOf(id paxos.NodeID) paxos.RoleName {
	switch now := c.Current.Configuration; {
	case now.ListsAcceptor(id):
		return paxos.AcceptorRole
	case now.ListsLearner(id):
		return paxos.LearnerRole
	}
	return c.Roles[id]
}

func (c *Plan) errUnknownNode(id paxos.NodeID) error {
	if err := paxos.CheckNodeID(id); err != nil {
		return exit.Usagef("%w", err)
	}
	hint := "start it with a new data directory, and with the address of a running member in --join or Config.Join; " +
		"paxosctl member list shows the nodes"
	if c.AddCommand != nil {
		hint = c.AddCommand(id) + " starts it; paxosctl member list shows the nodes"
	}
	return exit.Errorf(exit.NotFound, "nothing was changed; "+hint, "%s is not a member, and no node of that name runs",
		id)
}

// membersOn returns the acceptor and the learner of a machine, as far as they are known. It returns nil if name is a
// node's id.
func (c *Plan) membersOn(name paxos.NodeID) (ids []paxos.NodeID) {
	for _, role := range []paxos.RoleName{paxos.AcceptorRole, paxos.LearnerRole} {
		if id := paxos.NodeOf(string(name), role); c.RoleOf(name) == "" && c.RoleOf(id) == role {
			ids = append(ids, id)
		}
	}
	return ids
}

// forEach calls edit for each id, and stops at the first error.
func forEach(want *api.MemberChange, ids []paxos.NodeID, edit func(*api.MemberChange, paxos.NodeID) error) error {
	for _, id := range ids {
		if err := edit(want, id); err != nil {
			return err
		}
	}
	return nil
}

// Add adds a node, or the acceptor and the learner of a machine.
func (c *Plan) Add(want *api.MemberChange, id paxos.NodeID) error {
	if ids := c.membersOn(id); ids != nil {
		return forEach(want, ids, c.Add)
	}
	switch role := c.RoleOf(id); role {
	case paxos.AcceptorRole:
		want.Acceptors = paxos.Union(want.Acceptors, []paxos.NodeID{id})
	case paxos.LearnerRole:
		want.Learners = paxos.Union(want.Learners, []paxos.NodeID{id})
	case "":
		return c.errUnknownNode(id)
	default:
		return exit.Usagef("%s is a %s, and joins when it starts: only acceptors and learners can be added", id,
			role)
	}
	return nil
}

// Remove removes a node, or the acceptor and the learner of a machine. A machine's proposer hands over when it stops.
func (c *Plan) Remove(want *api.MemberChange, id paxos.NodeID) error {
	if ids := c.membersOn(id); ids != nil {
		return forEach(want, ids, c.Remove)
	}
	isTarget := func(other paxos.NodeID) bool { return other == id }
	switch c.RoleOf(id) {
	case paxos.ProposerRole:
		c.Retire = append(c.Retire, id)
	case paxos.ClientRole:
		return exit.Usagef("%s is a client service, which keeps nothing: stop it", id)
	case "":
		return exit.Errorf(exit.NotFound, "nothing was changed; paxosctl member list shows the nodes",
			"%s is not a member, and no node of that name runs", id)
	}
	want.Acceptors, want.Learners = slices.DeleteFunc(want.Acceptors, isTarget),
		slices.DeleteFunc(want.Learners, isTarget)
	return nil
}

// Replace replaces old with next. If hasNext is false, or next is old, it renews the acceptor old instead, unless the
// disk that is a member still answers and no new disk waits. Both old and next may name machines.
func (c *Plan) Replace(want *api.MemberChange, old, next paxos.NodeID, hasNext bool) error {
	if !hasNext || old == next {
		if ids := c.membersOn(old); ids != nil {
			old, next = ids[0], ids[0]
		}
	} else if ids := c.membersOn(next); ids != nil {
		if c.RoleOf(old) != "" {
			return exit.Usagef("%s is a machine, and %s is one node: name a node of the machine, such as %s", next, old,
				paxos.NodeOf(string(next), c.RoleOf(old)))
		}
		return c.replaceMachine(want, old, ids)
	}
	role := c.RoleOf(old)
	if !hasNext || old == next {
		if !slices.Contains(want.Acceptors, old) {
			return exit.Usagef("%s is not an acceptor of the cluster: only acceptors have a disk to replace; use "+
				"OLD=NEW", old)
		}
		if c.isWaiting(old) || !c.diskAnswers(paxos.StoreOf{Acceptor: old,
			Store: paxos.StoreIn(c.Current.Configuration.Disks, old)}) {
			want.Renew = paxos.Union(want.Renew, []paxos.NodeID{old})
		}
		return nil
	}
	isMember := func(id paxos.NodeID) bool { return slices.Contains(slices.Concat(want.Acceptors, want.Learners), id) }
	switch nextRole := c.RoleOf(next); {
	case nextRole == "":
		return c.errUnknownNode(next)
	case !isMember(old) && isMember(next):
		c.Warn("%s is not a member, and %s is already a member", old, next) // a repeated command, or a typo
		return nil
	case isMember(next):
		return exit.Errorf(exit.Conflict, "nothing was changed; to remove it anyway: paxosctl member remove "+
			string(old), "%s is a member already, and cannot take the place of %s", next, old)
	case !isMember(old):
		return exit.Errorf(exit.NotFound, "nothing was changed; paxosctl member list shows the nodes",
			"%s is not a member",
			old)
	case role != nextRole:
		return exit.Usagef("%s has the role %s, but %s has the role %s", old, role, next, nextRole)
	}
	if err := c.Add(want, next); err != nil {
		return err
	}
	return c.Remove(want, old)
}

// replaceMachine replaces the members on the machine old with next, the nodes of another machine.
func (c *Plan) replaceMachine(want *api.MemberChange, old paxos.NodeID, next []paxos.NodeID) error {
	for _, id := range c.membersOn(old) {
		role := c.RoleOf(id)
		if missing := next[0].Neighbour(role); !slices.Contains(next, missing) {
			return c.errUnknownNode(missing)
		}
	}
	return forEach(want, next, func(want *api.MemberChange, id paxos.NodeID) error {
		return c.Replace(want, paxos.NodeOf(string(old), c.RoleOf(id)), id, true)
	})
}
