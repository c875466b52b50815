package kv

import "paxos/paxos"

// Members returns the cluster's members as of the last applied slot.
func (v *View) Members() paxos.Members { return v.log.Members() }

// WantsMembers reports whether the log has no configuration yet, although the cluster's version allows one.
func (v *View) WantsMembers() bool { return v.log.WantsMembers() }

// Recovered returns the first state of a new cluster with the members set. The new cluster replaces this state's
// cluster, and the earlier clusters that the parameter instead lists. The state is that of Successor, with
// these as ancestors, and with a configuration that is fully in force from its first slot on.
func (v *View) Recovered(now uint64, set paxos.Set, instead []paxos.ClusterID) *View {
	next := *v.WithAncestors(instead...).Successor(now)
	next.log.Recover(v.Members().Configuration, set, instead)
	return &next
}

// Eras returns the runs of applied slots whose values come from the same leader. Nodes compare them to notice diverged
// logs (see paxos.History).
func (v *View) Eras() []paxos.Era { return v.log.Eras() }
