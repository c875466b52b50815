package store

// Queued returns the number of submissions that wait for the loop's next turn.
func (s *Store) Queued() int { return s.batcher.Queued() }
