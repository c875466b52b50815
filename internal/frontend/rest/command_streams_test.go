//go:build full

package rest

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/frontend/rest/streams"
	"paxos/internal/kv"
	"paxos/internal/store/storeio"
	"paxos/internal/wire"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// A command stream is an upgraded connection on which the Go client sends commands to a client service, as frames
// (package wire). Each command has an id, and is answered with a frame Applied or Refused. A frame Fault reports a
// protocol error, and Leaving that the node stops. At most 2048 commands may be in flight: the stream's window.

// newHTTPAndStreamClients returns a Client that sends commands as HTTP requests, and one that sends them over a stream.
func newHTTPAndStreamClients(t *testing.T, n *testNode) (requests, streamed *client.Client) {
	t.Helper()
	connect := func(opts ...client.Option) *client.Client {
		c, err := client.New([]string{n.address}, opts...)
		testutil.Must(t, err)
		t.Cleanup(c.Close)
		return c
	}
	requests = connect(client.WithHTTPClient(&http.Client{Timeout: testTimeout}))
	streamed = connect()
	for range 2 { // the second write opens the stream
		_, err := streamed.Put(t.Context(), "opens/a/stream", "")
		testutil.Must(t, err)
	}
	if got := n.openStreams(); got != 1 {
		t.Fatalf("%d streams are open", got)
	}
	return requests, streamed
}

// openStreams returns the number of streams that clients have open at the node.
func (n *testNode) openStreams() int {
	open, _ := n.server.streams.Count()
	return open
}

// rawStream is a command stream whose frames the test reads and writes itself.
type rawStream struct {
	*wire.Frames
	conn interface {
		Write([]byte) (int, error)
		Close() error
	}
}

