package store

import (
	"math"
	"runtime/debug"
	"runtime/metrics"
	"sync"

	"paxos/internal/node/serve"
)

// MostWatches is how many watches and waits for places a node has at a time, if it
// has the memory for them. The first fewWatches are let in in any case.
const (
	MostWatches = 10000
	fewWatches  = 250
)

// WatchLimit counts the watches and waits for places that are open at a node.
type WatchLimit struct {
	Most int
	mu   sync.Mutex
	open int
}

// Open counts a stream in, or says why there is no room. It must be closed.
func (s *WatchLimit) Open() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	why := ""
	switch {
	case s.open >= s.Most:
		why = "too many watches and waits for locks are open here"
	case s.open >= fewWatches && memoryIsShort():
		why = "this node has too little memory left for more watches and waits for locks"
	}
	if why != "" {
		return serve.NewError(serve.Overloaded, why,
			"watch or wait at another node, or let many readers share one watch of a prefix")
	}
	s.open++
	return nil
}

// Close counts a stream out.
func (s *WatchLimit) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open--
}

// Count is how many streams are open.
func (s *WatchLimit) Count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.open
}

// memoryIsShort reports whether three quarters of the memory that the process may use
// (GOMEMLIMIT) are in use: the rest is for reads, writes and garbage. What lives is known
// from the last collection. Without a GOMEMLIMIT nobody knows what is too much.
func memoryIsShort() bool {
	limit := debug.SetMemoryLimit(-1) // a negative one only asks
	if limit == math.MaxInt64 {
		return false
	}
	inUse := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"}}
	metrics.Read(inUse)
	return inUse[0].Value.Uint64()+inUse[1].Value.Uint64() > uint64(limit)/4*3
}
