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

// scenarios returns how many scenarios a search plays: -scenarios, or else the count of its form.
func scenarios(short, long uint64) uint64 { return cmp.Or(*scenariosFlag, testutil.Size(short, long)) }

// TestHistorySearch mixes cuts, kills and old copies of any set of disks. Learners never serve different histories.
// Unless an acceptor's disk is put back, no learner stops and no write is lost. Without any old copy, all serve in the
// end. The seed fixes the faults, but not the order of goroutines.
func TestHistorySearch(t *testing.T) {
	searchHistories(t, func(s *historySearch, seed uint64) {
		if seed%4 == 0 {
			s.play(nil)
		} else {
			s.play(s.putBack)
		}
	})
}

// TestHistorySearchWithAKnownCopy rolls back one disk whose later life the other acceptors have seen, and restarts all
// nodes. No learner stops, and no write is lost.
func TestHistorySearchWithAKnownCopy(t *testing.T) {
	searchHistories(t, func(s *historySearch, _ uint64) { s.play(sync.OnceFunc(s.putBackKnownCopy)) })
}

func searchHistories(t *testing.T, play func(s *historySearch, seed uint64)) {
	first := testutil.Seed(t)
	for seed := first; seed < first+scenarios(2, 12); seed++ {
		t.Run(fmt.Sprint("PAXOS_SEED=", seed), func(t *testing.T) {
			t.Parallel()
			dice := rand.New(rand.NewPCG(seed, 0))
			machines := []int{0, 0, 3, 3, 3, 5}[dice.IntN(6)]
			runHistory(t, machines, false, func(r *historyRun) {
				play(&historySearch{historyRun: r, dice: dice, copies: map[*testcluster.Host][]*memfs.Disk{},
					down: map[*testcluster.Host]bool{}}, seed)
			})
		})
	}
}

type historySearch struct {
	*historyRun
	dice   *rand.Rand
	copies map[*testcluster.Host][]*memfs.Disk
	down   map[*testcluster.Host]bool
	forgot bool // an acceptor's disk was put back
}

// play plays a scenario. putBack, if not nil, puts old copies back.
func (s *historySearch) play(putBack func()) {
	withCopies := putBack != nil
	for step := range 10 {
		s.writeSome()
		for _, h := range s.Hosts {
			if s.dice.IntN(2) == 0 || step == 0 {
				s.Logf("copy %d of %s", len(s.copies[h]), h)
				s.copies[h] = append(s.copies[h], h.CopyDisk())
			}
		}
		if withCopies && (step == 4 || step > 4 && s.dice.IntN(8) == 0) {
			putBack()
		} else {
			s.injectFault()
		}
		s.Sleep(time.Duration(s.dice.IntN(1500)) * time.Millisecond)
		s.compare()
	}
	s.Heal()
	s.start(s.Hosts)
	s.Sleep(3 * time.Second)
	s.writeSome()
	if !withCopies { // old copies of all learners may lack what the acceptors have truncated
		s.mustWrite(s.With(paxos.ClientRole)[0], 1)
		s.awaitServing(len(s.With(paxos.LearnerRole)))
	}
	serving, stopped := s.compare(), 0
	for _, h := range s.Hosts {
		if _, has := s.savedKeys(h); has {
			if stopped++; !s.forgot || h.Ready() == nil {
				s.t.Errorf("the learner of %s has stopped; its readiness: %v", h, h.Ready())
			}
		}
	}
	for _, h := range s.Hosts {
		s.end(h, (*testcluster.Host).Kill)
	}
	s.t.Logf("%d hosts, old acceptors: %v; %d serve, %d have stopped", len(s.Hosts), s.forgot, serving, stopped)
}

// someHosts returns each host with a probability, in random order.
func (s *historySearch) someHosts(probability float64) (hosts []*testcluster.Host) {
	for _, i := range s.dice.Perm(len(s.Hosts)) {
		if s.dice.Float64() < probability {
			hosts = append(hosts, s.Hosts[i])
		}
	}
	return hosts
}

func (s *historySearch) writeSome() {
	clients := s.With(paxos.ClientRole)
	at, n := s.dice.IntN(len(clients)), []int{1, 1, 3, 8, 40}[s.dice.IntN(5)]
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
	switch s.dice.IntN(8) {
	case 0:
		s.Cut(hosts[0], hosts[1])
	case 1:
		s.Isolate(hosts[:1+s.dice.IntN(len(hosts)/2)]...)
	case 2:
		s.end(hosts[0], s.stop)
	case 3:
		s.end(hosts[0], (*testcluster.Host).PowerOff)
	case 4:
		for _, h := range s.someHosts(0.6) {
			s.end(h, (*testcluster.Host).Kill)
		}
		s.start(hosts)
	default:
		s.Heal()
		s.start(hosts)
	}
}

