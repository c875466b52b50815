//go:build full

package ctl

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/audit"
	"paxos/internal/ctl/inspect"
	"paxos/internal/wire/nodeclient"
	"paxos/paxos"
	"paxos/test/support/ports"
)

// fakeLogCluster is a fake cluster of one acceptor and two learners, for paxosctl audit. The audit scans the nodes'
// events and logs with several checkers, and reports each violation as an objection. afterScan can change a node's
// answers after each request for its events.
type fakeLogCluster struct {
	mu        sync.Mutex
	events    map[paxos.NodeID]*nodeclient.Log
	entries   map[paxos.NodeID][]paxos.Entry // each learner's log, from its floor on
	floor     map[paxos.NodeID]paxos.Slot
	scans     map[paxos.NodeID]int
	afterScan func(lc *fakeLogCluster, id paxos.NodeID, scans int)
}

// acceptorState returns the state of an acceptor that has promised the ballot with this number.
func acceptorState(number int) map[string]any {
	return map[string]any{"standing": "member", "store": "0000000000000007", "floor": "1", "highest": "2",
		"promise": map[string]any{"number": strconv.Itoa(number), "proposer": "proposer1", "start": "0000000000000001"}}
}

func newEvent(number int, kind, ballot string, slot paxos.Slot) client.Event {
	return client.Event{Number: paxos.Number(number), Kind: kind, Ballot: ballot, Slot: slot}
}

func newFakeLogCluster() *fakeLogCluster {
	lc := &fakeLogCluster{events: map[paxos.NodeID]*nodeclient.Log{}, entries: map[paxos.NodeID][]paxos.Entry{},
		floor: map[paxos.NodeID]paxos.Slot{}, scans: map[paxos.NodeID]int{}}
	lc.events["acceptor1"] = &nodeclient.Log{State: acceptorState(3),
		Events: []client.Event{newEvent(1, "promise", "3.proposer1", 1), newEvent(2, "accepted", "3.proposer1", 1)}}
	for _, id := range []paxos.NodeID{"learner1", "learner2"} {
		lc.events[id] = &nodeclient.Log{State: map[string]any{"applied_watermark": "3", "log_floor": "1"},
			Events: []client.Event{newEvent(1, "applied", "3.proposer1", 1), newEvent(2, "applied", "3.proposer1", 2)}}
		lc.entries[id] = []paxos.Entry{{Slot: 1, Value: paxos.Value{Time: 1}}, {Slot: 2, Value: paxos.Value{Time: 2}}}
		lc.floor[id] = 1
	}
	return lc
}

// start starts the nodes, and returns the address of a client service that lists them.
func (lc *fakeLogCluster) start(t *testing.T) string {
	members := client.Members{Node: "client1"}
	for _, id := range []paxos.NodeID{"acceptor1", "learner1", "learner2"} {
		addr := ports.Closed(t)
		if lc.events[id] != nil {
			addr = startServer(t, func(w http.ResponseWriter, r *http.Request) { lc.serve(w, r, id) })
		}
		members.Members = append(members.Members,
			client.Member{ID: id, Role: roleByInitial[string(id[:1])], REST: addr, State: "alive"})
	}
	return serveJSON(t, http.StatusOK, members)
}

// serve answers a request to the node id, for its events or for a page of its log.
func (lc *fakeLogCluster) serve(w http.ResponseWriter, r *http.Request, id paxos.NodeID) {
	lc.mu.Lock()
	defer lc.mu.Unlock()
	if r.URL.Path == "/view-logs" {
		l := *lc.events[id]
		l.Node, l.Role = id, roleByInitial[string(id[:1])]
		since, _ := strconv.Atoi(r.URL.Query().Get("since"))
		for len(l.Events) > 0 && int(l.Events[0].Number) <= since {
			l.Events = l.Events[1:]
		}
		if n := len(l.Events); n > 0 {
			l.Last = l.Events[n-1].Number
		}
		_ = json.NewEncoder(w).Encode(l)
		if lc.scans[id]++; lc.afterScan != nil {
			lc.afterScan(lc, id, lc.scans[id])
		}
		return
	}
	from, _ := strconv.Atoi(r.URL.Query().Get("from"))
	if paxos.Slot(from) < lc.floor[id] {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusGone)
		_ = json.NewEncoder(w).Encode(client.Problem{Type: "urn:paxos:truncated", Status: http.StatusGone,
			Detail: fmt.Sprintf("%s keeps the log from slot %d on", id, lc.floor[id])})
		return
	}
	page := paxos.Chosen{First: paxos.Slot(from)}
	for _, e := range lc.entries[id] {
		if e.Slot >= paxos.Slot(from) && len(page.Entries) == 0 { // one entry per page
			page.Entries = append(page.Entries, e)
		}
	}
	_ = json.NewEncoder(w).Encode(page)
}

