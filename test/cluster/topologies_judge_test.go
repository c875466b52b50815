//go:build full

package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/paxos"
)

// These are the promised bounds, in election timeouts.
const (
	leadsWithin = 4
	staysFor    = 10
)

// tale is the record of a run: the proposers' elections, and the acknowledged writes.
type tale struct {
	events []client.Event
	writes []timedWrite
}

type timedWrite struct{ begun, end time.Time }

// electionVerdict summarises a tale after the last cut.
type electionVerdict struct {
	settled   client.Event  // the winning election; zero if the leader stayed
	led       time.Duration // from the cut to that election
	wrote     time.Duration // from the cut to the first answer to a later write
	elections int           // elections won since the cut
	written   int           // writes begun and acknowledged while the leader had to stay
	gap       time.Duration // the longest pause between two of these writes
	wrong     []string
}

// judgeTale checks a tale against the bounds. cut is the time of the last cut. connected lists the proposers that may
// lead, and stays says that the old leader is one of them. Events have the times of the processes' turns, and writes
// those of the test.
func judgeTale(t tale, cut time.Time, connected []paxos.NodeID, leader paxos.NodeID,
	timeout time.Duration) electionVerdict {
	var v electionVerdict
	fail := func(form string, args ...any) { v.wrong = append(v.wrong, fmt.Sprintf(form, args...)) }
	events := slices.Clone(t.events)
	slices.SortFunc(events, func(a, b client.Event) int { return eventTime(a).Compare(eventTime(b)) })
	settled := cut // from then on, one proposer keeps leading
	limit := cut.Add(leadsWithin * timeout)
	for _, e := range events {
		if e.Kind != "elected" || eventTime(e).Before(cut) {
			continue
		}
		v.elections++
		if !eventTime(e).After(limit) {
			v.settled, settled = e, eventTime(e)
		}
	}
	end := settled.Add(staysFor * timeout)
	stays := slices.Contains(connected, leader)
	switch {
	case stays && v.elections > 0:
		fail("%s, which has a quorum, was deposed: %d elections", leader, v.elections)
	case !stays && v.settled.Kind == "":
		fail("nobody was elected within %d election timeouts", leadsWithin)
	case !stays && !slices.Contains(connected, v.settled.Node):
		fail("%s was elected, which has no quorum", v.settled.Node)
	}
	v.led = settled.Sub(cut)
	for _, e := range events {
		if eventTime(e).After(settled) && eventTime(e).Before(end) &&
			(e.Kind == "elected" || e.Node == v.settled.Node || stays && e.Node == leader) {
			fail("%v after the election: %s %s under %s %s",
				eventTime(e).Sub(settled).Round(time.Millisecond), e.Node, e.Kind, e.Ballot, e.Reason)
		}
	}
	v.judgeWrites(t.writes, settled, cut, end, timeout, fail)
	return v
}

// judgeWrites checks the writes that began while the leader led.
func (v *electionVerdict) judgeWrites(writes []timedWrite, settled, cut, end time.Time, timeout time.Duration,
	fail func(string, ...any)) {
	last := settled
	writes = slices.Clone(writes)
	slices.SortFunc(writes, func(a, b timedWrite) int { return a.end.Compare(b.end) })
	for _, w := range writes {
		if !w.begun.After(settled) || w.end.After(end) {
			continue
		}
		if v.written++; v.written == 1 {
			v.wrote = w.end.Sub(cut)
		} else {
			v.gap = max(v.gap, w.end.Sub(last))
		}
		last = w.end
	}
	v.gap = max(v.gap, end.Sub(last))
	switch {
	case v.written == 0:
		fail("no write is acknowledged after the election")
	case v.wrote > leadsWithin*timeout:
		fail("the first write is acknowledged %v after the cut, the bound is %v", v.wrote, leadsWithin*timeout)
	}
	if v.gap > 2*timeout {
		fail("for %v no write is acknowledged, although somebody leads", v.gap)
	}
}

func eventTime(e client.Event) time.Time {
	t, err := time.Parse(time.RFC3339Nano, e.Time)
	if err != nil {
		panic(err) // an event without a time cannot be judged
	}
	return t
}

// The test gives the judge invented tales. An election timeout is a second, and the cut is at second 100.
func TestTopologyJudgeTellsGoodRunsFromBadOnes(t *testing.T) {
	second := func(s float64) time.Time { return time.UnixMilli(int64(s * 1000)).UTC() }
	told := func(s float64, node paxos.NodeID, kind string) client.Event {
		return client.Event{Time: second(s).Format("2006-01-02T15:04:05.000000Z"), Node: node, Kind: kind}
	}
	writing := func(from, to float64) (list []timedWrite) {
		for s := from; s < to; s += 0.1 {
			list = append(list, timedWrite{second(s), second(s + 0.05)})
		}
		return list
	}
	p := []paxos.NodeID{"p2", "p3"}
	gone := []client.Event{told(90, "p1", "elected"), told(101, "p1", "stepped-down")}
	with := func(more ...client.Event) []client.Event { return append(slices.Clone(gone), more...) }
	for _, c := range []struct {
		name      string
		tale      tale
		connected []paxos.NodeID
		wrong     string // "" for a good run
	}{
		{"a good one", tale{with(told(102, "p2", "elected")), writing(90, 120)}, p, ""},
		{"a duel that ends in time", tale{with(told(102, "p2", "elected"), told(102.5, "p2", "stepped-down"), told(102.5, "p3", "elected")), writing(90, 120)}, p, ""},
		{"a leader that stays", tale{gone[:1], writing(90, 120)}, []paxos.NodeID{"p1", "p2"}, ""},
		{"another election long after", tale{with(told(102, "p2", "elected"), told(113, "p3", "elected")), writing(90, 120)}, p, ""},
		{"nobody leads", tale{gone, writing(90, 120)}, p, "nobody was elected"},
		{"nobody leads in time", tale{with(told(104.1, "p2", "elected")), writing(90, 120)}, p, "nobody was elected"},
		{"one without a quorum leads", tale{with(told(102, "p4", "elected")), writing(90, 120)}, p, "p4 was elected, which has no quorum"},
		{"a livelock", tale{with(told(102, "p2", "elected"), told(107, "p3", "elected")), writing(90, 120)}, p, "p3 elected"},
		{"the new leader steps down", tale{with(told(102, "p2", "elected"), told(111, "p2", "stepped-down")), writing(90, 120)}, p, "p2 stepped-down"},
		{"a leader with a quorum is deposed", tale{with(told(103, "p2", "elected")), writing(90, 120)}, []paxos.NodeID{"p1", "p2"}, "was deposed"},
		{"a leader with a quorum steps down", tale{gone, writing(90, 120)}, []paxos.NodeID{"p1", "p2"}, "p1 stepped-down"},
		{"no writes", tale{with(told(102, "p2", "elected")), writing(90, 101)}, p, "no write is acknowledged"},
		{"writes begin late", tale{with(told(102, "p2", "elected")), writing(104, 120)}, p, "the bound is 4s"},
		{"writes end early", tale{with(told(102, "p2", "elected")), writing(90, 109)}, p, "although somebody leads"},
		{"a long pause", tale{with(told(102, "p2", "elected")), append(writing(90, 105), writing(108, 120)...)}, p, "although somebody leads"},
	} {
		v := judgeTale(c.tale, second(100), c.connected, "p1", time.Second)
		if all := strings.Join(v.wrong, "; "); (all == "") != (c.wrong == "") || !strings.Contains(all, c.wrong) {
			t.Errorf("%s: judged %q, want %q", c.name, all, c.wrong)
		}
	}
}
