//go:build full

package partial

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/netns"
	"paxos/test/support/testutil"
)

const (
	// cutBound is the promised time from a cut until users are served, and the signs of health agree with a put.
	cutBound = 5 * time.Second
	// randomCuts is how many patterns five machines and ten nodes get in the long form.
	randomCuts = 24
)

// TestEveryCut cuts real clusters. Each client service that is connected to a quorum must serve puts and linearizable
// gets, and at every client service each sign of health must agree with a put.
//
// The short form tries a few patterns, and allows five times the bound. PAXOS_LONG=1 tries all, and allows no more.
func TestEveryCut(t *testing.T) {
	testutil.Must(t, netns.Possible())
	program := harness.Program(t, t.TempDir())
	if os.Getenv("PAXOS_LONG") != "1" {
		bootMachines(t, program, 3).tryOnThree(5*cutBound, []pattern{
			bothWays("leader", "a"),
			slices.Concat(bothWays("leader", "a"), bothWays("leader", "b")),
			blockPort("leader", rolePorts[paxos.ProposerRole]),
		})
		return
	}
	seed := testutil.Seed(t)
	var running sync.WaitGroup // not t.Parallel, which runs at most GOMAXPROCS of these, although they mostly wait
	for name, run := range map[string]func(*testing.T){
		"links": func(t *testing.T) { bootMachines(t, program, 3).tryOnThree(cutBound, linkPatterns(false)) },
		"data":  func(t *testing.T) { bootMachines(t, program, 3).tryOnThree(cutBound, linkPatterns(true)) },
		"ports": func(t *testing.T) { bootMachines(t, program, 3).tryOnThree(cutBound, portPatterns()) },
		"five":  func(t *testing.T) { bootMachines(t, program, 5).tryRandom(seed, 0.3) },
		"ten":   func(t *testing.T) { bootTenNodes(t, program).tryRandom(seed, 0.12) },
	} {
		running.Go(func() { t.Run(name, run) })
	}
	running.Wait()
}

func (s *site) tryOnThree(limit time.Duration, patterns []pattern) {
	for _, p := range patterns {
		leader := s.awaitWhole()
		s.try(p.ledBy(hostOf(leader), s.hosts), leader, limit)
	}
	s.awaitWhole()
	s.CheckLog(s.history, recoveryLimit)
}

// tryRandom begins with one broken link between the leader and a client service, which random cuts may miss.
func (s *site) tryRandom(seed uint64, probability float64) {
	leader := s.awaitWhole()
	far := slices.DeleteFunc(s.IDs(paxos.ClientRole), func(id paxos.NodeID) bool {
		return hostOf(id) == hostOf(leader)
	})
	s.try(bothWays(hostOf(leader), hostOf(far[0])), leader, cutBound)
	dice := rand.New(rand.NewPCG(seed, uint64(len(s.hosts))))
	for range randomCuts {
		s.try(s.randomPattern(dice, probability), s.awaitWhole(), cutBound)
	}
	s.awaitWhole()
	s.CheckLog(s.history, recoveryLimit)
}

// try makes the cuts of a pattern, checks the promise, and heals them.
func (s *site) try(p pattern, leader paxos.NodeID, limit time.Duration) {
	testutil.Must(s.t, s.world.Cut(p...))
	cut := time.Now()
	served := s.loadUntil(cut.Add(cutBound))
	// Only now do the signs count: at first they still describe the time before the cut.
	wrong, puts, gets := s.observe(p)
	for len(wrong) > 0 && limit > cutBound && time.Since(cut) < limit {
		// A busy host can make any check fail, so each one needs to pass only once.
		again, _, _ := s.observe(p)
		maps.DeleteFunc(wrong, func(check, _ string) bool { return again[check] == "" })
	}
	var slowest time.Duration
	for kind, ids := range map[string][]paxos.NodeID{"put": puts, "get": gets} {
		for _, id := range ids {
			if at, ok := served.Load(request{id, kind}); ok {
				slowest = max(slowest, at.(time.Time).Sub(cut))
			} else if limit == cutBound {
				wrong[fmt.Sprintf("%s: first %s", id, kind)] = fmt.Sprintf("not within %v", limit)
			}
		}
	}
	s.t.Logf("%v led by %s, now by %q: %v must serve; the last began after %v", p, leader, s.leader(), puts,
		slowest.Round(time.Millisecond))
	for _, check := range slices.Sorted(maps.Keys(wrong)) {
		s.t.Errorf("%s: %s", check, wrong[check])
	}
	s.load.Wait()
	testutil.Must(s.t, s.world.Heal())
}

type request struct {
	client paxos.NodeID
	kind   string
}

// loadUntil uses every client service until the deadline. It returns the time at which each request first succeeded, if
// that was before the deadline. It also sends values, by which CheckLog finds a command that was applied twice, or
// although it was refused.
func (s *site) loadUntil(deadline time.Time) *sync.Map {
	var served sync.Map
	repeat := func(r request, do func() bool) {
		s.load.Go(func() {
			for tick := time.Tick(50 * time.Millisecond); time.Now().Before(deadline); <-tick {
				if ok, now := do(), time.Now(); ok && now.Before(deadline) {
					served.LoadOrStore(r, now)
				}
			}
		})
	}
	for _, id := range s.IDs(paxos.ClientRole) {
		repeat(request{id, "put"}, func() bool { return s.put(id, loadKey, "x") == nil })
		repeat(request{id, "get"}, func() bool {
			_, err := s.get(id, loadKey)
			return err == nil
		})
		repeat(request{id, "send"}, func() bool {
			s.SendNext(s.history, id, requestTimeout)
			return false
		})
	}
	<-time.After(time.Until(deadline))
	return &served
}

// observe reads all signs of health and makes a put and a get at each client service. It returns what is wrong, by
// check, and who must serve puts and gets.
func (s *site) observe(p pattern) (wrong map[string]string, puts, gets []paxos.NodeID) {
	wrong = map[string]string{}
	leader := s.leader()
	puts, gets = s.mustServe(p, leader)
	if leader == "" && (len(puts) > 0 || s.IDs("")[0].Machine() == "") {
		wrong["leader"] = "not exactly one proposer leads"
	}
	var mu sync.Mutex
	object := func(id paxos.NodeID, check string, err error) {
		mu.Lock()
		defer mu.Unlock()
		wrong[fmt.Sprintf("%s: %s", id, check)] = err.Error()
	}
	var using, reading sync.WaitGroup
	clients := s.IDs(paxos.ClientRole)
	putErrors, getErrors := make([]error, len(clients)), make([]error, len(clients))
	for i, id := range clients {
		using.Go(func() {
			put, get := s.use(id)
			putErrors[i], getErrors[i] = put, get
			if put != nil && slices.Contains(puts, id) {
				object(id, "put", put)
			}
			if get != nil && slices.Contains(gets, id) {
				object(id, "get", get)
			}
		})
	}
	for i, id := range clients {
		for name, read := range s.signs(id, using.Wait) {
			reading.Go(func() {
				good, text, err := read()
				using.Wait()
				outcome := putErrors[i]
				if strings.HasPrefix(name, "etcd's") { // as in etcd, these also make a linearizable read
					outcome = cmp.Or(outcome, getErrors[i])
				}
				if err != nil {
					object(id, name, err)
				} else if good != (outcome == nil) {
					object(id, name, fmt.Errorf("it says %q, but a request returns %s", text, fmt.Sprint(outcome)))
				}
			})
		}
	}
	reading.Wait()
	return wrong, puts, gets
}
