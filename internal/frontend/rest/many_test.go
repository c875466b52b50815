//go:build full

package rest

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/store"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// One request can carry many commands: as a JSON list, or as NDJSON, a stream with a command on each line. Each command
// gets its own answer, of one of three kinds: "written" for a write of a key, "sent" for a value that is appended to
// the store's log of values, or the type of its error (a problem).

// receivedAnswer is the answer to one command of a list or an NDJSON request.
type receivedAnswer struct {
	Sent    *client.Sent    `json:"sent"`
	Written *client.Written `json:"written"`
	Problem *client.Problem `json:"problem"`
	Hint    string          `json:"hint"`
}

// kind returns the kind of the answer, or the type of its problem.
func (a receivedAnswer) kind() string {
	switch {
	case a.Problem != nil && a.Sent == nil && a.Written == nil:
		return strings.TrimPrefix(a.Problem.Type, "urn:paxos:")
	case a.Sent != nil && a.Problem == nil && a.Written == nil && a.Sent.Status == "applied":
		return "sent"
	case a.Written != nil && a.Sent == nil && a.Problem == nil && a.Written.Succeeded:
		return "written"
	}
	return "nonsense"
}

// parseAnswers returns the answers to a list of commands, and their kinds, each followed by a space.
func parseAnswers(t testing.TB, b []byte) (list []receivedAnswer, names string) {
	t.Helper()
	var all struct {
		Answers []receivedAnswer `json:"answers"`
	}
	testutil.Must(t, paxos.StrictJSON(b, &all))
	for _, a := range all.Answers {
		names += a.kind() + " "
	}
	return all.Answers, names
}

// manyCommands has a command of each kind.
const manyCommands = `{"value":"x"},{"put":{"key":"a","value":"1"},"key":"mine"},{"put":{"key":"b","value_base64":"/w==","prev":true}},` +
	`{"increment":{"key":"a","by":"41"}},{"increment":{"key":"b","by":1}},{"delete":{"key":"a","prev":true}},{"delete":{"key":"none"}},{"put":{"key":"c","value":"2"},"key":"mine"}`

func TestListGivesEachCommandItsOwnOutcome(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	for _, path := range []string{"/send", "/kv"} {
		name := "mine" + path[1:]
		status, b := w.client.post(t, path, `{"commands":[`+strings.ReplaceAll(manyCommands, "mine", name)+`]}`)
		list, names := parseAnswers(t, b)
		if status != http.StatusOK || names != "sent written written written not-a-number written written key-reused " {
			t.Fatalf("%s: %d %s: %s", path, status, names, b)
		}
		if v := list[3].Written.Key.Value; v == nil || *v != "42" || list[5].Written.Deleted != 1 ||
			len(list[5].Written.Prev) != 1 || list[1].Written.IdempotencyKey != name {
			t.Errorf("%s: %s", path, b)
		}
		if p := list[7].Problem; p.Key != name || p.Session == nil || !strings.Contains(string(b), `"deleted":"0"`) {
			t.Errorf("%s: %s", path, b)
		}
		if _, b := w.client.get(t, "/kv/c"); !strings.Contains(string(b), "no-such-key") {
			t.Errorf("a refused write was stored: %s", b)
		}
	}
}

