package rest

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/http/httpio"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// openReads returns when the client service asks the learner over a stream of reads.
func (w *testCluster) openReads(t testing.TB) {
	t.Helper()
	testutil.Until(t, "a read goes over a stream", func() bool {
		before := w.learner.streamed(t)
		ask(t, w.client.address, requestText("GET /kv/a?consistency=stale", ""))
		return w.learner.streamed(t) > before
	})
}

// streamed is how many questions came over streams.
func (n *testNode) streamed(t testing.TB) int { return n.streamedAs(t, ".") }

// streamedAs is how many of them got a status whose first digit matches a pattern.
func (n *testNode) streamedAs(t testing.TB, digit string) (questions int) {
	t.Helper()
	_, page := n.get(t, "/metrics")
	lines := regexp.MustCompile(`(?m)^requests\{class="` + digit + `xx",method="STREAM".*\} ([0-9]+)$`)
	for _, line := range lines.FindAllSubmatch(page, -1) {
		count, err := strconv.Atoi(string(line[1]))
		testutil.Must(t, err)
		questions += count
	}
	return questions
}

// hold keeps the loop from its next turn until release is called.
func (n *testNode) hold(t *testing.T) (release func()) {
	t.Helper()
	held, free := make(chan struct{}), make(chan struct{})
	go func() { _ = n.loop.Inspect(context.Background(), func() { close(held); <-free }) }()
	<-held
	release = sync.OnceFunc(func() { close(free) })
	t.Cleanup(release)
	return release
}

// The fast listener uses the stream. gin gets a precondition that holds, and that a stream cannot carry.
func TestAReadOverTheStreamIsAnsweredAsARequestIs(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t, "--request-timeout", "2s")
	escape := strings.NewReplacer(" ", "%20", "é", "%C3%A9", "ö", "%C3%B6")
	for key, value := range map[string]string{"a": "plain", "b": "\xff\x00", "empty": "", "é / ö": "ü",
		"large": strings.Repeat("x", httpio.FastBytes+1)} {
		w.put(t, escape.Replace(key), value)
	}
	_, b := w.client.post(t, "/lease", `{"ttl":"100s"}`)
	var lease client.Lease
	testutil.Must(t, json.Unmarshal(b, &lease))
	w.put(t, "leased?lease="+lease.ID.String(), "l")
	w.openReads(t)
	requesting := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		r.Header.Set("If-None-Match", `"999"`)
		w.client.routed.Router.Engine.ServeHTTP(out, r)
	}))
	defer requesting.Close()
	both := &comparison{w.client, requesting}
	for _, c := range []struct {
		path, header string
		status       int
	}{
		{"a", "", 200}, {"a", "Accept: application/json", 200}, {"b", "", 200}, {"b", "Accept: application/json", 200},
		{"empty", "", 200},
		{"%C3%A9%20/%20%C3%B6", "Accept: text/plain, application/json;q=0.1", 200}, {"leased", "", 200},
		{"leased", "Accept: application/json", 200},
		{"none", "", 404}, {"none", "Accept: application/json", 404},
		{"a?consistency=stale", "Accept: application/json", 200}, {"none?consistency=stale", "", 404},
		{"a?consistency=session", "", 200},
		{"a?consistency=session&session_token=0000000000000001", "Accept: application/json", 200},
		{"a?consistency=session&timeout=2s", "Paxos-Session-Token: 00000000ffffffff", 504},
		{"a", "Paxos-Session-Token: 0000000000000001", 200},
		{"large?consistency=stale", "", 200},
	} {
		var headers []string
		if c.header != "" {
			headers = append(headers, c.header)
		}
		class := strconv.Itoa(c.status / 100) // the probe that follows a failure gets 404
		before := w.learner.streamedAs(t, class)
		got := both.same(t, requestText("GET /kv/"+c.path, "", headers...))
		// What the learner leaves to a request is not counted.
		streamed := w.learner.streamedAs(t, class) > before
		left := c.status == 504 || strings.HasPrefix(c.path, "large")
		if got.status != c.status || !got.fast || streamed == left {
			t.Errorf("%s, %s: %d %s, over the fast listener %v, over the stream %v", c.path, c.header, got.status,
				got.body, got.fast, streamed)
		}
	}
	w.acceptor.stop()
	before := w.learner.streamed(t)
	// On a starved machine the learner's refusal can come after the client service has given up on it.
	text := requestText("GET /kv/a?timeout=2s", "", "Accept: application/json")
	var got, want rawResponse
	testutil.Until(t, "the learner's refusal comes over the stream", func() bool {
		got = both.node.ask(t, text)
		return !strings.Contains(got.body, "no-learner")
	})
	testutil.Until(t, "the learner's refusal comes by a request", func() bool {
		want = ask(t, both.gin.Listener.Addr().String(), text)
		return !strings.Contains(want.body, "no-learner")
	})
	if got.status != http.StatusServiceUnavailable || !strings.Contains(got.body, "no-quorum") ||
		want.status != got.status || want.head != got.head || want.body != got.body || w.learner.streamed(t) == before {
		t.Errorf("without a quorum: %+v, and from gin alone %+v", got, want)
	}
}

