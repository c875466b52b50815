package node

import "paxos/paxos"

// Check returns the error with which Do would refuse e before the role sees it. Call it in the loop's goroutine.
func (l *Loop) Check(e paxos.Envelope) error {
	e.From = paxos.LocalPrefix
	err := l.check(e)
	if err != nil {
		l.counts.Rejected.Add(1)
	}
	return err
}
