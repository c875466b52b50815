package kv

import "paxos/paxos"

// Members are those of the cluster, as the log has them so far.
func (v *View) Members() paxos.Members { return v.log.Members() }

// WantsMembers reports whether the first configuration may be brought into the log, and is not there yet.
func (v *View) WantsMembers() bool { return v.log.WantsMembers() }

// Recovered returns the state with which a new cluster takes the place of this one's, and of those in instead. It is
// the Successor, with a configuration that is complete from its first slot on.
func (v *View) Recovered(now uint64, set paxos.Set, instead []paxos.ClusterID) *View {
	next := *v.Successor(now)
	next.log.Recover(v.Members().Configuration, set, instead)
	return &next
}

// Eras returns the eras of the applied slots (see paxos.History).
func (v *View) Eras() []paxos.Era { return v.log.Eras() }
