package store

import (
	"sync"

	"paxos/paxos"
)

// noWaitTracker tracks the commands whose senders did not wait for the outcome. They take up room in the window, the
// limit on bytes in flight, until they are settled. The session does not report when that happens, so the tracker polls
// the session in the loop.
type noWaitTracker struct {
	store *Store

	mu   sync.Mutex
	list []noWaitCommand // the oldest first; one goroutine waits on the list whenever it is not empty
}

type noWaitCommand struct {
	*inflightCommand
	sequence paxos.Sequence
}

func (u *noWaitTracker) add(c *inflightCommand, sequence paxos.Sequence) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.list = append(u.list, noWaitCommand{c, sequence}); len(u.list) == 1 {
		go func() { _ = u.store.Loop.Await(u.store.Life, u.releaseSettled) }() // fails only if the node stops
	}
}

// releaseSettled removes the oldest commands from the window if they are settled, and reports whether the list is
// empty. It runs in the loop.
func (u *noWaitTracker) releaseSettled() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	for len(u.list) > 0 && !u.store.IsPending(u.list[0].sequence) {
		u.list[0].leave(true)
		u.list = u.list[1:]
	}
	return len(u.list) == 0
}
