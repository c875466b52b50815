package rsm

import "paxos/paxos"

// WantsMembers reports whether the first configuration may be written to the log, and is not there yet.
func (s *State) WantsMembers() bool {
	return s.version >= paxos.MembersVersion && s.members.Configuration == nil
}

// ChangeMembers applies a paxos.Configure (a change of members) or a paxos.Hold (a learner's report that it has the
// snapshot that completes a change) to the members of a cluster with the given version. It also reports whether a
// snapshot is due. From paxos.MachinesVersion on, the configuration says how many such reports complete a change;
// before that, two do.
func ChangeMembers(m paxos.Members, command any, at paxos.Position, version paxos.Number) (paxos.Members, bool) {
	switch c := command.(type) {
	case paxos.Configure:
		return m.Configure(&c, at)
	case paxos.Hold:
		if m.Configuration != nil && version >= paxos.MachinesVersion {
			return m.HoldCopies(c, at, m.Configuration.Copies())
		}
		return m.Hold(c, at)
	}
	return m, false
}

// setMembers stores the members after a change, and makes a snapshot due if the change needs one.
func (m *Machine) setMembers(members paxos.Members, snapshotDue bool) {
	m.members, m.snapshotDue = members, m.snapshotDue || snapshotDue
}

// position returns the position of the slot that is being applied.
func (s *State) position() paxos.Position { return paxos.Position{Slot: s.next - 1, Time: s.time} }

// Recover sets the members of a state on which BeginNewCluster was just called. The new configuration has the members
// in set, and is complete from its first slot on: it needs no earlier configuration. It follows old, the lost cluster's
// configuration, which may be nil. instead lists the clusters that the new cluster replaces.
//
// The state's version is raised to at least paxos.OldestVersion at once, because client services remember that the old
// cluster had that version.
func (s *State) Recover(old *paxos.Configuration, set paxos.Set, instead []paxos.ClusterID) {
	c := &paxos.Configuration{At: s.next - 1, Time: s.time, Set: set, Since: s.next, Instead: instead}
	if old != nil {
		c.Number, c.Instead = old.Number+1, paxos.InsteadOf(instead, old.Instead)
	}
	s.version, s.members = max(s.version, paxos.OldestVersion), paxos.Members{Configuration: c}
}
