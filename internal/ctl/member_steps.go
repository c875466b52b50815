package ctl

import (
	"cmp"
	"slices"

	"paxos/client"
	"paxos/paxos"
)

// answers reports whether a disk answered the learner as a member, or as one that is about to be.
func (c *memberChange) answers(disk paxos.StoreOf) bool {
	return slices.ContainsFunc(c.now.Disks, func(d client.SeenDisk) bool {
		return d.StoreOf == disk && (d.Standing == paxos.Member || d.Standing == paxos.Waiting)
	})
}

// waits reports whether an acceptor has a disk that waits.
func (c *memberChange) waits(id paxos.NodeID) bool {
	return slices.ContainsFunc(c.now.Disks, func(d client.SeenDisk) bool {
		return d.Acceptor == id && d.Standing == paxos.Waiting && d.At >= c.now.Configuration.Since
	})
}

// toRenew are the acceptors that are to be renewed, and still have the disks that they had at first.
func (c *memberChange) toRenew(want *client.MemberChange, first *paxos.Configuration) []paxos.NodeID {
	return slices.DeleteFunc(slices.Clone(want.Renew), func(id paxos.NodeID) bool {
		return paxos.StoreIn(c.now.Configuration.Disks, id) != paxos.StoreIn(first.Disks, id)
	})
}

// setOf gives the set that a change would make. A disk that is new has the store id 0.
func (c *memberChange) setOf(change *client.MemberChange) paxos.Set {
	var disks []paxos.StoreOf
	for _, id := range change.Acceptors {
		disk := paxos.StoreOf{Acceptor: id}
		if !slices.Contains(change.Renew, id) {
			disk.Store = paxos.StoreIn(c.now.Configuration.Disks, id)
		}
		disks = append(disks, disk)
	}
	set := paxos.NewSet(disks, change.Learners)
	set.Read, set.Write = cmp.Or(change.Read, set.Read), cmp.Or(change.Write, set.Write)
	return set
}

// rest is what is left to do of what is wanted.
func (c *memberChange) rest(want *client.MemberChange, first *paxos.Configuration) client.MemberChange {
	rest := *want
	rest.Renew = c.toRenew(want, first)
	return rest
}

func (c *memberChange) sameVoters(want *client.MemberChange, first *paxos.Configuration) bool {
	rest := c.rest(want, first)
	set := c.setOf(&rest)
	return set.SameVoters(&c.now.Configuration.Set)
}

// has reports whether the members are those that are wanted.
func (c *memberChange) has(want *client.MemberChange, first *paxos.Configuration) bool {
	return c.sameVoters(want, first) && slices.Equal(sorted(want.Learners), c.now.Configuration.Learners)
}

// sameNodes reports whether two sets differ in nothing but disks, as after healing.
func sameNodes(a, b *paxos.Set) bool {
	return slices.Equal(a.Acceptors(), b.Acceptors()) && slices.Equal(a.Learners, b.Learners) && a.Read == b.Read &&
		a.Write == b.Write
}

func (c *memberChange) newcomers(change *client.MemberChange) []paxos.NodeID {
	return slices.DeleteFunc(slices.Clone(change.Acceptors), c.now.Configuration.ListsAcceptor)
}

// expects reports whether a newcomer does not wait yet, as far as the learner can tell.
func (c *memberChange) expects(want *client.MemberChange, first *paxos.Configuration) bool {
	absent := func(id paxos.NodeID) bool { return !c.waits(id) }
	return slices.ContainsFunc(slices.Concat(c.newcomers(want), c.toRenew(want, first)), absent) ||
		slices.ContainsFunc(want.Learners, func(id paxos.NodeID) bool {
			return !c.now.Configuration.ListsLearner(id) && !slices.Contains(c.now.Running, id)
		})
}

// nextStep gives the largest step towards what is wanted that can do without its newcomers. The steps before the last
// have quorums of more than half, and never fewer acceptors than there are now and in the end. If there is no such
// step, it gives all that is left, and the learner says what is wrong with it.
func (c *memberChange) nextStep(want *client.MemberChange, first *paxos.Configuration) client.MemberChange {
	now, rest := c.now.Configuration, c.rest(want, first)
	outlasts := func(change *client.MemberChange) bool {
		set := c.setOf(change)
		return now.Outlasts(&set, c.answers)
	}
	come := c.newcomers(&rest)
	if rest.AtOnce || outlasts(&rest) || c.expects(want, first) || unsound(c.setOf(&rest)) {
		return rest
	}
	var leave []paxos.NodeID // the silent ones first
	for _, silent := range []bool{true, false} {
		for _, disk := range now.Disks {
			if !slices.Contains(rest.Acceptors, disk.Acceptor) && c.answers(disk) != silent {
				leave = append(leave, disk.Acceptor)
			}
		}
	}
	best, most := rest, 0
	for renewed := range len(rest.Renew) + 1 {
		for left := range len(leave) + 1 {
			for came := range len(come) + 1 {
				stay := slices.DeleteFunc(now.Acceptors(), func(id paxos.NodeID) bool {
					return slices.Contains(leave[:left], id)
				})
				step := client.MemberChange{Acceptors: append(stay, come[:came]...), Learners: rest.Learners,
					Renew: rest.Renew[:renewed]}
				enough := len(step.Acceptors) >= min(len(now.Disks), len(rest.Acceptors))
				if size := renewed + left + came; size > most && enough && outlasts(&step) {
					best, most = step, size
				}
			}
		}
	}
	return best
}

// unsound reports whether no cluster can have these members and sizes.
func unsound(set paxos.Set) bool {
	set.Disks = slices.Clone(set.Disks)
	for i := range set.Disks {
		set.Disks[i].Store = 1
	}
	return set.Check() != nil
}
