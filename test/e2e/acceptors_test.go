//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/history"
)

// drillOneAcceptorDown scales one of three acceptors to zero. No write may fail, and the acceptor must vote again when
// it is back.
func drillOneAcceptorDown(w *testEnv) {
	before := w.restartCounts()
	l := w.startWriters(4)
	l.awaitMoreWrites(50)
	w.scale(0, "acceptor1")
	w.awaitPodsGone("acceptor1")
	l.awaitMoreWrites(200)
	w.scale(1, "acceptor1")
	w.awaitVoting("acceptor1")
	l.awaitMoreWrites(50)
	l.stop()
	l.wantAllAcknowledged()
	w.wantNoRestarts(before)
	w.checkNoWriteLost()
}

// awaitVoting waits until an acceptor accepts new proposals, and the leader counts it. Writers must be running.
func (w *testEnv) awaitVoting(id paxos.NodeID) {
	w.t.Helper()
	began := time.Now()
	w.within(podLimit, string(id)+" is ready", func() bool {
		_, ready, ok := w.pod(id)
		if ready.After(began) {
			began = ready
		}
		return ok
	})
	var now acceptorState
	w.withinSince(began, 10*time.Second, string(id)+" votes again, counted from when its pod was ready", func() bool {
		l, leads := w.currentLeader()
		if !leads || l.Answering != len(nodesOf(paxos.AcceptorRole)) || getJSON(id, "/health", &now) != http.StatusOK {
			return false
		}
		return now.State.Highest >= l.Chosen
	})
}

// sendOnce sends a value to a client service as curl would: without an idempotency key or a retry. It returns the
// status, and the error response if there is one.
func (w *testEnv) sendOnce(id paxos.NodeID) (int, client.Problem) {
	w.t.Helper()
	value := w.history.NextValue()
	status, text := postJSON(id, "/send", fmt.Sprintf(`{"value":%q}`, value))
	var sent client.Sent
	var problem client.Problem
	outcome := history.Unknown
	switch status {
	case http.StatusOK:
		outcome = history.Acknowledged
		w.must(json.Unmarshal([]byte(text), &sent))
	case http.StatusServiceUnavailable:
		outcome = history.Refused
		w.must(json.Unmarshal([]byte(text), &problem))
	case http.StatusGatewayTimeout:
		w.must(json.Unmarshal([]byte(text), &problem))
	}
	w.history.Record(value, outcome, sent)
	return status, problem
}

// awaitRefusal sends values until one is refused with 503. Every response must come in time, and give a reason.
func (w *testEnv) awaitRefusal() {
	w.t.Helper()
	const bound = 2 * time.Second
	w.within(5*time.Second, "a write is refused with 503", func() bool {
		began := time.Now()
		status, p := w.sendOnce("client1")
		took := time.Since(began)
		w.t.Logf("a write without a quorum: bound %v: %v: %d, %s", bound, took.Round(time.Millisecond), status, p.Detail)
		if took > 5*bound {
			w.t.Fatalf("the response took more than five times the bound")
		}
		if status != http.StatusServiceUnavailable && status != http.StatusGatewayTimeout || p.Detail == "" {
			w.t.Fatalf("status %d with the reason %q, want 503 or 504 with a reason", status, p.Detail)
		}
		return status == http.StatusServiceUnavailable
	})
}

// awaitWriteSuccess waits until a write is acknowledged. began is when the nodes were scaled up.
func (w *testEnv) awaitWriteSuccess(began time.Time) {
	w.t.Helper()
	w.withinSince(began, 40*time.Second, "a write is acknowledged after the scale-up", func() bool {
		status, _ := w.sendOnce("client2")
		return status == http.StatusOK
	})
}

// drillNoQuorum scales two acceptors to zero, then all three, and then back.
func drillNoQuorum(w *testEnv) {
	before := w.restartCounts()
	l := w.startWriters(2)
	l.awaitMoreWrites(50)
	w.scale(0, "acceptor1", "acceptor2")
	w.awaitPodsGone("acceptor1", "acceptor2")
	w.awaitRefusal()
	w.scale(0, "acceptor3")
	w.awaitPodsGone("acceptor3")
	w.awaitRefusal()
	l.stop()
	w.wantNoRestarts(before)

	began := time.Now()
	w.scale(1, nodesOf(paxos.AcceptorRole)...)
	w.awaitWriteSuccess(began)
	w.awaitPodsReady(nodeIDs...)
	w.wantNoRestarts(before)
	w.checkNoWriteLost()
}

// drillScaleAllToZero scales all ten pods to zero at once under load, and back.
func drillScaleAllToZero(w *testEnv) {
	l := w.startWriters(2)
	l.awaitMoreWrites(100)
	w.kubectl("scale", "--replicas=0", "deployment", "--all")
	w.awaitPodsGone(nodeIDs...)
	l.stop()
	began := time.Now()
	w.kubectl("scale", "--replicas=1", "deployment", "--all")
	w.awaitWriteSuccess(began)
	w.awaitPodsReady(nodeIDs...)
	for pod, n := range w.restartCounts() {
		if n > 0 {
			w.t.Errorf("%s: its container was restarted %d times", pod, n)
		}
	}
	w.checkNoWriteLost()
}