func TestInvalidListChangesNothing(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	putCommand := `{"put":{"key":"a","value":"1"}}`
	for what, c := range map[string]struct {
		path, body, header string
		status             int
		wantText           string
	}{
		"an empty command": {"/send", `{"commands":[` + putCommand + `,{}]}`, "", 400,
			"commands[1]: exactly one of value, put, delete and increment"},
		"two operations in one": {"/kv", `{"commands":[{"value":"x","put":{"key":"a","value":"1"}}]}`, "", 400,
			"not 2"},
		"an empty key": {"/kv", `{"commands":[` + putCommand + `,{"put":{"key":"","value":"1"}}]}`, "", 400,
			"commands[1]: a key is needed"},
		"a put without a value": {"/kv", `{"commands":[{"put":{"key":"a"}}]}`, "", 400,
			"commands[0]: put: exactly one of value"},
		"an unknown field":       {"/kv", `{"commands":[{"putt":{}}]}`, "", 400, "putt"},
		"an unknown outer field": {"/send", `{"commands":[` + putCommand + `],"atomic":true}`, "", 400, "atomic"},
		"a transaction":          {"/kv", `{"commands":[{"txn":{}}]}`, "", 400, "txn"},
		"none":                   {"/kv", `{"commands":[]}`, "", 400, "commands is empty; 1 to 1024"},
		"null":                   {"/kv", `{"commands":null}`, "", 400, "commands is empty"},
		"too many": {"/kv", `{"commands":[` + strings.Repeat(putCommand+",", 1024) + putCommand + `]}`, "", 413,
			"at most 1024"},
		"no list":   {"/kv", `{"commands":{}}`, "", 400, "commands"},
		"no object": {"/kv", `[` + putCommand + `]`, "", 400, ""},
		"a large key": {"/kv", `{"commands":[` + putCommand + `,{"put":{"key":"` + strings.Repeat("k", 5000) +
			`","value":"1"}}]}`, "", 413, "commands[1]: the key has 5000 bytes"},
		"a large value": {"/send", `{"commands":[` + putCommand + `,{"value":"` + strings.Repeat("v", 1<<20+1) +
			`"}]}`, "", 413, "commands[1]: the value has"},
		"a long idempotency key": {"/send",
			`{"commands":[` + putCommand + `,{"value":"v","key":"` + strings.Repeat("k", 257) +
				`"}]}`, "", 413, "commands[1]: an idempotency key"},
		"a key for the list": {"/send", `{"commands":[` + putCommand + `]}`, "Idempotency-Key", 400,
			"Idempotency-Key has no meaning here"},
		"a condition for all": {"/kv", `{"commands":[` + putCommand + `]}`, "If-Match", 400,
			"If-Match has no meaning here"},
		"a value in two ways":  {"/send", `{"value":"x","commands":[` + putCommand + `]}`, "", 400, "value"},
		"wait=none":            {"/send?wait=none", `{"commands":[` + putCommand + `]}`, "", 400, "wait"},
		"an unknown parameter": {"/kv?prefix", `{"commands":[` + putCommand + `]}`, "", 400, "prefix"},
		"trailing JSON":        {"/kv", `{"commands":[` + putCommand + `]}{}`, "", 400, "follows"},
	} {
		headers := []string{"Content-Type", "application/json"}
		if c.header != "" {
			headers = append(headers, c.header, `"1"`)
		}
		r, b := w.client.call(t, http.MethodPost, c.path, []byte(c.body), headers...)
		wantProblem(t, what, r, b, c.status, c.wantText)
	}
	if _, b := w.client.get(t, "/kv?prefix"); !strings.Contains(string(b), `"count":"0"`) {
		t.Errorf("something was written: %s", b)
	}
}

// If the commands were submitted one by one, each would be proposed in its own message.
func TestManyCommandsAreInFlightAtOnce(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	var list []string
	for i := range 64 {
		list = append(list, fmt.Sprintf(`{"put":{"key":"k%d","value":"%0256d"}}`, i, i))
	}
	before := w.proposer.loop.Counts().StepsOf[paxos.KindPropose].Load()
	status, b := w.client.post(t, "/kv", `{"commands":[`+strings.Join(list, ",")+`]}`)
	if _, names := parseAnswers(t, b); status != http.StatusOK || names != strings.Repeat("written ", 64) {
		t.Fatalf("%d %s", status, names)
	}
	if n := w.proposer.loop.Counts().StepsOf[paxos.KindPropose].Load() - before; n > 16 {
		t.Errorf("64 commands were proposed in %d messages", n)
	}
	if _, b := w.client.get(t, "/kv?prefix&count_only"); !strings.Contains(string(b), `"count":"64"`) {
		t.Errorf("count = %s, want 64 keys", b)
	}
}

