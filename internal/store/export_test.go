package store

import (
	"context"

	"paxos/internal/kv"
)

const RecentBytes = recentBytes

// Queued returns the number of submissions that wait for the loop's next turn.
func (s *Store) Queued() int { return s.batcher.Queued() }

// WaitingReaders returns the number of callers that wait for a shared read to begin.
func (s *Store) WaitingReaders() (n int) {
	s.sharedReads.mu.Lock()
	defer s.sharedReads.mu.Unlock()
	for _, next := range s.sharedReads.next {
		if next != nil {
			n += next.callers
		}
	}
	return n
}

// AwaitFeed waits until the set's feed has a revision.
func (s *WatchSet) AwaitFeed(ctx context.Context, revision kv.Revision) { s.feed.await(ctx, revision) }

// FeedContext returns a context that identifies the set's feed, and ends with it.
func (s *WatchSet) FeedContext() context.Context { return s.feed.ctx }

// OldestInFeed returns the revision of the oldest event that the set's feed keeps.
func (s *WatchSet) OldestInFeed() kv.Revision {
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	return s.feed.recent[0].events[0].KV.Mod
}
