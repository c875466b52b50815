package session

import "paxos/paxos"

// IsPending reports whether the command with this sequence number is submitted and not yet settled.
func (s *Session) IsPending(sequence paxos.Sequence) bool { return s.pending[sequence] != nil }