// Each of them has the answer to its own question.
func TestReadsThatComeTogetherAreOneQuestionToTheAcceptors(t *testing.T) {
	t.Parallel()
	const reads = 300
	w := newTestCluster(t)
	for i := range 3 {
		w.put(t, fmt.Sprint("k", i), fmt.Sprint("value ", i))
	}
	w.openReads(t)
	release := w.learner.hold(t)
	questions := &w.learner.loop.Counts().SentOf[paxos.KindHighest]
	before := questions.Load()
	var running sync.WaitGroup
	for i := range reads {
		running.Go(func() {
			got := ask(t, w.client.address, requestText(fmt.Sprintf("GET /kv/k%d", i%3), ""))
			if got.status != http.StatusOK || got.body != fmt.Sprint("value ", i%3) {
				t.Errorf("k%d: %d %s", i%3, got.status, got.body)
			}
		})
	}
	testutil.Until(t, "all are in flight", func() bool { return w.learner.inFlight() >= reads })
	release()
	running.Wait()
	if n := questions.Load() - before; n == 0 || n > reads/10 {
		t.Errorf("%d questions were asked for %d reads", n, reads)
	}
}

func TestAReadWhoseStreamIsCutIsAskedAgain(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	w.put(t, "a", "1")
	between := &cutter{to: w.learner.address}
	between.listen(t)
	w.book.set("learner1", between.address)
	for range 3 {
		w.openReads(t)
		release := w.learner.hold(t)
		answered := make(chan rawResponse, 1)
		go func() { answered <- ask(t, w.client.address, requestText("GET /kv/a", "")) }()
		testutil.Until(t, "the read is in flight", func() bool { return w.learner.inFlight() >= 1 })
		between.cut()
		release()
		if got := <-answered; got.status != http.StatusOK || got.body != "1" {
			t.Fatalf("%d %s", got.status, got.body)
		}
		testutil.Until(t, "the learner has left the stream", func() bool { return w.learner.programs() == 0 })
	}
}

// cutter passes connections on, until it cuts all of them.
type cutter struct {
	to, address string
	mu          sync.Mutex
	conns       []net.Conn
}

func (c *cutter) listen(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.Must(t, err)
	c.address = l.Addr().String()
	var running sync.WaitGroup
	t.Cleanup(func() { _ = l.Close(); c.cut(); running.Wait() })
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

func (c *cutter) cut() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, conn := range c.conns {
		_ = conn.Close()
	}
	c.conns = nil
}

// Its late answer goes to nobody else.
func TestALearnerThatDoesNotAnswerInTimeIsNamed(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	w.put(t, "a", "1")
	w.openReads(t)
	release := w.learner.hold(t)
	const rounding = 10 * time.Millisecond
	begun := time.Now()
	r, b := w.client.call(t, http.MethodGet, "/kv/a?timeout=100ms", nil)
	wantProblem(t, "a learner that hangs", r, b, http.StatusServiceUnavailable, "no-learner", "learner1 at",
		"the learner is running, but is still catching up")
	// The message tells the time that was measured, which a busy machine makes longer than the timeout.
	_, waited, _ := strings.Cut(string(b), "gave no answer within ")
	waited, _, _ = strings.Cut(waited, `"`)
	if d, err := time.ParseDuration(waited); err != nil || d < 100*time.Millisecond || d > time.Since(begun)+rounding {
		t.Errorf("the time of the wait is wrong: %s", b)
	}
	if r.Header.Get("Retry-After") != "1" || r.Header.Get(client.HeaderLearner) != "" {
		t.Errorf("%v", r.Header)
	}
	release()
	for range 20 {
		got := ask(t, w.client.address, requestText("GET /kv/a", ""))
		if got.status != http.StatusOK || got.body != "1" {
			t.Fatalf("%d %s", got.status, got.body)
		}
	}
}
