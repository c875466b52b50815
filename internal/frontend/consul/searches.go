package consul

import (
	"crypto/sha256"
	"sync"

	"paxos/internal/base/codec"
	"paxos/internal/kv"
	"paxos/internal/store"
	"paxos/paxos"
)

// maxSearches bounds the entries of searches, which then take about 1 MiB.
const maxSearches = 1 << 14

// searches records how far blocking reads have searched the history without finding a change. A caller whose keys stay
// the same sends the same index for ever, so each of its reads would otherwise search a longer history than the last.
// The zero value is ready for use, and its methods may be called concurrently.
type searches struct {
	mu      sync.Mutex
	through map[searchID]kv.Revision
}

// searchID identifies a cluster, spans, and the revision at which their search begins. It is a hash, because keys may
// be long.
type searchID [sha256.Size]byte

func searchIDOf(cluster paxos.ClusterID, w store.Wait) searchID {
	b := codec.PutUint(cluster[:], w.From)
	for _, span := range w.Spans {
		b = codec.PutBytes(codec.PutBytes(b, span.Key), span.End)
	}
	return sha256.Sum256(b)
}

// unchangedThrough returns the last revision that a search has examined, or 0 if it is not recorded.
func (s *searches) unchangedThrough(id searchID) kv.Revision {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.through[id]
}

// record notes that a search has found no change up to a revision. If there is no room, it forgets all other searches.
func (s *searches) record(id searchID, through kv.Revision) {
	s.mu.Lock()
	defer s.mu.Unlock()
	old, known := s.through[id]
	if s.through == nil || !known && len(s.through) >= maxSearches {
		s.through = map[searchID]kv.Revision{}
	}
	s.through[id] = max(old, through)
}
