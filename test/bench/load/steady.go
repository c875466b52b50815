package load

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"paxos/test/bench/system"
)

// Steady is a load that puts new keys at a fixed rate, without waiting for responses. A put's latency counts from the
// moment at which it was due, so a pause of the servers shows in every put that it delays.
type Steady struct {
	Connector system.Connector
	Rate      int // puts a second
	Size      int // bytes of a value
	// IsTolerated, if not nil, reports whether an error is tolerated. A put that fails with such an error counts as
	// answered. It is not retried, because that would prolong the servers' stall.
	IsTolerated func(error) bool

	mu        sync.Mutex
	latencies []time.Duration // indexed by the number of the put
	tolerated map[int]bool
}

// steadyTimeout is how long one put of a Steady may take.
const steadyTimeout = time.Minute

func steadyKey(n int) string { return fmt.Sprintf("steady/%08x", uint32(n)*0x9e3779b1) } // scatters the keys

// Run sends puts until during returns, and waits for their responses. It fails on any error that is not tolerated.
func (s *Steady) Run(ctx context.Context, during func(context.Context) error) error {
	group, ctx := errgroup.WithContext(ctx)
	sending, stop := context.WithCancel(ctx)
	group.Go(func() error {
		defer stop()
		return during(ctx)
	})
	s.tolerated = map[int]bool{}
	schedule, values := newPacer(float64(s.Rate), time.Now()), NewValues(s.Size)
	for n, due := 0, schedule.next(); Wait(sending, time.Until(due)) == nil; n, due = n+1, schedule.next() {
		s.mu.Lock()
		s.latencies = append(s.latencies, 0)
		s.mu.Unlock()
		group.Go(func() error { return s.put(ctx, n, values.Append(nil, n, 1), due) })
	}
	return group.Wait()
}

func (s *Steady) put(ctx context.Context, n int, value []byte, due time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, steadyTimeout)
	defer cancel()
	user, err := s.Connector.User(n)
	if err == nil {
		err = user.Put(ctx, steadyKey(n), value)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.latencies[n] = time.Since(due)
	if err != nil && s.IsTolerated != nil && s.IsTolerated(err) {
		s.tolerated[n], err = true, nil
	}
	return err
}

// ToleratedErrors returns the number of puts that failed with a tolerated error. Call it after Run.
func (s *Steady) ToleratedErrors() int { return len(s.tolerated) }

// Latencies returns the sorted latencies of the puts that were due after the warm-up. Call it after Run.
func (s *Steady) Latencies(warmup time.Duration) []time.Duration {
	return slices.Sorted(slices.Values(s.latencies[min(int(warmup.Seconds()*float64(s.Rate)), len(s.latencies)):]))
}

// Pauses lists the seconds of the run in which a put took longer than limit, each with its slowest put.
func (s *Steady) Pauses(limit time.Duration) string {
	slowest := map[int]time.Duration{}
	for n, took := range s.latencies {
		if took > limit {
			slowest[n/s.Rate] = max(slowest[n/s.Rate], took)
		}
	}
	var list []string
	for _, second := range slices.Sorted(maps.Keys(slowest)) {
		list = append(list, fmt.Sprintf("%d ms at %d s", slowest[second].Milliseconds(), second))
	}
	return strings.Join(list, ", ")
}

// Check reads a sample of the keys back, each through another user than its writer, and returns their number.
func (s *Steady) Check(ctx context.Context, sample int) (int, error) {
	values := NewValues(s.Size)
	sampled := slices.DeleteFunc(rand.Perm(len(s.latencies)), func(n int) bool { return s.tolerated[n] })
	sampled = sampled[:min(sample, len(sampled))]
	for _, n := range sampled {
		user, err := s.Connector.User(n + 1)
		if err != nil {
			return 0, err
		}
		value, err := user.Get(ctx, steadyKey(n))
		if err != nil {
			return 0, fmt.Errorf("read %s: %w", steadyKey(n), err)
		}
		if !slices.Equal(value, values.Append(nil, n, 1)) {
			return 0, fmt.Errorf("%w: %s", ErrWrongValue, steadyKey(n))
		}
	}
	return len(sampled), nil
}