func TestAuditReportsFindingsAndUnseenNodes(t *testing.T) {
	t.Chdir(t.TempDir()) // a directory without a local cluster
	for name, c := range map[string]struct {
		setUp    func(*fakeLogCluster)
		code     int
		checkers []string
		out      string // part of stdout
	}{
		"nothing is wrong": {func(*fakeLogCluster) {}, ExitOK, nil,
			"looked at: 6 events, 2 promises and votes among them; 1 states of acceptors; " +
				"2 slots, 2 of them at more than one learner\nobjections: none\n"},
		"two values in a slot": {func(lc *fakeLogCluster) { lc.entries["learner2"][1].Value.Time = 9 }, ExitError,
			[]string{audit.OneValuePerSlot},
			"OBJECTION  one-value-per-slot: slot 2: learner2 has "},
		"a vote below a promise": {func(lc *fakeLogCluster) {
			lc.events["acceptor1"].Events = append(lc.events["acceptor1"].Events,
				newEvent(3, "accepted", "2.proposer9", 2))
		}, ExitError, []string{audit.PromiseRegress}, "under ballot 2.proposer9 after ballot 3.proposer1"},
		"a slot applied twice": {func(lc *fakeLogCluster) { lc.events["learner1"].Events[1].Slot = 1 }, ExitError,
			[]string{audit.AppliedChosen}, "after slot 1"},
		"an acceptor is blank": {func(lc *fakeLogCluster) {
			lc.events["acceptor1"] = &nodeclient.Log{State: map[string]any{"standing": "blank"}}
		}, ExitOK, nil, "acceptor1  blank"},
		"a learner is silent": {func(lc *fakeLogCluster) { lc.events["learner1"] = nil }, ExitUnavailable, nil,
			"not seen:  learners were not compared: the logs of 1 of them were read"},
		"no acceptor answers": {func(lc *fakeLogCluster) { lc.events["acceptor1"] = nil }, ExitUnavailable, nil,
			"acceptor1  silent"},
		"no learner answers": {func(lc *fakeLogCluster) { lc.events["learner1"], lc.events["learner2"] = nil, nil },
			ExitUnavailable, nil, "learner2   silent"},
		"the log is truncated": {func(lc *fakeLogCluster) {
			lc.floor["learner1"], lc.events["learner1"].State = 2,
				map[string]any{"applied_watermark": "3", "log_floor": "2"}
		}, ExitOK, nil, "not seen:  learner1: its log below slot 2, which only its snapshot covers"},
		"the log is truncated during the audit": {func(lc *fakeLogCluster) { lc.floor["learner1"] = 2 }, ExitOK, nil,
			"not seen:  learner1: part of its log (learner1 keeps the log from slot 2 on)"},
		"events are lost": {func(lc *fakeLogCluster) { lc.events["acceptor1"].Lost = 70 }, ExitOK, nil,
			"not seen:  acceptor1: 70 events that it no longer keeps"},
		"a page is empty": {func(lc *fakeLogCluster) { lc.entries["learner2"] = nil }, ExitOK, nil,
			"learner2: part of its log (the node returned no entries from slot 1 on)"},
	} {
		lc := newFakeLogCluster()
		c.setUp(lc)
		addr := lc.start(t)
		got := run(t.Context(), nil, "audit", "--endpoints", addr)
		if got.code != c.code || !strings.Contains(got.stdout, c.out) {
			t.Errorf("%s: want %d and %q: %v", name, c.code, c.out, got)
		}
		asJSON := run(t.Context(), nil, "audit", "--endpoints", addr, "-o", "json")
		var a inspect.AuditResult
		if err := json.Unmarshal([]byte(asJSON.stdout), &a); err != nil || asJSON.code != c.code || len(a.Nodes) != 3 ||
			a.Looks != 1 {
			t.Errorf("%s: %v: %v", name, err, asJSON)
		}
		var checkers []string
		for _, o := range a.Objections {
			checkers = append(checkers, o.Checker)
		}
		if fmt.Sprint(checkers) != fmt.Sprint(c.checkers) {
			t.Errorf("%s: checkers with objections = %v, want %v", name, checkers, c.checkers)
		}
	}
}

