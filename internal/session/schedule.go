package session

import (
	"slices"

	"paxos/paxos"
)

// schedule maps each tick to the commands to check then, so that a tick need not scan all pending
// commands. Entries are never cancelled, so the caller must check that a command is still due.
type schedule struct {
	at    map[int][]paxos.Sequence
	spare [][]paxos.Sequence // empty lists, for reuse
	taken []paxos.Sequence
}

// A schedule keeps at most spareLists lists for reuse, each with room for at most spareListLength commands.
const (
	spareLists      = 256
	spareListLength = 4096
)

func (s *schedule) add(tick int, sequence paxos.Sequence) {
	list, ok := s.at[tick]
	if n := len(s.spare); !ok && n > 0 {
		list, s.spare = s.spare[n-1], s.spare[:n-1]
	}
	s.at[tick] = append(list, sequence)
}

// take removes and returns the sorted, distinct commands due at tick. The next take reuses the slice.
func (s *schedule) take(tick int) []paxos.Sequence {
	list, ok := s.at[tick]
	if !ok {
		return nil
	}
	delete(s.at, tick)
	s.taken = append(s.taken[:0], list...)
	slices.Sort(s.taken)
	if len(s.spare) < spareLists && cap(list) <= spareListLength {
		s.spare = append(s.spare, list[:0])
	}
	return slices.Compact(s.taken)
}

// scheduleRetry sets the tick at which p is sent again, replacing any earlier one.
func (s *Session) scheduleRetry(p *pendingCommand, tick int) {
	p.retryAt = tick
	s.due.add(tick, p.command.Sequence)
}

// isOpen reports whether the attempt may still get the command chosen.
func (p *pendingCommand) isOpen(attempt paxos.Number) bool {
	return slices.Contains(p.openAttempts, attempt)
}
