package store

// Queued is how many submissions wait for the loop's next turn.
func (s *Store) Queued() int { return s.batcher.Queued() }

// KeepsState reports whether a state is frozen for those who wait.
func (r *Reader) KeepsState() bool { return r.groups.current.Load() != nil }
