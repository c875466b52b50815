package acceptor

// InMemory returns the size of the values in memory, in bytes.
func (a *Acceptor) InMemory() int { return a.log.cachedBytes }

// Queued returns the length of the eviction queue.
func (a *Acceptor) Queued() int { return len(a.log.cached) }