// With --watch, the audit scans repeatedly. Each case changes a node after the first scan, and lists the checkers that
// must then object. A new Start means that the node's process has restarted.
func TestAuditDetectsARegressionBetweenScans(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change   func(*fakeLogCluster)
		checkers []string
	}{
		"nothing": {func(*fakeLogCluster) {}, nil},
		"a promise falls": {func(lc *fakeLogCluster) { lc.events["acceptor1"].State = acceptorState(2) },
			[]string{audit.PromiseRegress}},
		"a new process": {func(lc *fakeLogCluster) {
			lc.events["acceptor1"].Start, lc.events["acceptor1"].Events = "new",
				nil
		}, nil},
		"a new process is read from its start": {func(lc *fakeLogCluster) {
			lc.events["acceptor1"].Start = "new"
			lc.events["acceptor1"].Events = []client.Event{newEvent(1, "promise", "9.proposer1", 1),
				newEvent(2, "promise", "8.proposer1", 1)}
		}, []string{audit.PromiseRegress}},
		"a later event has a lower promise": {func(lc *fakeLogCluster) {
			lc.events["acceptor1"].Events = append(lc.events["acceptor1"].Events, newEvent(3, "promise", "2.x", 1))
		}, []string{audit.PromiseRegress}},
		"a learner restarts with another value": {func(lc *fakeLogCluster) {
			lc.events["learner1"].Start, lc.entries["learner1"][0].Value.Time = "new", 5
			lc.events["learner1"].State = map[string]any{"applied_watermark": "2", "log_floor": "1"}
		}, []string{audit.OneValuePerSlot}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lc := newFakeLogCluster()
			lc.afterScan = func(lc *fakeLogCluster, id paxos.NodeID, scans int) {
				if id == "learner2" && scans == 1 {
					c.change(lc)
				}
			}
			got := run(t.Context(), nil, "audit", "--watch", inspect.ScanInterval.String(),
				"--endpoints", lc.start(t), "-o", "json")
			var a inspect.AuditResult
			if err := json.Unmarshal([]byte(got.stdout), &a); err != nil || a.Looks < 2 {
				t.Fatalf("%s: %v: %v", name, err, got)
			}
			seen := map[string]bool{}
			for _, o := range a.Objections {
				seen[o.Checker] = true
			}
			if len(seen) != len(c.checkers) || len(c.checkers) > 0 && !seen[c.checkers[0]] ||
				(got.code == ExitError) != (len(seen) > 0) {
				t.Errorf("%s: %v", name, got)
			}
		})
	}
}

func TestAuditOfTraces(t *testing.T) {
	dir := t.TempDir()
	configuration := paxos.Seeds{Acceptors: []paxos.NodeID{"acceptor1", "acceptor2", "acceptor3"},
		Learners: []paxos.NodeID{"learner1"}}
	write := func(id paxos.NodeID, messages ...paxos.Message) {
		w, err := audit.Create(dir,
			audit.Start{Node: id, Process: uint64(time.Now().UnixNano()), Seeds: configuration, Started: time.Now()})
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range messages {
			if err := w.Turned(nil, []paxos.Envelope{{From: id, Message: m}}); err != nil {
				t.Fatal(err)
			}
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
	}
	write("acceptor1")
	ballot := paxos.Ballot{Number: 1, Proposer: "proposer1", Start: 1}
	write("proposer1", paxos.Prepare{Ballot: ballot, First: 1}, paxos.Heartbeat{Ballot: ballot, Chosen: 7})
	got := run(t.Context(), nil, "audit", "--traces", dir)
	if got.code != ExitUnavailable || !strings.Contains(got.stdout, "objections: none") ||
		!strings.Contains(got.stdout, "not judged: watermarks above slot 1") ||
		!strings.Contains(got.stdout, "learner1 has no trace: the slots") ||
		!strings.Contains(got.stderr, "the acceptors that have traces are not a quorum") {
		t.Errorf("unexpected result: %v", got)
	}
	dir = t.TempDir()
	write("acceptor1")
	write("acceptor2")
	write("proposer1", paxos.Prepare{Ballot: ballot, First: 1})
	got = run(t.Context(), nil, "audit", "--traces", dir)
	if got.code != ExitOK || !strings.Contains(got.stdout, "3 traces of ") ||
		!strings.Contains(got.stdout, "acceptor3 has no trace") || !strings.Contains(got.stdout, "objections: none") {
		t.Errorf("unexpected result: %v", got)
	}
	write("proposer1", paxos.Heartbeat{Ballot: ballot, Chosen: 1})
	got = run(t.Context(), nil, "audit", "--traces", dir, "-o", "json")
	var r inspect.TraceResult
	if err := json.Unmarshal([]byte(got.stdout), &r); err != nil || got.code != ExitError || len(r.Objections) != 1 ||
		r.Objections[0].Checker != audit.OneStartPerBallot || r.Counts.Ballots != 1 || r.Files != 4 {
		t.Errorf("%v: %v", err, got)
	}
	for _, line := range []string{"audit --traces " + t.TempDir(), "audit --traces " + dir + " --watch 1s", "audit --watch -1s", "audit x"} {
		if got := run(t.Context(), nil, strings.Fields(line)...); got.code != ExitUsage {
			t.Errorf("%s: %v", line, got)
		}
	}
}
