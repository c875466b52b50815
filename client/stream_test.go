package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"paxos/client"
	"paxos/internal/wire"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// A stream is an HTTP connection that was upgraded to carry many commands as binary frames. Its window is the most
// commands that may be unanswered at once: 64 in the fake service. An answer's field Client shows the way that it took:
// "client1" over a stream, and "by request" over HTTP. A "key" is an idempotency key.

// answerPut answers a put that came by HTTP.
func answerPut(w http.ResponseWriter, _ *http.Request) {
	_, _ = io.WriteString(w, `{"revision":"2","succeeded":true,"slot":"7","client":"by request"}`)
}

func TestAProgramThatWritesOnceOpensNoStream(t *testing.T) {
	var streamed atomic.Int32
	c, err := client.New([]string{startStreamServer(t, answerPut,
		func(s *serverStream, w wire.Write) { streamed.Add(1); s.sendApplied(w) })})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	for i := range 3 {
		if _, err := c.Put(t.Context(), "k", "v"); err != nil || int(streamed.Load()) != max(0, i+2-client.StreamFrom) {
			t.Errorf("after %d puts %d came over a stream, %v", i+1, streamed.Load(), err)
		}
	}
}

// Wherever the answer is cut, a write without an idempotency key is unknown, and a write with one
// is retried at another service.
func TestTruncatedStreamAnswerCountsAsLost(t *testing.T) {
	good := startService(t, answerPut)
	answer := wire.AppendApplied(nil, wire.Applied{ID: 1, Slot: 7, Result: putResult(2, "k")})
	for cut := range len(answer) {
		onWrite := func(s *serverStream, _ wire.Write) { s.send(answer[:cut]); s.cancel() }
		w, err := connect(t, startStreamServer(t, nil, onWrite), good).Put(t.Context(), "k", "v")
		if err != nil || w.Client != "by request" {
			t.Errorf("cut at %d, with a key: %+v, %v", cut, w, err)
		}
		var elsewhere atomic.Int32
		unused := startService(t, func(http.ResponseWriter, *http.Request) { elsewhere.Add(1) })
		_, err = connect(t, startStreamServer(t, nil, onWrite), unused).Put(t.Context(), "k", "v", client.WithoutKey())
		if !errors.Is(err, client.ErrUnknown) || elsewhere.Load() != 0 {
			t.Errorf("cut at %d, without a key: %v, and the second service got %d requests", cut, err, elsewhere.Load())
		}
	}
	onWrite := func(s *serverStream, _ wire.Write) { s.send(answer); s.cancel() }
	if w, err := connect(t, startStreamServer(t, nil, onWrite), ports.Closed(t)).Put(t.Context(), "k", "v",
		client.WithoutKey()); err != nil || w.Slot != 7 || w.Key.Mod != 2 || w.Client != "client1" {
		t.Errorf("cut after the answer: %+v, %v", w, err)
	}
}

func TestInvalidAnswerEndsTheStreamAndTheWriteIsUnknown(t *testing.T) {
	for about, frames := range map[string][]byte{
		"an answer with an unknown id": wire.AppendApplied(nil, wire.Applied{ID: 2}),
		"a command":                    wire.AppendWrite(nil, 1, 0, "", nil),
		"an unknown frame kind":        {0, 0, 0, 1, 99},
		"an oversized frame":           {0xff, 0xff, 0xff, 0xff},
		"a truncated answer":           {0, 0, 0, 2, 2, 1},
		"a protocol error":             wire.AppendText(nil, wire.KindFault, "because"),
		"an answer without a result":   wire.AppendApplied(nil, wire.Applied{ID: 1}),
		"a refusal that is not JSON":   wire.AppendRefused(nil, 1, []byte("no")),
	} {
		c := connect(t, startStreamServer(t, nil, func(s *serverStream, _ wire.Write) { s.send(frames) }))
		if _, err := c.Put(t.Context(), "k", "v", client.WithoutKey()); !errors.Is(err, client.ErrUnknown) {
			t.Errorf("%s: %v", about, err)
		}
	}
}

// After a failed upgrade, the Client also does not keep asking that address for a stream.
func TestWritesFallBackToHTTPWithoutAStream(t *testing.T) {
	upgrade := func(protocol, window string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Connection", "Upgrade")
			w.Header().Set("Upgrade", protocol)
			w.Header().Set(wire.HeaderWindow, window)
			w.WriteHeader(http.StatusSwitchingProtocols)
		}
	}
	answers := map[string]http.HandlerFunc{"hangs up": hangUp, "another protocol": upgrade("websocket", "9"), "no window": upgrade(wire.Protocol, "")}
	for _, status := range []int{200, 204, 301, 400, 404, 405, 426, 500, 501, 502, 503} {
		answers[fmt.Sprint(status)] = func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }
	}
	for about, answer := range answers {
		var upgrades, received atomic.Int32
		server := startServer(t, func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Upgrade") != "" {
				upgrades.Add(1)
				answer(w, r)
				return
			}
			received.Add(1)
			answerPut(w, r)
		})
		c := connect(t, server)
		for range 10 {
			if w, err := c.Put(t.Context(), "k", "v"); err != nil || w.Client != "by request" {
				t.Errorf("%s: %+v, %v", about, w, err)
			}
		}
		if upgrades.Load() < 1 || upgrades.Load() > 3 || received.Load() != 10 {
			t.Errorf("%s: %d upgrade attempts and %d HTTP puts, want 1 to 3 and 10",
				about, upgrades.Load(), received.Load())
		}
	}
}