// putBack stops most hosts, because a node that keeps running refuses old disks, and then no second history begins.
func (s *historySearch) putBack() {
	s.Heal()
	acceptors := s.With(paxos.AcceptorRole)
	late := acceptors[:0] // these keep their disks, and start when the others have gone on
	if at := s.dice.IntN(len(acceptors)); s.dice.IntN(2) == 0 {
		late = acceptors[at : at+1]
	}
	for _, h := range s.someHosts([]float64{1, 1, 0.8}[s.dice.IntN(3)]) {
		s.end(h, []func(*testcluster.Host){(*testcluster.Host).Kill, s.stop}[s.dice.IntN(2)])
		n := s.dice.IntN(len(s.copies[h]))
		whole := s.dice.IntN(2) == 0 || len(late) > 0
		for _, role := range []paxos.RoleName{paxos.AcceptorRole, paxos.LearnerRole} {
			if h.Has(role) && !slices.Contains(late, h) && (whole || s.dice.IntN(2) == 0) {
				s.Logf("take copy %d", n)
				h.PutBack(s.copies[h][n], role)
				s.forgot = s.forgot || role == paxos.AcceptorRole
			}
		}
	}
	if s.forgot {
		s.acknowledged = nil
	}
	if s.dice.IntN(3) > 0 {
		for _, h := range slices.DeleteFunc(slices.Clone(acceptors), (*testcluster.Host).Running) {
			forgetLives(h)
		}
	}
	s.start(slices.DeleteFunc(s.someHosts(1), func(h *testcluster.Host) bool { return slices.Contains(late, h) }))
}

// putBackKnownCopy lets a bare quorum choose a write, puts back the disk of one of these acceptors, and starts it with
// those that have missed the write.
func (s *historySearch) putBackKnownCopy() {
	acceptors := slices.DeleteFunc(s.someHosts(1), func(h *testcluster.Host) bool { return !h.Has(paxos.AcceptorRole) })
	victim, missing, witnesses := acceptors[0], acceptors[1:len(acceptors)/2+1], acceptors[len(acceptors)/2+1:]
	s.Heal()
	s.end(victim, (*testcluster.Host).Kill)
	copied := victim.CopyDisk()
	s.start(s.Hosts)
	s.Sleep(10 * time.Second)
	for _, h := range missing {
		s.end(h, []func(*testcluster.Host){(*testcluster.Host).PowerOff, s.stop}[s.dice.IntN(2)])
	}
	at := s.With(paxos.ClientRole)[0]
	if victim.Has(paxos.ClientRole) {
		at = victim
	}
	s.mustWrite(at, 1)
	for _, h := range s.Hosts {
		s.end(h, (*testcluster.Host).Kill)
	}
	victim.PutBack(copied)
	s.start(slices.DeleteFunc(s.someHosts(1), func(h *testcluster.Host) bool { return slices.Contains(witnesses, h) }))
	s.Sleep(10 * time.Second)
}

func (s *historySearch) start(hosts []*testcluster.Host) {
	for _, h := range hosts {
		if !h.Running() {
			s.collect(h)
			h.Start()
			delete(s.down, h)
		}
	}
}

func (s *historySearch) end(h *testcluster.Host, how func(*testcluster.Host)) {
	if synctest.Wait(); h.Running() {
		how(h)
		s.down[h] = true
	}
	s.collect(h)
}

// collect records the error of a process that has exited on its own.
func (s *historySearch) collect(h *testcluster.Host) {
	if s.down[h] {
		return
	}
	s.down[h] = true
	s.excuse(h, h.Wait())
}

// stop is Host.Stop for a learner that may find another history while it stops.
func (s *historySearch) stop(h *testcluster.Host) {
	h.Terminate()
	if err := h.Wait(); err != nil {
		s.excuse(h, err)
	}
}

// excuse fails the test unless the process exited because of old disks.
func (s *historySearch) excuse(h *testcluster.Host, err error) {
	if !s.forgot || !strings.Contains(fmt.Sprint(err), paxos.BrokenInvariant) {
		s.t.Errorf("%s ended: %v", h, err)
	}
}
