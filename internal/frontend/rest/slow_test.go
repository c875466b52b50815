//go:build full

package rest

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/internal/node/httpio"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// A reader that disappears, or never reads, must not hold a goroutine and its answer for ever.
func TestStalledReaderIsDisconnected(t *testing.T) {
	t.Parallel()
	n := startNode(t, newAddressBook(), "learner1")
	testutil.Must(t, n.loop.Inspect(t.Context(), func() {
		for slot := range paxos.Slot(8) {
			applyValue(t, n, slot+1, strings.Repeat("x", 1<<20))
		}
	}))
	n.server.PartTimeout = 100 * time.Millisecond
	ended := make(chan string, 1)
	routes := n.routeServer.HTTP.Handler
	web := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() { ended <- r.URL.Path }()
		routes.ServeHTTP(w, r)
	}))
	web.Config.ConnState = func(c net.Conn, state http.ConnState) {
		if state == http.StateNew {
			_ = c.(*net.TCPConn).SetWriteBuffer(4 << 10) // otherwise the kernel buffers everything
		}
	}
	web.Start()
	t.Cleanup(web.Close)
	for _, path := range []string{"/get-values", "/view-logs?follow=1&since=0", "/view-logs?follow=1&format=text"} {
		conn, err := net.Dial("tcp", web.Listener.Addr().String())
		testutil.Must(t, err)
		testutil.Must(t, conn.(*net.TCPConn).SetReadBuffer(4<<10))
		_, err = fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: x\r\n\r\n", path)
		testutil.Must(t, err)
		stop := make(chan struct{})
		emitterDone := make(chan struct{})
		go func() { // each message that this learner refuses produces an event
			defer close(emitterDone)
			for {
				select {
				case <-stop:
					return
				default:
					_ = n.loop.Submit(t.Context(), paxos.Envelope{From: "proposer9", To: "learner9",
						Message: paxos.Learn{}})
				}
			}
		}()
		select {
		case <-ended:
		case <-time.After(testTimeout):
			t.Errorf("%s: the node keeps waiting for a client that never reads", path)
		}
		close(stop)
		<-emitterDone
		testutil.Must(t, conn.Close())
	}
}

// Unlike a stalled reader, a slow reader is not disconnected: the node writes an answer in parts, and sets a new write
// deadline for each.
func TestSlowReaderGetsTheWholeAnswer(t *testing.T) {
	t.Parallel()
	rec := &deadlineRecorder{ResponseRecorder: httptest.NewRecorder()}
	n := startNode(t, newAddressBook(), "learner1")
	n.routeServer.HTTP.Handler.ServeHTTP(rec, httptest.NewRequest(http.MethodGet, "/health", nil))
	if rec.Code != http.StatusOK || len(rec.deadlines) < 2 {
		t.Errorf("got status %d with %d write deadlines, want 200 and at least 2", rec.Code, len(rec.deadlines))
	}
	rec.deadlines = nil
	large := make([]byte, 10*httpio.PartBytes+1)
	var written int
	var err error
	m := httpio.NewEngine()
	m.Use(n.server.InParts)
	m.Handle(http.MethodGet, "/", func(c *gin.Context) { written, err = c.Writer.Write(large) })
	m.ServeHTTP(rec, httptest.NewRequest(http.MethodGet, "/", nil))
	if err != nil || written != len(large) || len(rec.deadlines) < 11 {
		t.Errorf("wrote %d of %d bytes, error %v, with %d deadlines; want all bytes and at least 11",
			written, len(large), err, len(rec.deadlines))
	}
}

type deadlineRecorder struct {
	*httptest.ResponseRecorder
	deadlines []time.Time
}

func (w *deadlineRecorder) SetWriteDeadline(at time.Time) error {
	w.deadlines = append(w.deadlines, at)
	return nil
}

// The deadline for reading a request does not apply to its answer.
func TestLongAnswerOutlastsTheReadDeadline(t *testing.T) {
	t.Parallel()
	n := startNode(t, newAddressBook(), "learner1")
	server := httptest.NewUnstartedServer(n.routeServer.HTTP.Handler)
	server.Config.ReadTimeout, server.Config.ReadHeaderTimeout = 50*time.Millisecond, testTimeout
	server.Start()
	t.Cleanup(server.Close)
	for path, emitEvent := range map[string]func(){
		"/watch?prefix=&consistency=stale": func() {
			testutil.Must(t, n.loop.Inspect(t.Context(), func() {
				applyValue(t, n, n.server.parts.Reader.Machine.Applied(), "x")
			}))
		},
		"/view-logs?follow=1&format=text": func() {
			_ = n.loop.Submit(t.Context(), paxos.Envelope{From: "proposer9", To: "learner9", Message: paxos.Learn{}})
		},
	} {
		response, err := http.Get(server.URL + path)
		testutil.Must(t, err)
		lines := bufio.NewScanner(response.Body)
		for began := time.Now(); time.Since(began) < 300*time.Millisecond; {
			emitEvent()
			if !lines.Scan() {
				t.Errorf("%s ends after %v: %v", path, time.Since(began), lines.Err())
				break
			}
		}
		testutil.Must(t, response.Body.Close())
	}
}

// If the node closed an idle connection first, the balancer could send its next request there, and the user would get a
// 502.
func TestIdleConnectionsOutliveThoseOfLoadBalancers(t *testing.T) {
	t.Parallel()
	const balancerIdleTimeout = 10 * time.Minute
	if got := startNode(t, newAddressBook(), "client1").routeServer.HTTP.IdleTimeout; got <= balancerIdleTimeout {
		t.Errorf("connections may be idle for %v, want more than %v", got, balancerIdleTimeout)
	}
}
