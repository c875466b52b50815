//go:build full

package rest

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// awaitReadStream waits until the client service sends its reads to the learner over a stream.
func (w *testCluster) awaitReadStream(t testing.TB) {
	t.Helper()
	testutil.Until(t, "a read goes over a stream", func() bool {
		before := w.learner.streamedQueries(t)
		sendRaw(t, w.client.address, requestText("GET /kv/a?consistency=stale", ""))
		return w.learner.streamedQueries(t) > before
	})
}

// streamedQueries returns the number of queries that arrived over streams.
func (n *testNode) streamedQueries(t testing.TB) int { return n.streamedQueriesOfClass(t, ".") }

// streamedQueriesOfClass is like streamedQueries, but counts only statuses whose first digit matches a pattern.
func (n *testNode) streamedQueriesOfClass(t testing.TB, digit string) (queries int) {
	t.Helper()
	_, page := n.get(t, "/metrics")
	lines := regexp.MustCompile(`(?m)^requests\{class="` + digit + `xx",.*(?:"STREAM"|\(stream\)").*\} ([0-9]+)$`)
	for _, line := range lines.FindAllSubmatch(page, -1) {
		count, err := strconv.Atoi(string(line[1]))
		testutil.Must(t, err)
		queries += count
	}
	return queries
}

// blockLoop blocks the loop until release is called.
func (n *testNode) blockLoop(t *testing.T) (release func()) {
	t.Helper()
	held, free := make(chan struct{}), make(chan struct{})
	go func() { _ = n.loop.Inspect(context.Background(), func() { close(held); <-free }) }()
	<-held
	release = sync.OnceFunc(func() { close(free) })
	t.Cleanup(release)
	return release
}

// Concurrent linearizable reads share the learner's query for the highest slot, but each gets its own answer.
func TestConcurrentReadsShareOneQueryToTheAcceptors(t *testing.T) {
	t.Parallel()
	const reads = 300
	w := newTestCluster(t)
	for i := range 3 {
		w.put(t, fmt.Sprint("k", i), fmt.Sprint("value ", i))
	}
	w.awaitReadStream(t)
	release := w.learner.blockLoop(t)
	questions := &w.learner.loop.Counts().SentOf[paxos.KindHighest]
	before := questions.Load()
	var running sync.WaitGroup
	for i := range reads {
		running.Go(func() {
			got := sendRaw(t, w.client.address, requestText(fmt.Sprintf("GET /kv/k%d", i%3), ""))
			if got.status != http.StatusOK || got.body != fmt.Sprint("value ", i%3) {
				t.Errorf("k%d: %d %s", i%3, got.status, got.body)
			}
		})
	}
	testutil.Until(t, "all are in flight", func() bool { return w.learner.inFlight() >= reads })
	release()
	running.Wait()
	if n := questions.Load() - before; n == 0 || n > reads/10 {
		t.Errorf("the acceptors got %d queries for %d reads", n, reads)
	}
}

func TestReadIsRetriedWhenItsStreamBreaks(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	w.put(t, "a", "1")
	proxy := &breakableProxy{to: w.learner.address}
	proxy.listen(t)
	w.book.set("learner1", proxy.address)
	for range 3 {
		w.awaitReadStream(t)
		release := w.learner.blockLoop(t)
		answered := make(chan rawResponse, 1)
		go func() { answered <- sendRaw(t, w.client.address, requestText("GET /kv/a", "")) }()
		testutil.Until(t, "the read is in flight", func() bool { return w.learner.inFlight() >= 1 })
		proxy.closeConns()
		release()
		if got := <-answered; got.status != http.StatusOK || got.body != "1" {
			t.Fatalf("%d %s", got.status, got.body)
		}
		testutil.Until(t, "the learner has left the stream", func() bool {
			proxy.closeConns() // a read that lasts a second starts a probe, which opens a new stream
			return w.learner.openStreams() == 0
		})
	}
}

// breakableProxy forwards TCP connections, and can close all of them at once.
type breakableProxy struct {
	to, address string
	mu          sync.Mutex
	conns       []net.Conn
}

func (c *breakableProxy) listen(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.Must(t, err)
	c.address = l.Addr().String()
	var running sync.WaitGroup
	t.Cleanup(func() { _ = l.Close(); c.closeConns(); running.Wait() })
	pass := func(from, to net.Conn) {
		b := make([]byte, 32<<10)
		for {
			n, err := from.Read(b)
			if _, bad := to.Write(b[:n]); err != nil || bad != nil {
				_, _ = from.Close(), to.Close()
				return
			}
		}
	}
	running.Go(func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", c.to)
			if err != nil {
				_ = in.Close()
				continue
			}
			c.mu.Lock()
			c.conns = append(c.conns, in, out)
			c.mu.Unlock()
			running.Go(func() { pass(in, out) })
			running.Go(func() { pass(out, in) })
		}
	})
}

func (c *breakableProxy) closeConns() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, conn := range c.conns {
		_ = conn.Close()
	}
	c.conns = nil
}

// The learner's late answer must not reach another caller.
func TestTimeoutErrorNamesTheLearner(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	w.put(t, "a", "1")
	w.awaitReadStream(t)
	release := w.learner.blockLoop(t)
	const rounding = 10 * time.Millisecond
	begun := time.Now()
	r, b := w.client.call(t, http.MethodGet, "/kv/a?timeout=100ms", nil)
	wantProblem(t, "a learner that hangs", r, b, http.StatusServiceUnavailable, "no-learner", "learner1 at",
		"the learner is running, but is still catching up")
	// The message has the measured time, which exceeds the timeout on a busy machine.
	_, waited, _ := strings.Cut(string(b), "gave no answer within ")
	waited, _, _ = strings.Cut(waited, `"`)
	if d, err := time.ParseDuration(waited); err != nil || d < 100*time.Millisecond || d > time.Since(begun)+rounding {
		t.Errorf("the time of the wait is wrong: %s", b)
	}
	if r.Header.Get("Retry-After") != "1" || r.Header.Get(client.HeaderLearner) != "" {
		t.Errorf("headers = %v, want Retry-After and no learner", r.Header)
	}
	release()
	for range 20 {
		got := sendRaw(t, w.client.address, requestText("GET /kv/a", ""))
		if got.status != http.StatusOK || got.body != "1" {
			t.Fatalf("%d %s", got.status, got.body)
		}
	}
}
