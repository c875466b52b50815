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
	list []unawaitedCommand // the oldest first; a goroutine follows the list unless it is empty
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

// releaseSettled is called in the loop, and reports whether the list is empty.
func (u *unawaited) releaseSettled() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	for len(u.list) > 0 && !u.store.Pursues(u.list[0].sequence) {
		u.list[0].leave(true)
		u.list = u.list[1:]
	}
	return len(u.list) == 0
}
