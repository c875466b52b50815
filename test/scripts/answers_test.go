//go:build full

package scripts

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"paxos/test/support/ports"
)

// scriptWithFakeService starts a fake client service that serves the answers in order, and then repeats the last one.
// It returns a call of scripts/paxos-client.sh that uses this service.
func scriptWithFakeService(t *testing.T, answers ...http.HandlerFunc) script {
	t.Helper()
	skipWithoutBash(t)
	var n int
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answers[min(n, len(answers)-1)](w, r)
		n++
	}))
	t.Cleanup(server.Close)
	return script{name: "paxos-client.sh", env: []string{"PAXOS_ENDPOINTS=" + server.URL}}
}

// respondWith returns a handler that answers with a status and a body.
func respondWith(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		if strings.Contains(body, "urn:paxos:") {
			w.Header().Set("Content-Type", "application/problem+json")
		}
		w.WriteHeader(status)
		_, _ = w.Write([]byte(body))
	}
}

func respondWithProblem(kind string, status int) http.HandlerFunc {
	return respondWith(status,
		fmt.Sprintf(`{"type":"urn:paxos:%s","title":"T","status":%d,"detail":"the \"detail\" of %s","hint":"a hint"}`,
			kind, status, kind))
}

func dropConnection(w http.ResponseWriter, _ *http.Request) {
	if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
		_ = conn.Close()
	}
}

const appliedBody = `{"slot":"7","position":3,"session":"00000000000000aa","sequence":"1","status":"applied",` +
	`"outcome":"/outcome/x","client":"client1"}`

// The script must report a send as unknown unless the answer proves that it was applied or refused. Its exit codes are
// 0 for applied, 2 for a bad request, 4 for a conflict, 5 for not applied and 6 for unknown. "--lang pt" selects
// Portuguese.
func TestSendReportsAppliedRefusedOrUnknown(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		answer http.HandlerFunc
		code   int
		want   string
	}{
		"applied": {respondWith(200, appliedBody), 0, "Applied at slot 7, position 3."},
		"not applied": {respondWithProblem("not-applied", 503), 5,
			`Not applied: the "detail" of not-applied (a hint)`},
		"unknown":            {respondWithProblem("unknown", 504), 6, "paxos-client.sh burn "},
		"a gateway's 503":    {respondWith(503, "<html>no backend</html>"), 6, "UNKNOWN"},
		"connection broken":  {dropConnection, 6, "UNKNOWN"},
		"200 without a slot": {respondWith(200, `{"ok":true}`), 6, "UNKNOWN"},
		"too large":          {respondWithProblem("too-large", 413), 2, "Refused: "},
		"key reused":         {respondWithProblem("key-reused", 422), 4, "key-reused"},
		"control characters": {respondWith(400, `{"type":"urn:paxos:x","detail":"a\u001b[2J\u009b"}`), 2,
			`a\u001b[2J\u009b`},
	} {
		t.Run(name, func(t *testing.T) {
			scriptWithFakeService(t, c.answer).run(t, "send", "v").want(t, c.code, c.want)
		})
	}
	t.Run("a timeout", func(t *testing.T) {
		s := scriptWithFakeService(t, func(_ http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			<-r.Context().Done()
		})
		s.run(t, "--timeout", "1", "--lang", "pt", "send", "v").want(t, 6, "DESCONHECIDO")
	})
	t.Run("nobody there", func(t *testing.T) {
		s := script{name: "paxos-client.sh", env: []string{"PAXOS_ENDPOINTS=" + ports.Closed(t)}}
		s.run(t, "send", "v").want(t, 5, "Not applied: ", "connection refused")
		s.run(t, "--lang", "pt", "read").want(t, 5, "Indisponível:", "connection refused")
		for _, choice := range []string{"clients", "status", "leader", "system"} {
			s.run(t, choice).want(t, 5, "Unavailable:")
		}
		s.name = "monitor.sh"
		s.run(t, "--no-follow").want(t, 5, "connection refused")
	})
}

// Once an attempt has an unknown outcome, a refusal of the next attempt with the same key says nothing about the first.
func TestUnknownOutcomeSurvivesALaterRefusal(t *testing.T) {
	t.Parallel()
	var keys []string
	unknown := respondWithProblem("unknown", 504)
	recordKey := func(answer http.HandlerFunc) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			var body struct{ Key string }
			if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
				t.Error(err)
			}
			keys = append(keys, body.Key)
			answer(w, r)
		}
	}
	s := scriptWithFakeService(t, recordKey(unknown), recordKey(respondWithProblem("not-applied", 503)),
		// The menu's input: send (2) the value v, retry (r), ask for the outcome (o), retry, quit (q).
		respondWith(200, `{"status":"not-seen","position":0}`), recordKey(respondWith(200, appliedBody)))
	s.stdin = "2\nv\nr\no\nr\nq\n"
	s.run(t).want(t, 0, "UNKNOWN", "the outcome of an earlier one is still unknown", "not seen so far",
		"Applied at slot 7, position 3.")
	if len(keys) != 3 || len(keys[0]) < 32 || keys[0] != keys[1] || keys[1] != keys[2] {
		t.Errorf("the idempotency keys are %q, want the same long key three times", keys)
	}
	s = scriptWithFakeService(t, unknown, respondWith(200, `{"status":"burnt","position":0}`))
	// Here the user burns (b) the unknown write instead.
	s.stdin = "2\nv\nb\n\nq\n"
	s.run(t).want(t, 0, "ruled out")
}
