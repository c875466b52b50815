package rest

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/client"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

// brokenWriter is a connection whose peer has disconnected.
type brokenWriter struct{ gin.ResponseWriter }

func (brokenWriter) Write([]byte) (int, error) { return 0, errors.New("nobody reads") }
func (brokenWriter) Flush()                    {}

// Once the answers cannot be written, a reader that waits for capacity would wait for ever.
func TestNDJSONEndsWhenAnAnswerCannotBeWritten(t *testing.T) {
	r := &ndjsonRequest{server: newTestWriter(t), timeout: time.Second, queue: make(chan pendingLine, 1),
		answered: make(chan struct{}, 1), writerCtx: t.Context()}
	r.refuse(httpio.BadRequest(errors.New("no command"), ""), "")
	if r.write(brokenWriter{}) {
		t.Error("write = true on a broken connection, want false")
	}
}

// A request stops reading when its unanswered lines reach a limit. Large lines count more, so fewer of them are taken.
func TestNDJSONBoundsTheBytesInFlight(t *testing.T) {
	s := newTestWriter(t)
	for size, want := range map[int]int{1: store.MaxChargePerRequest, 100 << 10: 11, 1 << 20: 1} {
		r := &ndjsonRequest{server: s, timeout: time.Second, queue: make(chan pendingLine, store.MaxChargePerRequest),
			writerCtx: t.Context(), caller: &storeio.StreamCaller{}}
		taken := 0
		for ; !r.isFull(); taken++ { // nobody writes the answers
			r.submitLine([]byte(`{"put":{"key":"a","value":"` + strings.Repeat("v", size) + `"}}`))
		}
		if taken != want {
			t.Errorf("%d lines of %d bytes are taken, not %d", taken, size, want)
		}
		close(r.queue)
		for line := range r.queue {
			<-line.done
		}
	}
}

// A line may be invalid, or refused by the store. In both cases the error names the line, however the lines are laid
// out.
func TestARefusedLineIsNamedByNumberAndKey(t *testing.T) {
	s := newTestWriter(t)
	good := `{"key":"a","value":"1"}` + "\n"
	put := `{"put":{"key":"a","value":"x"}}` + "\n"
	long := strings.Repeat("é", 5000)
	for name, c := range map[string]struct{ path, body, want string }{
		"a record without a value": {"/kv?import", good + "\n" + good + `{"key":"config/a"}`,
			`line 4, key "config/a": the line has no value`},
		"a field of a wrong type": {"/kv?import", good + `{"key":"config/a","value":7}`, `line 2, key "config/a": `},
		"a lease that is gone": {"/kv?import", good + `{"key":"b","value":"1","lease":"0000000000000abc"}`,
			`line 2, key "b": `},
		"no JSON": {"/kv?import", good + "nonsense\n", "line 2: "},
		"a key that is too long": {"/kv?import", `{"key":"` + long + `","value":"1"}`,
			`line 1, key "` + long[:2*maxKeyRunesInProblem] + `"…: the key has 10000 bytes`},
		"an increment of a text": {"/kv", put + `{"increment":{"key":"a","by":1}}`, `line 2, key "a": `},
		"a put without a value": {"/kv", put + put + `{"put":{"key":"b"}}`,
			`line 3, key "b": put: exactly one of value`},
		"an idempotency key again": {"/send", `{"value":"1","key":"k"}` + "\n" + `{"value":"2","key":"k"}`,
			`line 2, key "k": this idempotency key was used`},
		"half a line":        {"/kv", "[\n" + put + ",\n\n" + `{"put":`, "line 5: the last command is incomplete"},
		"multi-line objects": {"/kv", "{\n\"value\":\n\"1\"}\n\n{\n\"delete\":{}}\n", "line 5: "},
	} {
		w := s.doRequest(http.MethodPost, c.path, c.body, "Content-Type", ndjsonType)
		lines := strings.Split(strings.TrimSpace(w.body), "\n")
		var last struct {
			Problem client.Problem `json:"problem"`
		}
		if err := paxos.StrictJSON([]byte(lines[len(lines)-1]), &last); err != nil ||
			!strings.HasPrefix(last.Problem.Detail, c.want) {
			t.Errorf("%s: %s does not begin with %s (%v)", name, last.Problem.Detail, c.want, err)
		}
	}
	w := s.doRequest(http.MethodPost, "/kv", `{"commands":[{"value":"3","key":"k"}]}`)
	if strings.Contains(w.body, "line ") || !strings.Contains(w.body, "urn:paxos:key-reused") {
		t.Errorf("want key-reused without a line number: %s", w.body)
	}
}
