package session

import "paxos/paxos"

// Pursues reports whether the command with this sequence number is submitted and not yet settled.
func (s *Session) Pursues(sequence paxos.Sequence) bool { return s.pending[sequence] != nil }