func TestStreamRespectsTheWindowAndAcceptsAnswersInAnyOrder(t *testing.T) {
	leaks := goleak.IgnoreCurrent()
	var inFlight, maxInFlight, calls atomic.Int32
	var mu sync.Mutex
	var held []func()
	address := startStreamServer(t, nil, func(s *serverStream, w wire.Write) {
		maxInFlight.Store(max(maxInFlight.Load(), inFlight.Add(1)))
		mu.Lock()
		defer mu.Unlock()
		held = append(held, func() { inFlight.Add(-1); s.sendApplied(w) })
		// Answer in reverse order, once the window is full or all commands have arrived.
		if len(held) == 64 || int(calls.Add(1)) > 1000-64 {
			for i := range held {
				held[len(held)-1-i]()
			}
			held = nil
		}
	})
	c := connect(t, address)
	var running sync.WaitGroup
	for range 1000 {
		running.Go(func() {
			if w, err := c.Put(t.Context(), "k", "v"); err != nil || w.Slot != 7 {
				t.Errorf("Put() = %+v, %v; want slot 7", w, err)
			}
		})
	}
	running.Wait()
	if maxInFlight.Load() != 64 {
		t.Errorf("%d were in flight, the window is 64", maxInFlight.Load())
	}
	c.Close()
	if err := goleak.Find(leaks, goleak.IgnoreAnyFunction("net/http/httptest.(*Server).goServe.func1"),
		goleak.IgnoreAnyFunction("paxos/client_test.serveStream")); err != nil {
		t.Error(err)
	}
}

func TestAbandonedCommandOccupiesTheWindowUntilAnswered(t *testing.T) {
	answer := make(chan struct{})
	var received atomic.Int32
	c := connect(t, startStreamServer(t, nil, func(s *serverStream, w wire.Write) {
		if received.Add(1) <= 64 {
			go func() { <-answer; s.sendApplied(w) }()
			return
		}
		s.sendApplied(w)
	}))
	inFlight, abandon := context.WithCancel(t.Context())
	defer abandon()
	var running sync.WaitGroup
	for range 64 {
		running.Go(func() {
			_, err := c.Put(inFlight, "k", "v", client.WithoutKey())
			if !errors.Is(err, client.ErrUnknown) || !errors.Is(err, context.Canceled) {
				t.Errorf("in flight: %v", err)
			}
		})
	}
	testutil.Until(t, "the window is full", func() bool { return received.Load() == 64 })
	abandon()
	running.Wait()
	brief, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := c.Put(brief, "k", "v", client.WithoutKey()); !errors.Is(err, client.ErrUnavailable) ||
		!strings.Contains(err.Error(), "gave no answer within") || received.Load() != 64 {
		t.Errorf("with a full window: %v, %d received", err, received.Load())
	}
	close(answer)
	if _, err := c.Put(t.Context(), "k", "v"); err != nil {
		t.Error(err)
	}
}

// The old service answers the commands in flight, and later commands go to another.
func TestServiceShutdownLosesNoCommand(t *testing.T) {
	var atFirst, elsewhere atomic.Int32
	streams := streamHandler(t, nil, func(s *serverStream, w wire.Write) {
		if atFirst.Add(1) == 100 {
			s.send(wire.AppendText(nil, wire.KindLeaving, "is stopping"))
		}
		s.sendApplied(w)
	})
	first := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if atFirst.Load() >= 100 || r.Header.Get("Upgrade") == "" {
			writeProblem(w, 503, "stopping")
			return
		}
		streams.ServeHTTP(w, r)
	})
	second := startStreamServer(t, nil, func(s *serverStream, w wire.Write) { elsewhere.Add(1); s.sendApplied(w) })
	c := connect(t, first, second)
	var running sync.WaitGroup
	for range 20 {
		running.Go(func() {
			for range 50 {
				if _, err := c.Put(t.Context(), "k", "v", client.WithoutKey()); err != nil {
					t.Error(err)
				}
			}
		})
	}
	running.Wait()
	if atFirst.Load() > 100+64 || elsewhere.Load() < 1000-100-64 {
		t.Errorf("%d commands went to the stopping service, %d to the other", atFirst.Load(), elsewhere.Load())
	}
}

// 200 callers without idempotency keys share a window of 64.
func TestBrokenStreamMakesOnlySentCommandsUnknown(t *testing.T) {
	var received, byHTTP, unknown atomic.Int32
	c := connect(t, startStreamServer(t, func(w http.ResponseWriter, r *http.Request) {
		byHTTP.Add(1)
		answerPut(w, r)
	}, func(s *serverStream, w wire.Write) {
		switch n := received.Add(1); {
		case n == 64:
			s.cancel()
		case n > 64: // late callers use the next stream
			s.sendApplied(w)
		}
	}))
	var running sync.WaitGroup
	for range 200 {
		running.Go(func() {
			_, err := c.Put(t.Context(), "k", "v", client.WithoutKey())
			switch {
			case errors.Is(err, client.ErrUnknown):
				unknown.Add(1)
			case err != nil:
				t.Error(err)
			}
		})
	}
	running.Wait()
	if unknown.Load() != 64 || byHTTP.Load()+received.Load() != 200 {
		t.Errorf("%d outcomes are unknown, want 64; %d puts went by stream and %d by HTTP, want 200 in all",
			unknown.Load(), received.Load(), byHTTP.Load())
	}
}
