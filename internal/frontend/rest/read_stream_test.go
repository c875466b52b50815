package rest

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"paxos/internal/base/logging"
	"paxos/internal/frontend/rest/streams"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
	"paxos/internal/store/storetest"
	"paxos/internal/wire"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// testLearner is a Server over a store in memory.
type testLearner struct {
	*stateReader
	store *store.Store
	http  *httptest.Server
	stop  context.CancelFunc
}

func newLearner(t testing.TB) *testLearner {
	t.Helper()
	l := &testLearner{}
	log, err := logging.New(io.Discard, "error", "json", "client1")
	testutil.Must(t, err)
	var lifetime context.Context
	lifetime, l.stop = context.WithCancel(context.Background())
	var reader *store.Reader
	l.store, reader = storetest.New(t)
	n := store.Shared{Settings: l.store.Settings,
		Node: &serve.Node{Settings: l.store.Node.Settings, Loop: l.store.Loop, Started: l.store.Started}}
	n.Life = lifetime // it ends before the loop does
	base := &httpio.Endpoint{Node: n.Node, Log: log, PartTimeout: httpio.PartTimeout}
	l.stateReader = newStateReader(&storeio.Endpoint{Endpoint: base, Node: &n}, reader)
	engine := httpio.NewEngine()
	engine.Handle(http.MethodGet, "/kv", httpio.Handle(l.streams.Open))
	l.http = httptest.NewServer(engine)
	t.Cleanup(func() {
		l.stop()
		l.http.Close()
		l.streams.Cut()
	})
	return l
}

// streamClient is the client service's end of a stream of reads.
type streamClient struct {
	*wire.Frames
	io.ReadWriteCloser
}

func (l *testLearner) openStream(t testing.TB) streamClient {
	t.Helper()
	r, err := http.NewRequest(http.MethodGet, l.http.URL+"/kv", nil)
	testutil.Must(t, err)
	r.Header.Set("Connection", "Upgrade")
	r.Header.Set("Upgrade", wire.ReadsProtocol)
	response, err := (&http.Transport{}).RoundTrip(r)
	testutil.Must(t, err)
	conn, ok := response.Body.(io.ReadWriteCloser)
	if !ok || response.StatusCode != http.StatusSwitchingProtocols ||
		response.Header.Get(wire.HeaderFrom) != string(l.Settings.ID) ||
		response.Header.Get(wire.HeaderWindow) != fmt.Sprint(readWindow) {
		t.Fatalf("%d %v", response.StatusCode, response.Header)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return streamClient{wire.NewFrames(conn), conn}
}

func (c streamClient) send(t testing.TB, frames []byte) {
	t.Helper()
	_, err := c.Write(frames)
	testutil.Must(t, err)
}

// readAnswer returns the next answer. Its bytes are valid until the next call.
func (c streamClient) readAnswer(t testing.TB) wire.Answer {
	t.Helper()
	for {
		kind, content, err := c.Next()
		testutil.Must(t, err)
		if kind == 0 {
			continue
		}
		a, err := wire.DecodeAnswer(content)
		if err != nil || kind != wire.KindAnswer {
			t.Fatalf("kind %d, %v", kind, err)
		}
		return a
	}
}

func staleRead(id uint64, key string) []byte {
	return wire.AppendRead(nil, wire.Read{ID: id, Timeout: time.Second, Consistency: wire.Stale}, key)
}

// An answer with status 0 tells the client service to repeat the read over HTTP.
func TestStreamRefersUnsupportedReadsToHTTP(t *testing.T) {
	l := newLearner(t)
	_, err := l.store.Put(t.Context(), store.Call{}, "large", make([]byte, streamedValueBytes+1))
	testutil.Must(t, err)
	c := l.openStream(t)
	for name, frame := range map[string][]byte{
		"no key":        staleRead(7, ""),
		"a large value": staleRead(7, "large"),
		"a slot that is not applied": wire.AppendRead(nil,
			wire.Read{ID: 7, Timeout: time.Second, Consistency: wire.AfterSession, Seen: 1 << 40}, "k"),
	} {
		c.send(t, frame)
		if a := c.readAnswer(t); a.ID != 7 || a.Status != 0 {
			t.Errorf("%s: answer = %+v, want status 0", name, a)
		}
	}
	c.send(t, staleRead(8, "k"))
	a := c.readAnswer(t)
	got, err := store.ReadAnswer(store.QueryRead, a.Body)
	if err != nil || a.ID != 8 || len(got.Responses[0].KVs) != 0 {
		t.Errorf("answer = %+v, %v; want one without a key", a, err)
	}
}

func TestInvalidFrameEndsOnlyItsOwnStream(t *testing.T) {
	l := newLearner(t)
	other := l.openStream(t)
	for name, frame := range map[string][]byte{
		"another kind":   wire.AppendWrite(nil, 1, time.Second, "", []byte("body")),
		"half a read":    {0, 0, 0, 2, byte(wire.KindRead), 1},
		"a long frame":   {0xff, 0xff, 0xff, 0xff, 1},
		"no timeout":     wire.AppendRead(nil, wire.Read{ID: 1}, "k"),
		"a long timeout": wire.AppendRead(nil, wire.Read{ID: 1, Timeout: serve.MaxTimeout + time.Second}, "k"),
	} {
		c := l.openStream(t)
		c.send(t, frame)
		for faults := 0; ; faults++ {
			kind, _, err := c.Next()
			if err != nil {
				if faults != 1 {
					t.Errorf("%s: %d frames came before the end", name, faults)
				}
				break
			}
			if kind != wire.KindFault {
				t.Errorf("%s: a frame of kind %d came", name, kind)
			}
		}
	}
	other.send(t, staleRead(1, "k"))
	if a := other.readAnswer(t); a.Status != http.StatusOK {
		t.Errorf("answer on the other stream = %+v, want 200", a)
	}
}

func TestStalledClientDoesNotDelayOtherStreams(t *testing.T) {
	l := newLearner(t)
	_, err := l.store.Put(t.Context(), store.Call{}, "a", make([]byte, streamedValueBytes))
	testutil.Must(t, err)
	stalled, wrote := l.openStream(t), make(chan struct{})
	go func() {
		defer close(wrote)
		for id := uint64(0); ; id++ { // until the learner stops reading, or closes the stream
			if _, err := stalled.Write(staleRead(id, "a")); err != nil {
				return
			}
		}
	}()
	other := l.openStream(t)
	for id := range uint64(50) {
		other.send(t, staleRead(id, "a"))
		if a := other.readAnswer(t); a.ID != id || a.Status != http.StatusOK || len(a.Body) < streamedValueBytes {
			t.Fatalf("read %d: status %d, %d bytes", a.ID, a.Status, len(a.Body))
		}
	}
	testutil.Must(t, stalled.Close())
	<-wrote
}

func TestConcurrentReadsShareOneCallToTheLoop(t *testing.T) {
	const reads = 300
	l := newLearner(t)
	c := l.openStream(t)
	steps := &l.store.Loop.Counts().StepsOf[paxos.KindLocal]
	before := steps.Load()
	var all []byte
	for id := range uint64(reads) {
		all = wire.AppendRead(all, wire.Read{ID: id, Timeout: time.Second + time.Duration(id)*time.Microsecond}, "a")
	}
	c.send(t, all)
	for range reads {
		if a := c.readAnswer(t); a.Status != http.StatusOK {
			t.Fatalf("%d %s", a.Status, a.Body)
		}
	}
	if n := steps.Load() - before; n == 0 || n > reads/10 {
		t.Errorf("the loop was asked %d times for %d reads", n, reads)
	}
}

func TestWindowBoundsReadsInFlight(t *testing.T) {
	l := newLearner(t)
	c := l.openStream(t)
	inFlight := func() int {
		_, reads := l.streams.Count()
		return reads
	}
	held, release := make(chan struct{}), make(chan struct{})
	go func() { _ = l.store.Loop.Inspect(t.Context(), func() { close(held); <-release }) }()
	<-held
	go func() {
		var all []byte
		for id := range uint64(2 * readWindow) {
			all = append(all, staleRead(id, "a")...)
		}
		_, _ = c.Write(all)
	}()
	for end := time.Now().Add(testutil.Patience); inFlight() < readWindow; <-time.After(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%d reads are in flight", inFlight())
		}
	}
	close(release)
	answered := map[uint64]bool{}
	for range 2 * readWindow {
		if n := inFlight(); n > readWindow {
			t.Fatalf("%d reads are in flight", n)
		}
		answered[c.readAnswer(t).ID] = true
	}
	if len(answered) != 2*readWindow {
		t.Errorf("%d of %d reads have an answer", len(answered), 2*readWindow)
	}
}

