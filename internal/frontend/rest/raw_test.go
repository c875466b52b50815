package rest

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// rawResponse is the answer to a request that was sent as bytes.
type rawResponse struct {
	status int
	head   string // sorted, and without the values that differ from one request to the next
	body   string // also without those values

	header http.Header // as received
	text   string      // the body as received
}

var volatilePatterns = []*regexp.Regexp{regexp.MustCompile(`"(?:[0-9a-f]{16}|-?[0-9]+)"`),
	regexp.MustCompile(`(/outcome/[0-9a-f]{16}/)[0-9]+`),
	regexp.MustCompile(`"age_ms":[0-9]+`), regexp.MustCompile(`"position":[0-9]+`),
	regexp.MustCompile(`(turned for )[^(]*`)}

// maskVolatile replaces the parts of a text that differ from one request to the next.
func maskVolatile(text string) string {
	for _, p := range volatilePatterns {
		text = p.ReplaceAllString(text, "${1}<…>")
	}
	return text
}

// sendRaw sends bytes, and reads the answer.
func sendRaw(t testing.TB, address, text string) rawResponse {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	testutil.Must(t, err)
	defer func() { _ = conn.Close() }()
	testutil.Must(t, conn.SetDeadline(time.Now().Add(testTimeout)))
	_, err = io.WriteString(conn, text)
	testutil.Must(t, err)
	in := bufio.NewReader(conn)
	r, err := http.ReadResponse(in, nil)
	if err != nil {
		return rawResponse{body: "no answer"}
	}
	b, err := io.ReadAll(r.Body)
	// net/http closes after a malformed request without reading the rest, so a reset may end the answer.
	if !r.Close || r.StatusCode != http.StatusBadRequest || !errors.Is(err, syscall.ECONNRESET) {
		testutil.Must(t, err)
	}
	if n := r.ContentLength; n >= 0 && n != int64(len(b)) && r.StatusCode != http.StatusNotModified {
		t.Errorf("%q: Content-Length is %d, but the body has %d bytes", text, n, len(b))
	}
	header := r.Header.Clone()
	if r.Header.Get("Date") != "" {
		r.Header.Set("Date", "there")
	}
	r.Header.Del("Content-Length")
	var head []string
	for _, name := range slices.Sorted(maps.Keys(r.Header)) {
		value := strings.Join(r.Header[name], "|")
		if strings.HasPrefix(name, "Paxos-") && name != client.HeaderConsistency && name != client.HeaderLearner {
			value = "…"
		}
		head = append(head, name+": "+maskVolatile(value))
	}
	return rawResponse{status: r.StatusCode, head: strings.Join(head, "\n"), body: maskVolatile(string(b)),
		header: header,
		text:   string(b)}
}

func requestText(line, body string, headers ...string) string {
	text := line + " HTTP/1.1\r\nHost: x\r\n"
	for _, h := range headers {
		text += h + "\r\n"
	}
	if !strings.HasPrefix(line, "GET") {
		text += fmt.Sprintf("Content-Length: %d\r\n", len(body))
	}
	return text + "\r\n" + body
}

func TestRequestsAreCountedByRoute(t *testing.T) {
	t.Parallel()
	n := startNode(t, newAddressBook(), "learner1")
	sendRaw(t, n.address, requestText("GET /kv/a?consistency=stale", ""))
	sendRaw(t, n.address, requestText("GET /kv/b?consistency=stale", "", "If-None-Match: *"))
	sendRaw(t, n.address, requestText("GET /nowhere", ""))
	sendRaw(t, n.address, requestText("POST /learn", "", "Origin: http://site.example"))
	for _, want := range []string{
		`requests{class="4xx",method="GET",node="learner1",role="learner",route="/kv/*key"} 2`,
		`seconds_count{method="GET",node="learner1",role="learner",route="/kv/*key"} 2`,
		`requests{class="4xx",method="none",node="learner1",role="learner",route="none"} 2`,
	} {
		testutil.Until(t, "/metrics has "+want, func() bool {
			_, page := n.get(t, "/metrics")
			return strings.Contains(string(page), want)
		})
	}
}

func TestPutAnswerMatchesTheStoredKey(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	for version := paxos.Number(1); version <= 2; version++ {
		r, b := w.client.call(t, http.MethodPut, "/kv/a", []byte("value"))
		put := decode[client.Written](t, r.StatusCode, b, http.StatusOK)
		r, b = w.client.call(t, http.MethodGet, "/kv/a", nil, "Accept", "application/json")
		got := decode[client.KV](t, r.StatusCode, b, http.StatusOK)
		if put.Key == nil || !put.Succeeded || put.Revision != got.Mod || put.Key.Mod != got.Mod ||
			put.Key.Create != got.Create || put.Key.Version != version || got.Version != version {
			t.Errorf("the put says %+v %+v, the store has %+v", put, put.Key, got)
		}
	}
}
