package node

import "paxos/paxos"

// Tap observes the records and messages of each turn that has any. The loop calls Turned after the sync and before
// sending, the only point at which a trace stays true through a crash. A trace written before the sync could list
// records that no disk holds. A trace written after sending could lack messages that a peer has received.
//
// sent includes the messages for the keeper and for local callers. Turned must not retain the slices. An error from
// Turned ends the process, as a failed write does, and the turn sends nothing.
type Tap interface {
	Turned(records []paxos.Record, sent []paxos.Envelope) error
}

func (l *Loop) tap(e *paxos.Effects) error {
	if l.opts.Tap == nil || len(e.Persist) == 0 && len(e.Send) == 0 {
		return nil
	}
	return l.opts.Tap.Turned(e.Persist, e.Send)
}
