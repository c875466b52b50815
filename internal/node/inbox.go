package node

import (
	"context"
	"sync"

	"paxos/paxos"
)

// inbox queues items for the loop. A turn takes the whole slice at once, which saves a channel operation per item.
type inbox struct {
	capacity int
	wake     chan struct{} // capacity 1; signals that items has become non-empty

	mu     sync.Mutex
	items  []Item
	bytes  int // total size of the large messages in items
	closed bool
	freed  chan struct{} // closed by take and close; nil if no sender is waiting for space
}

// While the loop waits for its disk, thousands of large messages must not pile up. Their senders block instead.
const (
	inboxBytes = 8 << 20                      // equals a leader's limit on bytes in flight
	largeBytes = inboxBytes / defaultCapacity // smaller messages are bounded by their number
)

// countedBytes returns the number of bytes that item counts towards inboxBytes.
func countedBytes(item *Item) int {
	if n := paxos.MessageSize(item.Envelope.Message); n > largeBytes {
		return n
	}
	return 0
}

func newInbox(capacity int) inbox { return inbox{capacity: capacity, wake: make(chan struct{}, 1)} }

// put queues item. It blocks while the inbox is full.
func (in *inbox) put(ctx context.Context, item Item) error {
	for {
		freed, err := in.tryPut(item, true)
		if freed == nil {
			return err
		}
		select {
		case <-freed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// putAll queues all items at once if they fit. Otherwise it queues them one by one, and blocks as put does.
func (in *inbox) putAll(ctx context.Context, items []Item) (taken int, err error) {
	bytes := 0
	for i := range items {
		bytes += countedBytes(&items[i])
	}
	in.mu.Lock()
	if !in.closed && len(in.items)+len(items) <= in.capacity && (bytes == 0 || in.bytes < inboxBytes) {
		in.bytes += bytes
		in.add(items...)
		return len(items), nil
	}
	in.mu.Unlock()
	for i := range items {
		if err := in.put(ctx, items[i]); err != nil {
			return i, err
		}
	}
	return len(items), nil
}

// tryPut queues item, or returns ErrFull if the inbox is full. If wait is set, ErrFull comes with a channel that is
// closed when there may be room again.
func (in *inbox) tryPut(item Item, wait bool) (freed chan struct{}, err error) {
	bytes := countedBytes(&item)
	in.mu.Lock()
	switch {
	case in.closed:
		in.mu.Unlock()
		return nil, ErrStopped
	case len(in.items) >= in.capacity, bytes > 0 && in.bytes >= inboxBytes:
		if wait && in.freed == nil {
			in.freed = make(chan struct{})
		}
		if wait {
			freed = in.freed
		}
		in.mu.Unlock()
		return freed, ErrFull
	}
	in.bytes += bytes
	in.add(item)
	return nil, nil
}

// force queues item even if the inbox is full. It does nothing if the inbox is closed.
func (in *inbox) force(item Item) {
	in.mu.Lock()
	if in.closed {
		in.mu.Unlock()
		return
	}
	in.add(item)
}

// add appends items and wakes the loop. The caller must hold in.mu, and add unlocks it.
func (in *inbox) add(items ...Item) {
	first := len(in.items) == 0 && len(items) > 0
	in.items = append(in.items, items...)
	in.mu.Unlock()
	if !first {
		return // the call that added the first item wakes the loop
	}
	select {
	case in.wake <- struct{}{}:
	default:
	}
}

// take returns all queued items. It reuses previous, the last batch, so the caller must have finished with that batch.
func (in *inbox) take(previous []Item) []Item {
	clear(previous)
	in.mu.Lock()
	defer in.mu.Unlock()
	taken := in.items
	in.items, in.bytes = previous[:0], 0
	in.wakeSenders()
	return taken
}

// wakeSenders wakes the senders that wait for room.
func (in *inbox) wakeSenders() {
	if in.freed != nil {
		close(in.freed)
		in.freed = nil
	}
}

// close makes the inbox refuse new items, and returns the queued items.
func (in *inbox) close() []Item {
	in.mu.Lock()
	defer in.mu.Unlock()
	left := in.items
	in.items, in.closed = nil, true
	in.wakeSenders()
	return left
}

func (in *inbox) waiting() int {
	in.mu.Lock()
	defer in.mu.Unlock()
	return len(in.items)
}
