package load

import (
	"context"
	"errors"
	"maps"
	"sync"
	"testing"
	"time"

	"paxos/test/bench/system"
)

// fakeStore is a fake cluster, kept in a map, that a test can make misbehave.
type fakeStore struct {
	mu          sync.Mutex
	keys        map[string]string
	writes      int
	loseEvery   int           // every nth write is acknowledged but not stored
	refuseEvery int           // every nth write is refused
	latency     time.Duration // of every operation
	batches     bool
	staleKeys   map[string]string // if not nil, reads return these values
}

var errRefused = errors.New("refused")

func (s *fakeStore) User(int) (system.User, error) { return &fakeUser{s}, nil }
func (s *fakeStore) Close() error                  { return nil }

type fakeUser struct{ s *fakeStore }

func (u *fakeUser) Put(ctx context.Context, key string, value []byte) error {
	if u.s.latency > 0 {
		_ = Wait(ctx, u.s.latency)
	}
	u.s.mu.Lock()
	defer u.s.mu.Unlock()
	u.s.writes++
	if u.s.refuseEvery > 0 && u.s.writes%u.s.refuseEvery == 0 {
		return errRefused
	}
	if u.s.loseEvery == 0 || u.s.writes%u.s.loseEvery != 0 {
		u.s.keys[key] = string(value)
	}
	return nil
}

func (u *fakeUser) Get(ctx context.Context, key string) ([]byte, error) {
	if u.s.latency > 0 {
		_ = Wait(ctx, u.s.latency)
	}
	u.s.mu.Lock()
	defer u.s.mu.Unlock()
	from := u.s.keys
	if u.s.staleKeys != nil {
		from = u.s.staleKeys
	}
	value, ok := from[key]
	if !ok {
		return nil, system.ErrMissing
	}
	return []byte(value), nil
}

func (u *fakeUser) PutAll(ctx context.Context, keys []string, values [][]byte) error {
	if !u.s.batches {
		return system.ErrUnsupported
	}
	for i, k := range keys {
		if err := u.Put(ctx, k, values[i]); err != nil {
			return err
		}
	}
	return nil
}

func (s *fakeStore) freezeReads() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.staleKeys = maps.Clone(s.keys)
}

func (s *fakeStore) unfreezeReads() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.staleKeys = nil
}

func newTestPool(t *testing.T, s *fakeStore, op Op) *UserPool {
	t.Helper()
	s.keys = map[string]string{}
	s.batches = true
	c, err := NewUserPool(Spec{Op: op, Users: 4, Size: 100, Keys: 100, Interval: 10 * time.Millisecond,
		Intervals: 2, Sample: 1000}, s)
	if err != nil {
		t.Fatal(err)
	}
	return c
}