func openRawStream(t *testing.T, n *testNode) *rawStream {
	t.Helper()
	r, err := http.NewRequest(http.MethodPost, "http://"+n.address+"/send", nil)
	testutil.Must(t, err)
	r.Header.Set("Connection", "Upgrade")
	r.Header.Set("Upgrade", wire.Protocol)
	response, err := (&http.Transport{}).RoundTrip(r)
	testutil.Must(t, err)
	conn, ok := response.Body.(interface {
		Read([]byte) (int, error)
		Write([]byte) (int, error)
		Close() error
	})
	if !ok || response.StatusCode != http.StatusSwitchingProtocols ||
		response.Header.Get(wire.HeaderFrom) != string(n.id) || response.Header.Get(wire.HeaderWindow) != "2048" {
		t.Fatalf("%d %v", response.StatusCode, response.Header)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return &rawStream{wire.NewFrames(conn), conn}
}

// next returns the next frame that is not a heartbeat.
func (c *rawStream) next(t *testing.T) (wire.Kind, []byte) {
	t.Helper()
	for {
		kind, content, err := c.Next()
		testutil.Must(t, err)
		if kind != 0 {
			return kind, content
		}
	}
}

func (c *rawStream) write(t *testing.T, frames ...[]byte) {
	t.Helper()
	for _, f := range frames {
		_, err := c.conn.Write(f)
		testutil.Must(t, err)
	}
}

func TestStreamRefusesUnsupportedCommandsAndContinues(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	c := openRawStream(t, w.client)
	list := func(limit int) []byte {
		return kv.Encode(kv.Txn{Then: []kv.Op{{Append: &kv.ListAppend{Key: "l", Item: "1", Limit: limit}}}})
	}
	for i, x := range []struct {
		about    string
		timeout  time.Duration
		key      string
		body     []byte
		status   int
		wantText string
	}{
		{"an expiry of a session", 0, "", kv.Encode(kv.ExpireSession{Session: 1}), 400, "operation 5"},
		{"a compaction", 0, "", kv.Encode(kv.Compact{Revision: 1, Automatic: true}), 400, "operation 11"},
		{"no body", 0, "", nil, 400, "unknown command"},
		{"another version", 0, "", []byte{9, 9}, 400, "operation 9"},
		{"garbage", 0, "", []byte{1, 6, 0xff}, 400, "malformed"},
		{"a reserved key", 0, "", putBody("locks/x"), 400, "bad-request"},
		{"a non-UTF-8 idempotency key", 0, "\xff", putBody("k"), 400, "UTF-8"},
		{"a timeout that is too long", 61 * time.Second, "", putBody("k"), 400, "timeout"},
		{"a timeout that is too short", time.Microsecond, "", putBody("k"), 400, "timeout"},
		{"a list without a limit", 0, "", list(0), 413, "append"},
		{"a list that is too long", 0, "", list(1<<20 + 1), 413, "append"},
		{"a non-UTF-8 value", 0, "", kv.Append("\xff"), 400, "UTF-8"},
	} {
		c.write(t, wire.AppendWrite(nil, uint64(i), x.timeout, x.key, x.body))
		kind, content := c.next(t)
		id, text, err := wire.DecodeRefused(content)
		var p client.Problem
		if kind != wire.KindRefused || err != nil || id != uint64(i) || paxos.StrictJSON(text, &p) != nil ||
			p.Status != x.status || !strings.Contains(string(text), x.wantText) {
			t.Errorf("%s: got frame %d %q, want a refusal with %d and %q", x.about, kind, content, x.status, x.wantText)
		}
	}
	c.write(t, wire.AppendWrite(nil, 1<<40, 0, "", list(1<<20)))
	kind, content := c.next(t)
	if a, err := wire.DecodeApplied(content); kind != wire.KindApplied || err != nil || a.ID != 1<<40 || a.Slot == 0 ||
		a.Name.Sequence == 0 {
		t.Errorf("a valid command got frame %d %q, want Applied", kind, content)
	}
}

func TestAMalformedFrameEndsTheStreamWithAReason(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	good := wire.AppendWrite(nil, 1, 0, "", putBody("k"))
	for about, bytes := range map[string][]byte{
		"too long":         {0xff, 0, 0, 0},
		"kind 0":           {0, 0, 0, 1, 0},
		"a server's frame": wire.AppendRefused(nil, 1, nil),
		"no id":            {0, 0, 0, 1, 1},
		"a long varint":    {0, 0, 0, 5, 1, 0x81, 0x00, 0, 0},
		"a key cut off":    {0, 0, 0, 5, 1, 1, 0, 9, 'a'},
		"the same id":      append(good[:len(good):len(good)], good...),
		"a huge timeout":   {0, 0, 0, 12, 1, 1, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1},
		"half a frame":     good[:len(good)-1],
		"half of a length": {0, 0},
	} {
		c := openRawStream(t, w.client)
		c.write(t, bytes)
		if strings.HasPrefix(about, "half") {
			half, ok := c.conn.(interface{ CloseWrite() error })
			if !ok {
				testutil.Must(t, c.conn.Close())
				continue
			}
			testutil.Must(t, half.CloseWrite())
		}
		for {
			kind, content := c.next(t)
			if kind == wire.KindFault {
				if len(content) == 0 || strings.Contains(string(content), "i/o timeout") {
					t.Errorf("%s: the reason is %q", about, content)
				}
				break
			}
			if kind != wire.KindApplied || about != "the same id" {
				t.Errorf("%s: got frame %d %q, want Fault", about, kind, content)
			}
		}
	}
	w.client.wantHealthy(t)
	testutil.Until(t, "all streams are over", func() bool { return w.client.openStreams() == 0 })
}

func TestStoppingServiceAnswersPendingCommandsAndRefusesNewOnes(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	c := openRawStream(t, w.client)
	c.write(t, wire.AppendWrite(nil, 1, 0, "", putBody("k")))
	if kind, _ := c.next(t); kind != wire.KindApplied {
		t.Fatal(kind)
	}
	w.proposer.stop() // nothing is chosen from now on
	c.write(t, wire.AppendWrite(nil, 2, 200*time.Millisecond, "", putBody("k")))
	testutil.Until(t, "the command is in flight", func() bool { return w.client.inFlight() == 1 })
	stopped := make(chan struct{})
	go func() { w.client.stop(); close(stopped) }()
	if kind, reason := c.next(t); kind != wire.KindLeaving || !strings.Contains(string(reason), "stopping") {
		t.Errorf("got frame %d %q, want Leaving", kind, reason)
	}
	c.write(t, wire.AppendWrite(nil, 3, 0, "", putBody("k")))
	kinds := map[uint64]string{}
	for len(kinds) < 2 {
		kind, content := c.next(t)
		id, text, err := wire.DecodeRefused(content)
		var p client.Problem
		if kind != wire.KindRefused || err != nil || json.Unmarshal(text, &p) != nil {
			t.Fatalf("got frame %d %q, want Refused", kind, content)
		}
		kinds[id] = p.Kind()
	}
	if kinds[3] != "stopping" || kinds[2] != "not-applied" && kinds[2] != "unknown" {
		t.Errorf("errors by command id = %v, want 2 not-applied or unknown, and 3 stopping", kinds)
	}
	testutil.Must(t, c.conn.Close())
	<-stopped
}

func (n *testNode) inFlight() int {
	_, commands := n.server.streams.Count()
	return commands
}

// The server stops reading from a stream whose answers are not read, and keeps serving the others.
func TestStreamWithUnreadAnswersDelaysNoOtherStream(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	stalled := openRawStream(t, w.client)
	body := kv.Encode(kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "k", Value: strings.Repeat("v", 1<<10)}},
		{Range: &kv.Range{Span: kv.Span{Key: "k"}}}}})
	var sender sync.WaitGroup
	sender.Go(func() {
		for id := uint64(1); id <= 4*2048; id++ {
			if _, err := stalled.conn.Write(wire.AppendWrite(nil, id, time.Minute, "", body)); err != nil {
				return
			}
		}
	})
	streamed := newStreamClient(t, w.client, 2)
	for range 200 {
		_, err := streamed.Put(t.Context(), "other", "v")
		testutil.Must(t, err)
		if n := w.client.inFlight(); n > 2048+1 {
			t.Fatalf("%d commands are in flight", n)
		}
	}
	testutil.Must(t, stalled.conn.Close())
	sender.Wait()
	testutil.Until(t, "the stalled stream has ended", func() bool { return w.client.openStreams() == 1 })
}