// A stopping learner does not finish its pending reads. One that waits for the acceptors would hold up the client
// service, which can ask another learner.
func TestStoppingLearnerEndsItsStreamsAtOnce(t *testing.T) {
	l := newLearner(t)
	c := l.openStream(t)
	c.send(t, staleRead(1, "a"))
	c.readAnswer(t)
	held, release := make(chan struct{}), make(chan struct{})
	go func() { _ = l.store.Loop.Inspect(t.Context(), func() { close(held); <-release }) }()
	<-held
	defer close(release)
	c.send(t, staleRead(2, "a"))
	l.stop()
	for err := error(nil); err == nil; {
		var kind wire.Kind
		if kind, _, err = c.Next(); kind == wire.KindAnswer {
			t.Error("an answer came from a blocked loop")
		}
	}
	near, far := net.Pipe()
	defer func() { _, _ = near.Close(), far.Close() }()
	err := l.streams.Serve(streams.NewConn(near, nil), &storeio.StreamCaller{})
	if err == nil || !strings.Contains(err.Error(), "is stopping") {
		t.Errorf("Serve of a new stream = %v, want the error that the node is stopping", err)
	}
}

// For any input, the stream must end and release everything that it holds.
func FuzzStream(f *testing.F) {
	l := newLearner(f)
	f.Add(staleRead(1, "key"))
	f.Add(wire.AppendRead(wire.AppendHeartbeat(nil), wire.Read{ID: 9, Timeout: time.Millisecond, Binary: true}, "k"))
	f.Add([]byte{0, 0, 0, 1, 6})
	f.Fuzz(func(t *testing.T, b []byte) {
		server, client := net.Pipe()
		go func() {
			_, _ = client.Write(b)
			_ = client.Close()
		}()
		_ = l.streams.Serve(streams.NewConn(server, nil), &storeio.StreamCaller{}) // any error is fine
		if open, reads := l.streams.Count(); open != 0 || reads != 0 {
			t.Errorf("%d streams with %d reads are open", open, reads)
		}
	})
}
