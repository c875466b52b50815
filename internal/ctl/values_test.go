package ctl

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"paxos/test/support/testutil"
)

// serveLearnerAndClient returns the address of a server that is both learner1 and client1. It has these answers by
// path, and refuses other paths.
func serveLearnerAndClient(t *testing.T, answers map[string]string) string {
	t.Helper()
	return startServer(t, func(w http.ResponseWriter, r *http.Request) {
		switch answer, ok := answers[r.URL.Path]; {
		case r.URL.Path == "/gossip/nodes":
			fmt.Fprintf(w, `{"members":[{"id":"learner1","role":"learner","rest":%q,"state":"alive"}]}`, r.Host)
		case ok:
			_, _ = io.WriteString(w, answer)
		default:
			w.WriteHeader(http.StatusUnauthorized)
		}
	})
}

// appliedSlotResponses returns a node's answers, by path, for three applied slots. A label describes the value of a
// vote. Slot 1 also has a vote of ballot 4.c that was not chosen, and the caller may not read slot 2.
func appliedSlotResponses() map[string]string {
	return map[string]string{
		"/get-responses": `{"responses":[{"learner":"learner1","slot":"1"},{"learner":"learner1","slot":"2"},
			{"learner":"learner1","slot":"3","position":1},{"learner":"learner1","slot":"3","position":2}]}`,
		"/read": `{"values":[{"slot":"3","position":1,"value":"second"}]}`,
		"/view-logs": `{"events":[{"kind":"applied","ballot":"4.b","slot":"1","count":1},
			{"kind":"applied","ballot":"4.b","slot":"2","count":1},
			{"kind":"applied","ballot":"4.b","slot":"3","count":3}]}`,
		"/ui/api/values": `{"labels":[{"slot":"1","ballot":"4.b","verb":"put","key_base64":"/w==","value_base64":"G2I="},
			{"slot":"1","ballot":"4.c","verb":"lost"},{"slot":"2","ballot":"4.b","verb":"hidden"},
			{"slot":"3","ballot":"4.b","verb":"txn","more":2}]}`,
	}
}

func TestResponsesAndLogsShowTheValuesOfTheAppliedBallot(t *testing.T) {
	t.Parallel()
	const put, hidden = `put "\xff" "\x1bb"`, "(you may not read it)"
	addr := serveLearnerAndClient(t, appliedSlotResponses())
	for line, ends := range map[string][]string{
		"responses":                    {"VALUE", put, hidden, `send "second"`, "(its slot has txn (+2 more))"},
		"logs --values --role learner": {"value: " + put, "value: " + hidden, "value: txn (+2 more)"},
		"logs":                         {"count=1", "count=1", "count=3"},
		"logs --role acceptor,client":  nil,
	} {
		got := run(t.Context(), nil, append(strings.Fields(line), "--endpoints", addr)...)
		lines := strings.Split(got.stdout, "\n")
		if got.code != ExitOK || len(lines) != len(ends)+1 {
			t.Fatalf("%s: want %d lines: %v", line, len(ends), got)
		}
		for i, end := range ends {
			if !strings.HasSuffix(lines[i], end) {
				t.Errorf("%s: want %q at the end of %q", line, end, lines[i])
			}
		}
	}
}

func TestResponsesSayWhyValuesAreMissing(t *testing.T) {
	t.Parallel()
	answers := appliedSlotResponses()
	delete(answers, "/ui/api/values")
	got := run(t.Context(), nil, "responses", "--endpoints", serveLearnerAndClient(t, answers))
	if got.code != ExitOK || strings.Count(got.stdout, "learner1") != 4 ||
		!strings.Contains(got.stderr, "values are missing: ") || !strings.Contains(got.stderr, "401") {
		t.Errorf("unexpected result: %v", got)
	}
}

func TestLogsFollowReportsEachChangeOfANodeOnce(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Patience)
	defer cancel()
	starts := []string{"A", "", "", "A", "B"} // the process's id at each poll; "" means no answer
	var polls atomic.Int32
	since := make(chan string, len(starts))
	node := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("follow") {
			since <- r.URL.Query().Get("since")
		} else if n := int(polls.Add(1)) - 1; n >= len(starts) {
			cancel()
			<-r.Context().Done()
		} else if starts[n] == "" {
			w.WriteHeader(http.StatusServiceUnavailable)
		} else {
			fmt.Fprintf(w, `{"node":"learner1","start":%q,"last":"9"}`, starts[n])
		}
	})
	got := run(ctx, nil, "logs", "--follow", "--limit", "0", "--endpoints", serveMember(t, "learner1", "learner", node))
	silent, rest, _ := strings.Cut(got.stderr, "\n")
	if !strings.HasPrefix(silent, "learner1 does not answer: ") ||
		rest != "learner1 is back\nlearner1 has restarted\n" {
		t.Fatalf("unexpected result: %v", got)
	}
	if cursors := <-since + " " + <-since + " " + <-since; cursors != "9 9 0" {
		t.Errorf("since parameters = %s, want 9 9 0: no old events, and all events after the restart", cursors)
	}
}