// ndjsonStream is an NDJSON request in progress: the test writes lines, and reads an answer for each.
type ndjsonStream struct {
	t      testing.TB
	w      *io.PipeWriter
	answer *http.Response
	lines  *bufio.Scanner
}

func (n *testNode) openNDJSON(t testing.TB, path string) *ndjsonStream {
	t.Helper()
	r, w := io.Pipe()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+n.address+path, r)
	testutil.Must(t, err)
	request.Header.Set("Content-Type", "application/x-ndjson; charset=utf-8")
	answer, err := httpClient.Do(request)
	testutil.Must(t, err)
	t.Cleanup(func() { _ = w.Close(); _ = answer.Body.Close() })
	s := &ndjsonStream{t, w, answer, bufio.NewScanner(answer.Body)}
	s.lines.Buffer(nil, 1<<20)
	return s
}

func (s *ndjsonStream) send(text string) {
	s.t.Helper()
	_, err := io.WriteString(s.w, text)
	testutil.Must(s.t, err)
}

// readAnswer reads an answer, and returns its kind.
func (s *ndjsonStream) readAnswer() (receivedAnswer, string) {
	s.t.Helper()
	if !s.lines.Scan() {
		return receivedAnswer{}, "end"
	}
	var a receivedAnswer
	testutil.Must(s.t, paxos.StrictJSON(s.lines.Bytes(), &a))
	return a, a.kind()
}

func (s *ndjsonStream) want(kind string) receivedAnswer {
	s.t.Helper()
	a, got := s.readAnswer()
	if got != kind {
		s.t.Fatalf("got the answer %s, want %s: %s", got, kind, s.lines.Bytes())
	}
	return a
}

func TestNDJSONLinesAreAnsweredAsTheyArrive(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	for _, path := range []string{"/send", "/kv?timeout=5s"} {
		s := w.client.openNDJSON(t, path)
		if kind := s.answer.Header.Get("Content-Type"); s.answer.StatusCode != http.StatusOK ||
			kind != "application/x-ndjson" {
			t.Fatalf("%d %s", s.answer.StatusCode, kind)
		}
		s.send(`{"put":{"key":"a","value":"1"}}` + "\n")
		s.want("written")
		s.send("\r\n \n" + `{"increment":{"key":"a","by":1}}` + "\r\n" + `{"put":{"ke` + "\n" + `{"value":"x"}` + "\n" +
			`{"va`)
		if v := s.want("written").Written.Key.Value; *v != "2" {
			t.Errorf("the value is %s, want 2", *v)
		}
		s.want("bad-request")
		first := s.want("sent")
		s.send(`lue":"y"}` + "\n")
		if second := s.want("sent"); second.Sent.Slot < first.Sent.Slot {
			t.Errorf("the second value %+v has an earlier slot than the first, %+v", second.Sent, first.Sent)
		}
		s.send(`{"value":"half"}`)
		testutil.Must(t, s.w.Close())
		if a := s.want("bad-request"); !strings.Contains(a.Problem.Detail, "the last line is incomplete") {
			t.Errorf("problem = %+v, want it to name the incomplete line", a.Problem)
		}
		s.want("end")
	}
	_, b := w.client.get(t, "/read?limit=1000")
	if strings.Contains(string(b), "half") {
		t.Errorf("half a line was taken: %s", b)
	}
}

// All lines are answered in order, even if many are in flight when the body ends.
func TestNDJSONAnswersAllLinesWhenTheBodyEnds(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	s := w.client.openNDJSON(t, "/kv")
	const n = 3 * store.MaxChargePerRequest
	go func() {
		for i := range n {
			if _, err := fmt.Fprintf(s.w, `{"put":{"key":"k%d","value":"1"}}`+"\n", i); err != nil {
				return
			}
		}
		_ = s.w.Close()
	}()
	for i := range n {
		if a := s.want("written"); a.Written.Key.Key != fmt.Sprintf("k%d", i) {
			t.Fatalf("answer %d is for the key %s", i, a.Written.Key.Key)
		}
	}
	s.want("end")
	if waiting := w.client.server.parts.Store.InflightBytes(); waiting != 0 {
		t.Errorf("%d bytes of commands are still in flight", waiting)
	}
}

