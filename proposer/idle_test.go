package proposer_test

import (
	"math"
	"testing"

	"paxos/paxos"
	"paxos/proposer"
)

// newIdleFixture returns a proposer that has a stream to p2, but none to p3.
func newIdleFixture(t *testing.T) *fixture {
	cfg := configOf("p1", 7)
	cfg.ProbeTicks = probeTicks
	cfg.Links = func(id paxos.NodeID) paxos.Link {
		if id == "p2" {
			return paxos.Link{Losses: 1, Room: math.MaxInt}
		}
		return paxos.Link{Room: math.MaxInt}
	}
	f := &fixture{t: t, p: proposer.New(cfg)}
	f.deliver("p1", paxos.Directory{Proposers: []paxos.NodeID{"p1", "p2", "p3"}})
	return f
}

// tickAnswering runs one tick, and reports whether it sent a survey. The acceptors then reply as edit says. edit
// returns false for a reply that is lost.
func (f *fixture) tickAnswering(edit func(id paxos.NodeID, m *paxos.Surveyed) bool) bool {
	if f.tick(1); len(takeSent[paxos.Survey](f)) == 0 {
		return false
	}
	for _, id := range config.Acceptors {
		if m := f.surveyReply(id, 0); edit(id, &m) {
			f.deliver(id, m)
		}
	}
	return true
}

func TestSurveysAreSkippedOnlyWithoutNews(t *testing.T) {
	const intervals = 20
	for name, c := range map[string]struct {
		editLast func(m *paxos.Surveyed) bool // the reply of a3
		want     int
	}{
		"idle":    {func(*paxos.Surveyed) bool { return true }, intervals / 2},
		"writes":  {func(m *paxos.Surveyed) bool { m.Chosen = paxos.Slot(m.Question); return true }, intervals},
		"duel":    {func(m *paxos.Surveyed) bool { m.Led.Number = m.Question; return true }, intervals},
		"silence": {func(m *paxos.Surveyed) bool { m.Silent = electionTicks - surveyTicks; return true }, intervals},
		"loss":    {func(m *paxos.Surveyed) bool { return m.Question < 4 }, intervals},
	} {
		f, surveys := newIdleFixture(t), 0
		edit := func(id paxos.NodeID, m *paxos.Surveyed) bool { return id != "a3" || c.editLast(m) }
		for range intervals * surveyTicks {
			f.tickAnswering(edit)
		}
		for range intervals * surveyTicks {
			if f.tickAnswering(edit) {
				surveys++
			}
			if s := f.p.Status(); s.Answering < s.Needed {
				t.Fatalf("%s: only %d acceptors count as answering", name, s.Answering)
			}
		}
		if surveys != c.want {
			t.Errorf("%s: %d surveys in %d intervals, want %d", name, surveys, intervals, c.want)
		}
	}
}

func TestSkippedSurveysDelayNoElection(t *testing.T) {
	missedAt := func(isIdle bool, lastHeartbeat int) (now int) {
		for f := newIdleFixture(t); !f.p.MissesLeader() && now < 20*electionTicks; now++ {
			f.tickAnswering(func(_ paxos.NodeID, m *paxos.Surveyed) bool {
				m.Silent = uint32(max(0, now-lastHeartbeat))
				if !isIdle {
					m.Chosen = paxos.Slot(m.Question) // news, so that no survey is skipped
				}
				return true
			})
		}
		return now
	}
	for last := 2 * electionTicks; last < 3*electionTicks; last++ {
		if got, want := missedAt(true, last), missedAt(false, last); got != want {
			t.Errorf("a leader that is silent from tick %d on is missed at %d, want %d", last, got, want)
		}
	}
}

func TestLeaderRarelyAsksAProposerThatHasAStream(t *testing.T) {
	const probes = 10
	f := newIdleFixture(t)
	countLocates := func(tick func()) map[paxos.NodeID]int {
		f.sent = nil
		for range probes * probeTicks {
			tick()
		}
		asked := map[paxos.NodeID]int{}
		for _, e := range f.sent {
			if e.Message.Kind() == paxos.KindLocate {
				asked[e.To]++
			}
		}
		return asked
	}
	hearsLeader := map[paxos.NodeID]uint32{"a1": 0, "a2": 0}
	f.tickWithSurveys(2*surveyTicks, hearsLeader)
	if asked := countLocates(func() { f.tickWithSurveys(1, hearsLeader) }); asked["p2"] != probes {
		t.Errorf("a follower asks %v in %d probes", asked, probes)
	}
	f.elect()
	asked := countLocates(func() {
		for _, disk := range stores {
			f.deliver(disk.Acceptor, paxos.Heard{Ballot: f.ballot, Store: disk.Store})
		}
		f.tick(1)
	})
	if asked["p2"] != 2 || asked["p3"] != probes {
		t.Errorf("the leader asks %v in %d probes", asked, probes)
	}
}
