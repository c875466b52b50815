package store

import (
	"sync"

	"paxos/paxos"
)

// unawaited tracks the commands in the window whose senders did not wait. The session does not report when it settles
// them, so unawaited polls it in the loop.
type unawaited struct {
	store *Store

	mu   sync.Mutex
	list []unawaitedCommand // the oldest first; one goroutine waits on the list whenever it is not empty
}

type unawaitedCommand struct {
	*inflightCommand
	sequence paxos.Sequence
}

func (u *unawaited) add(c *inflightCommand, sequence paxos.Sequence) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.list = append(u.list, unawaitedCommand{c, sequence}); len(u.list) == 1 {
		go func() { _ = u.store.Loop.Await(u.store.Life, u.releaseSettled) }() // fails only if the node stops
	}
}

// releaseSettled removes the oldest commands from the window if they are settled, and reports whether the list is
// empty. It runs in the loop.
func (u *unawaited) releaseSettled() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	for len(u.list) > 0 && !u.store.Pursues(u.list[0].sequence) {
		u.list[0].leave(true)
		u.list = u.list[1:]
	}
	return len(u.list) == 0
}
