//go:build full

package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"paxos/replica"
	"paxos/test/support/harness"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// visitHistory records the increments and reads of a replicated counter of visits. An operation's input says whether it
// increments; its output is a count.
type visitHistory struct {
	clock atomic.Int64 // orders events that have the same simulated time

	mu      sync.Mutex
	known   []porcupine.Operation
	unknown []int64 // when the increments without an outcome began
	refused int     // increments that were not applied
}

func (h *visitHistory) now() int64 { return h.clock.Add(1) }

func (h *visitHistory) perform(at *visitCounter, increment bool) (count int, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	begun := h.now()
	var result []byte
	if !increment {
		err = at.replica.Read(ctx, func() { count = at.count })
	} else if result, err = at.replica.Propose(ctx, []byte("visit")); err == nil {
		count, err = strconv.Atoi(string(result))
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case err == nil:
		h.known = append(h.known, porcupine.Operation{Input: increment, Output: count, Call: begun, Return: h.now()})
	case !increment:
	case errors.Is(err, replica.ErrNotApplied):
		h.refused++
	default:
		h.unknown = append(h.unknown, begun)
	}
	return count, err
}

// check checks that every count up to total is the result of one increment, and that the history is linearizable.
// Counts that no caller received are assigned to the increments with unknown outcomes, in order. If any assignment is
// linearizable, this one is.
func (h *visitHistory) check(t *testing.T, total int) {
	returned, all := map[any]bool{}, h.known
	for _, o := range h.known {
		if o.Input == true {
			returned[o.Output] = true
		}
	}
	slices.Sort(h.unknown)
	tookEffect := 0
	for count := 1; count <= total; count++ {
		if returned[count] {
			continue
		}
		if tookEffect == len(h.unknown) {
			t.Fatalf("the count is %d, after %d acknowledged and %d unknown increments", total, len(returned),
				tookEffect)
		}
		all = append(all, porcupine.Operation{Input: true, Output: count, Call: h.unknown[tookEffect],
			Return: math.MaxInt64})
		tookEffect++
	}
	t.Logf("count %d = %d acknowledged + %d of %d unknown; %d not applied; %d operations", total, len(returned),
		tookEffect, len(h.unknown), h.refused, len(all))
	model := porcupine.Model{Init: func() any { return 0 }, Step: func(state, increment, output any) (bool, any) {
		if increment == true {
			state = state.(int) + 1
		}
		return state == output, state
	}}
	if ok := porcupine.CheckOperations(model, all); !ok || total < 100 {
		t.Errorf("linearizable: %v, with a count of %d", ok, total)
	}
}

// visitCounter is the state machine of one run of a replica.
type visitCounter struct {
	count   int
	replica *replica.Replica
}

func (v *visitCounter) Apply([]byte) []byte {
	v.count++
	return fmt.Append(nil, v.count)
}

func (v *visitCounter) Snapshot(w io.Writer) error { return json.NewEncoder(w).Encode(v.count) }
func (v *visitCounter) Restore(r io.Reader) error  { return json.NewDecoder(r).Decode(&v.count) }

// visitCluster is three replicas of a visitCounter.
type visitCluster struct {
	*testcluster.Cluster
	starting *visitCounter
	latest   [3]atomic.Pointer[visitCounter] // by host; a replica that was killed refuses calls
}

func (c *visitCluster) start(hosts ...int) {
	for _, i := range hosts {
		c.starting = &visitCounter{}
		c.Hosts[i].SetDiskDelay(driverSyncTime)
		c.Hosts[i].Start()
		c.starting.replica = c.Hosts[i].Replica()
		c.latest[i].Store(c.starting)
	}
}

func TestCounterUnderKillsCutsAndLostDisks(t *testing.T) {
	t.Parallel()
	c, rng, rounds := &visitCluster{}, rand.New(rand.NewPCG(testutil.Seed(t), 0)), 1
	if testutil.Long() {
		rounds = 10
	}
	o := threeMachines("--snapshot-slots=200", "--heal-after=1s")
	o.Stopped, o.StateMachine = true, func(string) replica.StateMachine { return c.starting }
	testcluster.Run(t, o, func(t *testing.T, cluster *testcluster.Cluster) {
		c.Cluster = cluster
		c.start(0, 1, 2)
		testutil.Must(t, c.Hosts[0].Replica().Init(harness.Context(t)))
		c.AwaitReady()
		h, callers := &visitHistory{}, harness.NewLoad(t)
		for i := range 9 {
			tick := time.Tick(10 * time.Millisecond)
			callers.Go(func(int) error {
				_, _ = h.perform(c.latest[i%3].Load(), i < 6) // h records the outcome
				<-tick
				return nil
			})
		}
		for range rounds {
			c.injectEachFault(rng)
		}
		callers.Stop()
		total, err := h.perform(c.latest[0].Load(), true)
		testutil.Must(t, err)
		h.check(t, total)
	})
}

// injectEachFault kills and isolates each replica, including the leader. Then it kills all, and loses one disk.
func (c *visitCluster) injectEachFault(rng *rand.Rand) {
	pause := func() { c.Sleep(time.Duration(500+rng.IntN(1000)) * time.Millisecond) }
	for _, i := range rng.Perm(3) {
		pause()
		c.Hosts[i].Kill()
		pause()
		c.start(i)
		c.AwaitReady()
		c.Isolate(c.Hosts[i])
		pause()
		c.Heal()
		c.AwaitReady()
	}
	for _, h := range c.Hosts {
		h.Kill()
	}
	c.start(0, 1, 2)
	c.AwaitReady()
	i := rng.IntN(3)
	c.Hosts[i].Kill()
	c.Hosts[i].Wipe()
	c.start(i)
	c.AwaitReady()
}
