//go:build full

package cluster

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

var scenariosFlag = flag.Uint64("scenarios", 0, "how many scenarios a search plays, from PAXOS_SEED on")

// scenarioCount returns how many scenarios a randomized test runs: the flag -scenarios, or else short or long, by
// PAXOS_LONG.
func scenarioCount(short, long uint64) uint64 {
	return cmp.Or(*scenariosFlag, testutil.Size(short, long))
}

// TestHistorySearch mixes cuts, kills, and rollbacks of any set of disks to old copies. Learners must never serve
// different histories (diverged logs). Unless an acceptor's disk is rolled back, no learner stops and no write is lost.
// Without any rollback, all serve in the end. The seed fixes the faults, but not the order of goroutines.
func TestHistorySearch(t *testing.T) {
	searchHistories(t, func(s *historySearch, seed uint64) {
		if seed%4 == 0 {
			s.run(nil)
		} else {
			s.run(s.restoreOldCopies)
		}
	})
}

// TestHistorySearchWithAKnownCopy rolls back one disk after the other acceptors have seen its newer state, and restarts
// all nodes. No learner stops, and no write is lost.
func TestHistorySearchWithAKnownCopy(t *testing.T) {
	searchHistories(t, func(s *historySearch, _ uint64) { s.run(sync.OnceFunc(s.restoreKnownCopy)) })
}

func searchHistories(t *testing.T, play func(s *historySearch, seed uint64)) {
	first := testutil.Seed(t)
	for seed := first; seed < first+scenarioCount(2, 12); seed++ {
		t.Run(fmt.Sprint("PAXOS_SEED=", seed), func(t *testing.T) {
			t.Parallel()
			rng := rand.New(rand.NewPCG(seed, 0))
			machines := []int{0, 0, 3, 3, 3, 5}[rng.IntN(6)]
			runHistory(t, machines, false, func(r *historyRun) {
				play(&historySearch{historyRun: r, rng: rng, copies: map[*testcluster.Host][]*memfs.Disk{},
					down: map[*testcluster.Host]bool{}}, seed)
			})
		})
	}
}

// historySearch is one random scenario. copies holds the earlier copies of each host's disk.
type historySearch struct {
	*historyRun
	rng                *rand.Rand
	copies             map[*testcluster.Host][]*memfs.Disk
	down               map[*testcluster.Host]bool
	acceptorRolledBack bool // an acceptor's disk was replaced by an old copy
}

// run runs a scenario. restoreCopies, if not nil, replaces disks with old copies.
func (s *historySearch) run(restoreCopies func()) {
	withCopies := restoreCopies != nil
	for step := range 10 {
		s.writeSome()
		for _, h := range s.Hosts {
			if s.rng.IntN(2) == 0 || step == 0 {
				s.Logf("copy %d of %s", len(s.copies[h]), h)
				s.copies[h] = append(s.copies[h], h.CopyDisk())
			}
		}
		if withCopies && (step == 4 || step > 4 && s.rng.IntN(8) == 0) {
			restoreCopies()
		} else {
			s.injectFault()
		}
		s.Sleep(time.Duration(s.rng.IntN(1500)) * time.Millisecond)
		s.compareHistories()
	}
	s.Heal()
	s.start(s.Hosts)
	s.Sleep(3 * time.Second)
	s.writeSome()
	if !withCopies { // old copies of all learners may lack slots that the acceptors have truncated
		s.mustWrite(s.With(paxos.ClientRole)[0], 1)
		s.awaitServing(len(s.With(paxos.LearnerRole)))
	}
	serving, stopped := s.compareHistories(), 0
	for _, h := range s.Hosts {
		if _, has := s.savedKeys(h); has {
			if stopped++; !s.acceptorRolledBack || h.Ready() == nil {
				s.t.Errorf("the learner of %s has stopped; its readiness: %v", h, h.Ready())
			}
		}
	}
	for _, h := range s.Hosts {
		s.shutDown(h, (*testcluster.Host).Kill)
	}
	s.t.Logf("%d hosts, acceptor rolled back: %v; %d serve, %d have stopped", len(s.Hosts), s.acceptorRolledBack,
		serving,
		stopped)
}

// someHosts returns each host with a probability, in random order.
func (s *historySearch) someHosts(probability float64) (hosts []*testcluster.Host) {
	for _, i := range s.rng.Perm(len(s.Hosts)) {
		if s.rng.Float64() < probability {
			hosts = append(hosts, s.Hosts[i])
		}
	}
	return hosts
}

func (s *historySearch) writeSome() {
	clients := s.With(paxos.ClientRole)
	at, n := s.rng.IntN(len(clients)), []int{1, 1, 3, 8, 40}[s.rng.IntN(5)]
	for i := 0; i < len(clients) && !clients[at].Running(); i++ {
		at = (at + 1) % len(clients)
	}
	var err error
	for ; n > 0 && err == nil; n-- {
		err = s.write(clients[at])
	}
	s.Logf("wrote up to key%04d at %s: %.60v", s.attempts, clients[at], err)
}

