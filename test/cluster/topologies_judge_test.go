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

// After links are cut, a leader must be elected within electedWithin election timeouts, and then keep leading for
// stableFor more.
const (
	electedWithin = 4
	stableFor     = 10
)

// electionRecord holds the proposers' election events and the acknowledged writes of a run.
type electionRecord struct {
	events []client.Event
	writes []timedWrite
}

type timedWrite struct{ begun, end time.Time }

// electionVerdict summarises an electionRecord after the last cut.
type electionVerdict struct {
	winner          client.Event  // the winning election; zero if the leader stayed
	electedAfter    time.Duration // from the cut to that election
	firstWriteAfter time.Duration // from the cut to the first answer to a later write
	elections       int           // elections won since the cut
	written         int           // writes begun and acknowledged in the stableFor timeouts after the election
	gap             time.Duration // the longest pause between two of these writes
	failures        []string
}

// judgeElections checks a record against the bounds. cut is the time of the last cut. connected lists the proposers
// that reach a quorum, and leader is the proposer that led before the cut. Events have the timestamps of the nodes, and
// writes those of the test.
func judgeElections(record electionRecord, cut time.Time, connected []paxos.NodeID, leader paxos.NodeID,
	timeout time.Duration) electionVerdict {
	var v electionVerdict
	fail := func(form string, args ...any) { v.failures = append(v.failures, fmt.Sprintf(form, args...)) }
	events := slices.Clone(record.events)
	slices.SortFunc(events, func(a, b client.Event) int { return eventTime(a).Compare(eventTime(b)) })
	settled := cut // from then on, one proposer keeps leading
	limit := cut.Add(electedWithin * timeout)
	for _, e := range events {
		if e.Kind != "elected" || eventTime(e).Before(cut) {
			continue
		}
		v.elections++
		if !eventTime(e).After(limit) {
			v.winner, settled = e, eventTime(e)
		}
	}
	end := settled.Add(stableFor * timeout)
	stays := slices.Contains(connected, leader)
	switch {
	case stays && v.elections > 0:
		fail("%s, which has a quorum, was deposed: %d elections", leader, v.elections)
	case !stays && v.winner.Kind == "":
		fail("nobody was elected within %d election timeouts", electedWithin)
	case !stays && !slices.Contains(connected, v.winner.Node):
		fail("%s was elected, which has no quorum", v.winner.Node)
	}
	v.electedAfter = settled.Sub(cut)
	for _, e := range events {
		if eventTime(e).After(settled) && eventTime(e).Before(end) &&
			(e.Kind == "elected" || e.Node == v.winner.Node || stays && e.Node == leader) {
			fail("%v after the election: %s %s under %s %s",
				eventTime(e).Sub(settled).Round(time.Millisecond), e.Node, e.Kind, e.Ballot, e.Reason)
		}
	}
	v.judgeWrites(record.writes, settled, cut, end, timeout, fail)
	return v
}

// judgeWrites checks the writes between settled, from when one proposer leads, and end.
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
			v.firstWriteAfter = w.end.Sub(cut)
		} else {
			v.gap = max(v.gap, w.end.Sub(last))
		}
		last = w.end
	}
	v.gap = max(v.gap, end.Sub(last))
	switch {
	case v.written == 0:
		fail("no write is acknowledged after the election")
	case v.firstWriteAfter > electedWithin*timeout:
		fail("the first write is acknowledged %v after the cut, the bound is %v", v.firstWriteAfter,
			electedWithin*timeout)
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

// The test passes handwritten records to judgeElections. An election timeout is a second, and the cut is at second 100.
func TestJudgeElectionsDetectsBadRuns(t *testing.T) {
	at := func(s float64) time.Time { return time.UnixMilli(int64(s * 1000)).UTC() }
	event := func(s float64, node paxos.NodeID, kind string) client.Event {
		return client.Event{Time: at(s).Format("2006-01-02T15:04:05.000000Z"), Node: node, Kind: kind}
	}
	writes := func(from, to float64) (list []timedWrite) {
		for s := from; s < to; s += 0.1 {
			list = append(list, timedWrite{at(s), at(s + 0.05)})
		}
		return list
	}
	connected := []paxos.NodeID{"p2", "p3"}
	p1StepsDown := []client.Event{event(90, "p1", "elected"), event(101, "p1", "stepped-down")}
	with := func(more ...client.Event) []client.Event { return append(slices.Clone(p1StepsDown), more...) }
	for _, c := range []struct {
		name      string
		record    electionRecord
		connected []paxos.NodeID
		want      string // "" for a good run
	}{
		{"a good run", electionRecord{with(event(102, "p2", "elected")), writes(90, 120)}, connected, ""},
		{"a duel that ends in time", electionRecord{with(event(102, "p2", "elected"),
			event(102.5, "p2", "stepped-down"), event(102.5, "p3", "elected")), writes(90, 120)}, connected, ""},
		{"a leader that stays", electionRecord{p1StepsDown[:1], writes(90, 120)}, []paxos.NodeID{"p1", "p2"}, ""},
		{"another election long after", electionRecord{with(event(102, "p2", "elected"), event(113, "p3", "elected")),
			writes(90, 120)}, connected, ""},
		{"nobody leads", electionRecord{p1StepsDown, writes(90, 120)}, connected, "nobody was elected"},
		{"nobody leads in time", electionRecord{with(event(104.1, "p2", "elected")), writes(90, 120)}, connected,
			"nobody was elected"},
		{"a proposer without a quorum leads", electionRecord{with(event(102, "p4", "elected")), writes(90, 120)},
			connected,
			"p4 was elected, which has no quorum"},
		{"a livelock", electionRecord{with(event(102, "p2", "elected"), event(107, "p3", "elected")),
			writes(90, 120)}, connected, "p3 elected"},
		{"the new leader steps down", electionRecord{with(event(102, "p2", "elected"),
			event(111, "p2", "stepped-down")), writes(90, 120)}, connected, "p2 stepped-down"},
		{"a leader with a quorum is deposed", electionRecord{with(event(103, "p2", "elected")), writes(90, 120)},
			[]paxos.NodeID{"p1", "p2"}, "was deposed"},
		{"a leader with a quorum steps down", electionRecord{p1StepsDown, writes(90, 120)}, []paxos.NodeID{"p1", "p2"},
			"p1 stepped-down"},
		{"no writes", electionRecord{with(event(102, "p2", "elected")), writes(90, 101)}, connected,
			"no write is acknowledged"},
		{"writes begin late", electionRecord{with(event(102, "p2", "elected")), writes(104, 120)}, connected,
			"the bound is 4s"},
		{"writes end early", electionRecord{with(event(102, "p2", "elected")), writes(90, 109)}, connected,
			"although somebody leads"},
		{"a long pause", electionRecord{with(event(102, "p2", "elected")),
			append(writes(90, 105), writes(108, 120)...)}, connected, "although somebody leads"},
	} {
		v := judgeElections(c.record, at(100), c.connected, "p1", time.Second)
		if all := strings.Join(v.failures, "; "); (all == "") != (c.want == "") || !strings.Contains(all, c.want) {
			t.Errorf("%s: judged %q, want %q", c.name, all, c.want)
		}
	}
}