// The test never reads, so the server cannot send the answer, and the stream's window stays full.
func TestFullStreamEndsWhenItsClientDisconnects(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	near, far := net.Pipe()
	ended := make(chan error, 1)
	go func() { ended <- w.client.server.streams.Serve(streams.NewConn(near, nil), &storeio.StreamCaller{}) }()
	body := kv.Encode(kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "k", Value: "v"}},
		{Range: &kv.Range{Span: kv.Span{Key: "k"}}}}})
	_, err := far.Write(wire.AppendWrite(nil, 1, time.Second, "", body))
	testutil.Must(t, err)
	testutil.Must(t, far.Close())
	select {
	case <-ended:
	case <-time.After(testutil.Patience):
		t.Fatal("the stream is open for ever")
	}
}

// newStreamClient returns a new Client with an open stream, and checks that the node then has the given number of
// streams.
func newStreamClient(t *testing.T, n *testNode, streams int) *client.Client {
	t.Helper()
	c, err := client.New([]string{n.address})
	testutil.Must(t, err)
	t.Cleanup(c.Close)
	for range 2 {
		_, err := c.Put(t.Context(), "opens/a/stream", "")
		testutil.Must(t, err)
	}
	if got := n.openStreams(); got != streams {
		t.Fatalf("%d streams are open", got)
	}
	return c
}

func TestAnUpgradeToAnotherVersionIsRefused(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	r, b := w.client.call(t, http.MethodPost, "/send", nil, "Connection", "Upgrade", "Upgrade", "x-paxos-commands/9")
	wantProblem(t, "another version", r, b, http.StatusUpgradeRequired, wire.Protocol)
	if r.Header.Get("Connection") != "Upgrade" || r.Header.Get("Upgrade") != wire.Protocol {
		t.Errorf("headers of the 426 = %v, want an Upgrade to the supported protocol", r.Header)
	}
}

// newConnPair returns both ends of a TCP connection.
func newConnPair(t testing.TB) (near, far net.Conn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.Must(t, err)
	defer func() { testutil.Must(t, l.Close()) }()
	near, err = net.Dial("tcp", l.Addr().String())
	testutil.Must(t, err)
	far, err = l.Accept()
	testutil.Must(t, err)
	t.Cleanup(func() { _, _ = near.Close(), far.Close() })
	return near, far
}

// The client gets the reason and a short time to read it. Its heartbeats do not extend that time.
func TestStreamClosesAfterAFaultDespiteHeartbeats(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	near, far := newConnPair(t)
	ended := make(chan error, 1)
	go func() { ended <- w.client.server.streams.Serve(streams.NewConn(near, nil), &storeio.StreamCaller{}) }()
	go func() { _, _ = io.Copy(io.Discard, far) }()
	const lastTimeout = 200 * time.Millisecond        // the time that a stream has to send its last frame
	<-time.After(wire.HeartbeatEvery - lastTimeout/2) // the next heartbeat would extend the deadline
	_, err := far.Write([]byte{0, 0, 0, 1, 99})
	testutil.Must(t, err)
	begun := time.Now()
	for {
		if _, err := far.Write(wire.AppendHeartbeat(nil)); err != nil {
			break
		}
		select {
		case <-ended:
			return
		case <-time.After(lastTimeout / 4):
		}
		if time.Since(begun) > testTimeout {
			t.Fatal("the server keeps reading from the stream")
		}
	}
	<-ended
}
