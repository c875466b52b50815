package harness

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"syscall"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/history"
	"paxos/test/support/testutil"
)

// API sends a test's requests to nodes. Unlike the Go client, it never retries or tries another node.
type API struct {
	HTTP *http.Client
	// Authorization is the Authorization header of the test's user, or "" while users are disabled.
	Authorization string
	// Simulated is set if the test runs in simulated time. Time bounds are then strict, and loads pause between steps.
	Simulated bool

	userOptions func() []client.Option
	t           testing.TB
	nodes       []local.Node
	secure      bool
}

// NewAPI returns an API for nodes without TLS.
func NewAPI(t testing.TB, c *http.Client, nodes []local.Node) API {
	return API{HTTP: c, t: t, nodes: nodes, userOptions: func() []client.Option { return nil }}
}

// SetNodes replaces the nodes. secure is set if they have TLS.
func (a *API) SetNodes(nodes []local.Node, secure bool) { a.nodes, a.secure = nodes, secure }

// IDs returns the nodes of a role, or all nodes if role is empty.
func (a *API) IDs(role paxos.RoleName) (ids []paxos.NodeID) {
	for _, n := range a.nodes {
		if role == "" || n.Role == role {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// At returns the URL of a path at a node.
func (a *API) At(id paxos.NodeID, path string) string {
	i := slices.IndexFunc(a.nodes, func(n local.Node) bool { return n.ID == id })
	if i < 0 {
		a.t.Fatalf("there is no node %s", id)
	}
	if a.secure {
		return "https://" + a.nodes[i].Address + path
	}
	return "http://" + a.nodes[i].Address + path
}

// Fetch returns the status and body of the answer to a GET.
func (a *API) Fetch(id paxos.NodeID, path string) (int, []byte, error) {
	return readAll(a.HTTP.Get(a.At(id, path)))
}

// Post sends body as JSON, and returns the status and body of the answer.
func (a *API) Post(id paxos.NodeID, path string, body any) (int, []byte, error) {
	text, err := json.Marshal(body)
	testutil.Must(a.t, err)
	return readAll(a.HTTP.Post(a.At(id, path), "application/json", bytes.NewReader(text)))
}

func readAll(r *http.Response, err error) (int, []byte, error) {
	if err != nil {
		return 0, nil, err
	}
	defer func() { _ = r.Body.Close() }()
	body, err := io.ReadAll(r.Body)
	return r.StatusCode, body, err
}

// Read is like Fetch, but any status other than 200 is an error.
func (a *API) Read(id paxos.NodeID, path string) ([]byte, error) {
	status, body, err := a.Fetch(id, path)
	if err == nil && status != http.StatusOK {
		err = fmt.Errorf("%s at %s: status %d: %s", path, id, status, body)
	}
	return body, err
}

// Get decodes a JSON answer, and reports whether the node answered with 200.
func (a *API) Get(id paxos.NodeID, path string, to any) bool {
	body, err := a.Read(id, path)
	return err == nil && json.Unmarshal(body, to) == nil
}

// Send appends a value to the log, by POST /send at a client service. It returns the outcome: acknowledged, refused or
// unknown. Any status other than 200, 503 or 504 fails the test.
func (a *API) Send(id paxos.NodeID, value, timeout string) (history.Outcome, client.Sent, *client.Problem) {
	var sent client.Sent
	status, body, err := a.Post(id, "/send?timeout="+timeout, map[string]string{"value": value})
	switch {
	case errors.Is(err, syscall.ECONNREFUSED): // the request was never sent
		return history.Refused, sent, nil
	case err != nil:
		return history.Unknown, sent, nil
	case status == http.StatusOK && json.Unmarshal(body, &sent) == nil:
		return history.Acknowledged, sent, nil
	}
	var problem client.Problem
	refused := status == http.StatusServiceUnavailable
	if json.Unmarshal(body, &problem) != nil || !refused && status != http.StatusGatewayTimeout {
		a.t.Errorf("send %q: status %d: %s", value, status, body)
	}
	if refused {
		return history.Refused, sent, &problem
	}
	return history.Unknown, sent, &problem
}

// SendNext sends the next value of h, and records the outcome in h.
func (a *API) SendNext(h *history.History, id paxos.NodeID, timeout string) (history.Outcome, *client.Problem) {
	value := h.NextValue()
	outcome, sent, problem := a.Send(id, value, timeout)
	h.Record(value, outcome, sent)
	return outcome, problem
}

// Values returns all values that a learner has applied, and reports whether it answered.
func (a *API) Values(learner paxos.NodeID) (all []client.Value, ok bool) {
	for next := (client.Cursor{Slot: 1}); ; {
		var page client.Page
		path := fmt.Sprintf("/get-values?from=%d&position=%d&limit=10000", next.Slot, next.Position)
		if !a.Get(learner, path, &page) {
			return nil, false
		}
		if all, next = append(all, page.Values...), page.Next; !page.More {
			return all, true
		}
	}
}

// Await waits until ok returns true, and returns how long that took. It fails the test after limit.
func (a *API) Await(limit time.Duration, what string, ok func() bool) time.Duration {
	a.t.Helper()
	began := time.Now()
	testutil.Must(a.t, Until(a.t.Context(), limit, what, ok))
	return time.Since(began).Round(time.Millisecond)
}

// Within waits until ok returns true, and logs the time taken beside the expected bound. In simulated time, exceeding
// the bound fails the test. In real time only a much longer wait does; see limit.
func (a *API) Within(bound time.Duration, what string, ok func() bool) {
	a.t.Helper()
	took := a.Await(a.limit(bound), what, ok)
	if a.t.Logf("%s: %v (bound %v)", what, took, bound); a.Simulated && took > bound {
		a.t.Errorf("%s: too late", what)
	}
}

// limit returns the deadline for a bound. In real time it is so long that a hang fails and a slow host does not.
func (a *API) limit(bound time.Duration) time.Duration {
	if a.Simulated {
		return bound
	}
	return max(5*bound, testutil.Patience)
}

// CheckLog waits until both learners have the same log with all acknowledged values. It then checks the log against h,
// the record of what was sent.
func (a *API) CheckLog(h *history.History, limit time.Duration) {
	a.t.Helper()
	var logs [][]client.Value
	took := a.Await(limit, "both learners have the same log, with all acknowledged values", func() bool {
		logs = nil
		for _, id := range a.IDs(paxos.LearnerRole) {
			values, ok := a.Values(id)
			if !ok {
				return false
			}
			logs = append(logs, values)
		}
		return len(logs[0]) >= h.Count(history.Acknowledged) && slices.Equal(logs[0], logs[1])
	})
	for _, violation := range h.Judge(logs[0]) {
		a.t.Error(violation)
	}
	a.t.Logf("%d acknowledged, %d refused, %d unknown; %d in both logs after %v",
		h.Count(history.Acknowledged), h.Count(history.Refused), h.Count(history.Unknown), len(logs[0]), took)
}