func TestNDJSONEndsAtAnOversizedLine(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	s := w.client.openNDJSON(t, "/kv")
	s.send(`{"value":"x"}` + "\n")
	s.want("sent")
	go func() {
		_, _ = s.w.Write(append([]byte(`{"value":"`), make([]byte, w.client.server.JSONBytes()+1<<20)...))
	}()
	s.want("too-large")
	s.want("end")
}

func TestNDJSONRefusesSingleCommandHeaders(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	for _, header := range []string{"Idempotency-Key", "If-Match", "If-None-Match", client.HeaderFence} {
		r, b := w.client.call(t, http.MethodPost, "/kv", []byte(`{"value":"x"}`+"\n"), "Content-Type",
			"application/x-ndjson", header, `"1"`)
		wantProblem(t, header, r, b, http.StatusBadRequest, header+" has no meaning here")
	}
	r, b := w.client.call(t, http.MethodPost, "/send?wait=none", []byte(`{"value":"x"}`+"\n"), "Content-Type",
		"application/x-ndjson")
	wantProblem(t, "wait", r, b, http.StatusBadRequest, "wait")
}

// A sender that reads no answers has a bounded number of commands in flight, and is disconnected in the end.
func TestNDJSONStopsReadingWhileAnswersAreUnread(t *testing.T) {
	w := newTestCluster(t)
	w.client.server.PartTimeout = 300 * time.Millisecond
	conn, err := net.Dial("tcp", w.client.address)
	testutil.Must(t, err)
	defer func() { _ = conn.Close() }()
	testutil.Must(t, conn.(*net.TCPConn).SetReadBuffer(4<<10))
	_, err = fmt.Fprintf(conn, "POST /kv HTTP/1.1\r\nHost: x\r\nContent-Type: %s\r\nContent-Length: 1000000000\r\n\r\n",
		"application/x-ndjson")
	testutil.Must(t, err)
	testutil.Must(t, conn.SetWriteDeadline(time.Now().Add(testTimeout)))
	line := []byte(`{"value":"` + strings.Repeat("v", 100) + `"}` + "\n")
	sent := 0
	for ; err == nil; sent++ {
		_, err = conn.Write(line)
	}
	if sent > 200000 {
		t.Errorf("%d lines were taken, and no answer was read", sent)
	}
	testutil.Until(t, "no command is in flight", func() bool {
		return w.client.server.parts.Store.InflightBytes() == 0
	})
	w.client.wantHealthy(t)
}

// A stopping node answers the lines that it has read, and then says that it accepts no more.
func TestStoppingNodeAnswersTheLinesItHasRead(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	s := w.client.openNDJSON(t, "/kv")
	s.send(`{"put":{"key":"a","value":"1"}}` + "\n")
	s.want("written")
	stopped := make(chan struct{})
	go func() { w.client.stop(); close(stopped) }()
	s.want("stopping")
	s.want("end")
	<-stopped
}

// Each line gets its answer in time, although the node's loop is blocked.
func TestNDJSONOutcomesAreUnknownIfTheLoopIsStuck(t *testing.T) {
	t.Parallel()
	n := startNode(t, newAddressBook(), "client1", "--request-timeout", "50ms")
	held, release := make(chan struct{}), make(chan struct{})
	go func() { _ = n.loop.Inspect(context.Background(), func() { close(held); <-release }) }()
	<-held
	s := n.openNDJSON(t, "/send")
	s.send(`{"value":"x"}` + "\n" + `{"value":"y"}` + "\n")
	s.want("unknown")
	s.want("unknown")
	status, b := n.post(t, "/send", `{"commands":[{"value":"x"}]}`)
	var p client.Problem
	if json.Unmarshal(b, &p) != nil || status != http.StatusGatewayTimeout || p.Type != "urn:paxos:unknown" {
		t.Errorf("%d %s", status, b)
	}
	close(release)
}
