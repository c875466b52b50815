//go:build full

package replica

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"paxos/test/support/harness"
	"paxos/test/support/netns"
	"paxos/test/support/testutil"
)

func TestCounter(t *testing.T) {
	if err := netns.Possible(); err != nil {
		t.Skip(err)
	}
	counter, paxosctl := buildCounter(t), harness.Program(t, t.TempDir())
	t.Run("under kills, cuts and lost disks", func(t *testing.T) { testFaults(t, newCluster(t, counter, paxosctl)) })
	t.Run("with TLS and paxosctl", func(t *testing.T) { testOperation(t, newCluster(t, counter, paxosctl)) })
}

// history records increments and reads. The input of an operation says whether it increments; its output is a count.
type history struct {
	begun time.Time

	mu      sync.Mutex
	known   []porcupine.Operation
	unknown []int64 // when the increments without an outcome began
	refused int     // increments that were not applied
}

func (h *history) now() int64 { return int64(time.Since(h.begun)) }

func (h *history) perform(c *cluster, name string, increment bool) (count int, err error) {
	method, begun := http.MethodGet, h.now()
	if increment {
		method = http.MethodPost
	}
	body, err := c.call(method, countURL(name))
	if err == nil {
		count, err = strconv.Atoi(body)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case err == nil:
		h.known = append(h.known, porcupine.Operation{Input: increment, Output: count, Call: begun, Return: h.now()})
	case !increment:
	case strings.Contains(body, "replica: not applied") || errors.Is(err, syscall.ECONNREFUSED):
		h.refused++
	default:
		h.unknown = append(h.unknown, begun)
	}
	return count, err
}

// check demands that every count up to total is the result of one increment, and that the history is linearizable.
// Counts that nobody was told go to the unknown increments, earliest to earliest: if any assignment fits, that one
// does.
func (h *history) check(t *testing.T, total int) {
	told, all := map[any]bool{}, h.known
	for _, o := range h.known {
		if o.Input == true {
			told[o.Output] = true
		}
	}
	slices.Sort(h.unknown)
	tookEffect := 0
	for count := 1; count <= total; count++ {
		if told[count] {
			continue
		}
		if tookEffect == len(h.unknown) {
			t.Fatalf("the count is %d, after %d acknowledged and %d unknown increments", total, len(told), tookEffect)
		}
		all = append(all, porcupine.Operation{Input: true, Output: count, Call: h.unknown[tookEffect],
			Return: math.MaxInt64})
		tookEffect++
	}
	t.Logf("count %d = %d acknowledged + %d of %d unknown; %d not applied; %d operations", total, len(told), tookEffect,
		len(h.unknown), h.refused, len(all))
	model := porcupine.Model{Init: func() any { return 0 }, Step: func(state, increment, output any) (bool, any) {
		if increment == true {
			state = state.(int) + 1
		}
		return state == output, state
	}}
	if verdict := porcupine.CheckOperationsTimeout(model, all, time.Minute); verdict != porcupine.Ok || total < 100 {
		t.Errorf("linearizable: %s, with a count of %d", verdict, total)
	}
}

func testFaults(t *testing.T, c *cluster) {
	c.start("m1", "-init")
	c.start("m2")
	c.start("m3")
	c.awaitReady()
	h, seed := &history{begun: time.Now()}, testutil.Seed(t)
	load, stop := context.WithCancel(t.Context())
	var callers sync.WaitGroup
	defer callers.Wait()
	defer stop()
	for i := range 9 {
		callers.Go(func() {
			for tick := time.Tick(10 * time.Millisecond); load.Err() == nil; <-tick {
				_, _ = h.perform(c, members[i%3], i < 6)
			}
		})
	}
	rounds := 1
	if os.Getenv("PAXOS_LONG") != "" {
		rounds = 10
	}
	for r := rand.New(rand.NewPCG(seed, 0)); rounds > 0; rounds-- {
		c.breakEachWay(r)
	}
	stop()
	callers.Wait()
	total, err := h.perform(c, "m1", true)
	testutil.Must(t, err)
	h.check(t, total)
}

// breakEachWay kills and isolates each replica, so the leader too. Then it kills all, and loses one disk.
func (c *cluster) breakEachWay(r *rand.Rand) {
	pause := func() { <-time.After(time.Duration(500+r.IntN(1000)) * time.Millisecond) }
	for _, i := range r.Perm(3) {
		victim := members[i]
		pause()
		c.kill(victim)
		pause()
		c.start(victim)
		c.awaitReady()
		for _, other := range slices.Delete(slices.Clone(members), i, i+1) {
			testutil.Must(c.t, c.Cut(netns.Link{From: victim, To: other}, netns.Link{From: other, To: victim}))
		}
		pause()
		testutil.Must(c.t, c.Heal())
		c.awaitReady()
	}
	for _, name := range members {
		c.kill(name)
	}
	for _, name := range members {
		c.start(name)
	}
	c.awaitReady()
	victim := members[r.IntN(3)]
	c.loseDisk(victim)
	c.start(victim)
	c.awaitReady()
}

func (c *cluster) awaitReady() {
	c.t.Helper()
	for _, name := range members {
		var last error
		if harness.Until(c.t.Context(), time.Minute, name, func() bool {
			_, last = c.call(http.MethodGet, "http://"+name+":6001/machine/readyz")
			return last == nil
		}) != nil {
			c.t.Fatalf("%s is not ready: %v", name, last)
		}
	}
}