func (s *historySearch) injectFault() {
	hosts := s.someHosts(1)
	switch s.rng.IntN(8) {
	case 0:
		s.Cut(hosts[0], hosts[1])
	case 1:
		s.Isolate(hosts[:1+s.rng.IntN(len(hosts)/2)]...)
	case 2:
		s.shutDown(hosts[0], s.stop)
	case 3:
		s.shutDown(hosts[0], (*testcluster.Host).PowerOff)
	case 4:
		for _, h := range s.someHosts(0.6) {
			s.shutDown(h, (*testcluster.Host).Kill)
		}
		s.start(hosts)
	default:
		s.Heal()
		s.start(hosts)
	}
}

// restoreOldCopies replaces random disks with old copies. It stops most hosts, because a node that keeps running
// refuses old disks, and then no second history begins.
func (s *historySearch) restoreOldCopies() {
	s.Heal()
	acceptors := s.With(paxos.AcceptorRole)
	late := acceptors[:0] // these hosts keep their disks, and start only after the others have continued
	if at := s.rng.IntN(len(acceptors)); s.rng.IntN(2) == 0 {
		late = acceptors[at : at+1]
	}
	for _, h := range s.someHosts([]float64{1, 1, 0.8}[s.rng.IntN(3)]) {
		s.shutDown(h, []func(*testcluster.Host){(*testcluster.Host).Kill, s.stop}[s.rng.IntN(2)])
		n := s.rng.IntN(len(s.copies[h]))
		whole := s.rng.IntN(2) == 0 || len(late) > 0
		for _, role := range []paxos.RoleName{paxos.AcceptorRole, paxos.LearnerRole} {
			if h.Has(role) && !slices.Contains(late, h) && (whole || s.rng.IntN(2) == 0) {
				s.Logf("take copy %d", n)
				h.ReplaceDisk(s.copies[h][n], role)
				s.acceptorRolledBack = s.acceptorRolledBack || role == paxos.AcceptorRole
			}
		}
	}
	if s.acceptorRolledBack {
		s.acknowledged = nil
	}
	if s.rng.IntN(3) > 0 {
		for _, h := range slices.DeleteFunc(slices.Clone(acceptors), (*testcluster.Host).Running) {
			removeLivesFile(h)
		}
	}
	s.start(slices.DeleteFunc(s.someHosts(1), func(h *testcluster.Host) bool { return slices.Contains(late, h) }))
}

// restoreKnownCopy lets a minimal quorum choose a write, and rolls back the disk of one of these acceptors. It then
// starts that acceptor together with the acceptors that missed the write.
func (s *historySearch) restoreKnownCopy() {
	acceptors := slices.DeleteFunc(s.someHosts(1), func(h *testcluster.Host) bool { return !h.Has(paxos.AcceptorRole) })
	victim, missing, witnesses := acceptors[0], acceptors[1:len(acceptors)/2+1], acceptors[len(acceptors)/2+1:]
	s.Heal()
	s.shutDown(victim, (*testcluster.Host).Kill)
	copied := victim.CopyDisk()
	s.start(s.Hosts)
	s.Sleep(10 * time.Second)
	for _, h := range missing {
		s.shutDown(h, []func(*testcluster.Host){(*testcluster.Host).PowerOff, s.stop}[s.rng.IntN(2)])
	}
	at := s.With(paxos.ClientRole)[0]
	if victim.Has(paxos.ClientRole) {
		at = victim
	}
	s.mustWrite(at, 1)
	for _, h := range s.Hosts {
		s.shutDown(h, (*testcluster.Host).Kill)
	}
	victim.ReplaceDisk(copied)
	s.start(slices.DeleteFunc(s.someHosts(1), func(h *testcluster.Host) bool { return slices.Contains(witnesses, h) }))
	s.Sleep(10 * time.Second)
}

func (s *historySearch) start(hosts []*testcluster.Host) {
	for _, h := range hosts {
		if !h.Running() {
			s.collectExit(h)
			h.Start()
			delete(s.down, h)
		}
	}
}

func (s *historySearch) shutDown(h *testcluster.Host, how func(*testcluster.Host)) {
	if synctest.Wait(); h.Running() {
		how(h)
		s.down[h] = true
	}
	s.collectExit(h)
}

// collectExit records the error of a process that has exited on its own.
func (s *historySearch) collectExit(h *testcluster.Host) {
	if s.down[h] {
		return
	}
	s.down[h] = true
	s.checkExit(h, h.Wait())
}

// stop is like Host.Stop, but tolerates a learner that detects another history while it stops.
func (s *historySearch) stop(h *testcluster.Host) {
	h.Terminate()
	if err := h.Wait(); err != nil {
		s.checkExit(h, err)
	}
}

// checkExit fails the test unless the process exited because of old disks.
func (s *historySearch) checkExit(h *testcluster.Host, err error) {
	if !s.acceptorRolledBack || !strings.Contains(fmt.Sprint(err), paxos.BrokenInvariant) {
		s.t.Errorf("%s ended: %v", h, err)
	}
}
