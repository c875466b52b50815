package store

// Queued is how many submissions wait for the loop's next turn.
func (s *Store) Queued() int { return s.batcher.Queued() }
