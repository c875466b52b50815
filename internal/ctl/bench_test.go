//go:build release

package ctl

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/ctl/bench"
)

// benchStore is a fake client service for bench, with configurable faults.
type benchStore struct {
	sync.Mutex
	keys             map[string]string
	everWritten      map[string]bool // keys that were written
	writes           int
	burnt            []string
	deleted          []string
	burntAfterDelete bool           // a write was burnt after the cleanup had begun
	requestCounts    map[string]int // by method, and consistency
	// intercept is called for each write or read of a key. It returns true if it has answered.
	intercept func(w http.ResponseWriter, r *http.Request, key, body string) bool
	// losesWrite reports whether the acknowledged write with this number is lost.
	losesWrite func(number int) bool
}

func newBenchStore() *benchStore {
	return &benchStore{keys: map[string]string{}, everWritten: map[string]bool{}, requestCounts: map[string]int{}}
}

func writeProblem(w http.ResponseWriter, status int, kind string) {
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(client.Problem{Type: "urn:paxos:" + kind, Status: status, Detail: "it is " + kind})
}

func (s *benchStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	route, key, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	s.Lock()
	defer s.Unlock()
	if r.Header.Get("Upgrade") != "" {
		writeProblem(w, http.StatusUpgradeRequired, "wrong-protocol")
		return
	}
	s.requestCounts[r.Method+" "+route+" "+r.URL.Query().Get("consistency")]++
	if s.intercept != nil && route == "kv" && s.intercept(w, r, key, string(body)) {
		return
	}
	// A write that its sender has abandoned may arrive after it was burnt.
	if slices.Contains(s.burnt, r.Header.Get("Idempotency-Key")) {
		writeProblem(w, http.StatusConflict, "burnt")
		return
	}
	switch {
	case route == "outcome":
		s.burnt, s.burntAfterDelete = append(s.burnt, key), s.burntAfterDelete || s.deleted != nil
		_ = json.NewEncoder(w).Encode(client.Outcome{Status: "burnt"})
	case route == "txn":
		var txn client.Txn
		if err := json.Unmarshal(body, &txn); err != nil {
			writeProblem(w, http.StatusBadRequest, "bad-request")
			return
		}
		for _, o := range txn.Then {
			s.put(o.Put.Key, *o.Put.Value)
		}
		_ = json.NewEncoder(w).Encode(client.Written{Succeeded: true})
	case r.Method == http.MethodPut:
		s.put(key, string(body))
		_ = json.NewEncoder(w).Encode(client.Written{})
	case r.Method == http.MethodDelete:
		s.deleted = append(s.deleted, key)
		maps.DeleteFunc(s.keys, func(k, _ string) bool { return strings.HasPrefix(k, key) })
		_ = json.NewEncoder(w).Encode(client.Written{})
	default:
		value, has := s.keys[key]
		if !has {
			writeProblem(w, http.StatusNotFound, "no-such-key")
			return
		}
		_ = json.NewEncoder(w).Encode(client.Got{KV: client.KV{Key: key, Value: &value}})
	}
}

func (s *benchStore) put(key, value string) {
	s.writes++
	s.everWritten[key] = true
	if s.losesWrite == nil || !s.losesWrite(s.writes) {
		s.keys[key] = value
	}
}

// runBench runs the command for a second.
func (s *benchStore) runBench(t *testing.T, line string) cliResult {
	t.Helper()
	return run(t.Context(), nil, append(strings.Fields(line), "--endpoints", startServer(t, s.ServeHTTP), "--for",
		"1s")...)
}

func TestBenchCountsVerifiesAndCleansUp(t *testing.T) {
	t.Parallel()
	for line, kinds := range map[string][]string{
		"bench -o json --clients 3 --keys 7 --size 10":                             {"put"},
		"bench get -o json --clients 2 --keys 300 --size 40 --prefix b":            {"get"},
		"bench mixed -o json --clients 2 --keys 5 --size 40 --consistency session": {"put", "get", "all"},
	} {
		t.Run(kinds[0]+fmt.Sprint(len(kinds)), func(t *testing.T) {
			t.Parallel()
			s := newBenchStore()
			got := s.runBench(t, line)
			var r bench.Result
			if err := json.Unmarshal([]byte(got.stdout), &r); err != nil || got.code != ExitOK {
				t.Fatalf("%v: %v", err, got)
			}
			var reported []string
			for _, stats := range r.Operations {
				reported = append(reported, stats.Operation)
				if stats.Count == 0 || math.Abs(stats.PerSecond-float64(stats.Count)/r.Seconds) > 0.1 ||
					stats.Bytes != int64(stats.Count*r.Size) || stats.P50 <= 0 || stats.P99 < stats.P50 ||
					stats.P999 < stats.P99 || stats.Longest < stats.P999 || stats.Refused+stats.Unknown != 0 {
					t.Errorf("inconsistent statistics: %+v", stats)
				}
			}
			if !slices.Equal(reported, kinds) || r.Lost != 0 || r.Kept || r.Interrupted || r.Seconds != 1 {
				t.Errorf("result = %+v, want one second of %v without losses", r, kinds)
			}
			want := len(s.everWritten)
			if kinds[0] == "get" {
				want = 0
			}
			if r.ReadBack != want || want > 0 && s.requestCounts["GET kv "] < want {
				t.Errorf("%d of %d keys read back, requests: %v", r.ReadBack, want, s.requestCounts)
			}
			if len(s.everWritten) != r.Clients*r.Keys && kinds[0] == "get" || len(s.keys) != 0 ||
				len(s.deleted) != r.Clients {
				t.Errorf("%d keys were written; %d are left after deleting %q", len(s.everWritten), len(s.keys),
					s.deleted)
			}
			for key := range s.everWritten {
				if !strings.HasPrefix(key, r.Prefix) {
					t.Errorf("%s is not below %s", key, r.Prefix)
				}
			}
			if !strings.Contains(got.stderr,
				fmt.Sprintf("of %d bytes, of %d keys below %s of the cluster at 127.0.0.1:", r.Size, r.Clients*r.Keys,
					r.Prefix)) || strings.Count(got.stderr, "\n") != 1 {
				t.Errorf("unexpected result: %v", got)
			}
			if consistency := "GET kv session"; (s.requestCounts[consistency] > 0) != strings.Contains(line,
				"session") {
				t.Errorf("requests: %v", s.requestCounts)
			}
		})
	}
}

func TestBenchReadsBackAtMostAThousandKeys(t *testing.T) {
	t.Parallel()
	s := newBenchStore()
	got := s.runBench(t, "bench mixed --clients 2 --keys 2000 --keep --consistency stale")
	if got.code != ExitOK ||
		!strings.Contains(got.stdout, "read back 1000 keys linearizably: no acknowledged value is missing") ||
		s.requestCounts["GET kv "] != 1000 || len(s.keys) != 4000 || s.deleted != nil {
		t.Errorf("%v, requests: %v, %d keys are kept", got, s.requestCounts, len(s.keys))
	}
}

// The lost value is either missing, or replaced by an older one. bench's values begin with WORKER.WRITE., so "0.5." is
// the fifth write of worker 0.
func TestBenchDetectsALostAcknowledgedValue(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		line       string
		losesWrite func(number int) bool
		wantText   string
	}{
		"missing": {"bench --clients 1 --keys 100000", func(n int) bool { return n == 5 }, `"0.5.`},
		"older":   {"bench --clients 1 --keys 1", func(n int) bool { return n > 5 }, `and "0.5.`},
		"read":    {"bench get --clients 1 --keys 20", func(n int) bool { return n == 7 }, `"0.7.`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newBenchStore()
			s.losesWrite = x.losesWrite
			// Slow the writes down, so that there are few enough keys for bench to read all back.
			s.intercept = func(http.ResponseWriter, *http.Request, string, string) bool {
				<-time.After(4 * time.Millisecond)
				return false
			}
			got := s.runBench(t, x.line)
			missing := strings.Contains(got.stdout, "was acknowledged last, and it is not there")
			if got.code != ExitError || !strings.Contains(got.stdout, "LOST: of bench/") ||
				!strings.Contains(got.stdout, x.wantText) || missing == (name == "older") {
				t.Errorf("unexpected result: %v", got)
			}
			if s.deleted != nil || !strings.Contains(got.stderr, " lost: of bench/") ||
				!strings.Contains(got.stderr, "paxosctl del --prefix bench/") {
				t.Errorf("deleted %q: %v", s.deleted, got)
			}
		})
	}
}

// An unanswered write may or may not be applied. bench counts it, and burns it before the cleanup, so that it cannot be
// applied after the deletion.
func TestBenchDoesNotCountUnansweredWritesAsLost(t *testing.T) {
	t.Parallel()
	s := newBenchStore()
	outcomes := map[string]int{} // by idempotency key, so that retries get the same outcome
	s.intercept = func(w http.ResponseWriter, r *http.Request, key, body string) bool {
		name := r.Header.Get("Idempotency-Key")
		if r.Method != http.MethodPut {
			return false
		}
		outcome, sent := outcomes[name]
		if !sent {
			outcome = len(outcomes) % 4
			outcomes[name] = outcome
		}
		switch outcome {
		case 1: // applied, but the answer is lost
			s.put(key, body)
			writeProblem(w, http.StatusGatewayTimeout, "unknown")
		case 2: // neither applied nor answered
			writeProblem(w, http.StatusGatewayTimeout, "unknown")
		case 3:
			writeProblem(w, http.StatusServiceUnavailable, "not-applied")
		}
		return outcome != 0
	}
	got := s.runBench(t, "bench -o json --clients 1 --keys 20 --timeout 300ms")
	var r bench.Result
	if err := json.Unmarshal([]byte(got.stdout), &r); err != nil || got.code != ExitOK || r.Lost != 0 ||
		r.ReadBack == 0 {
		t.Fatalf("%v: %v", err, got)
	}
	if o := r.Operations[0]; o.Unknown == 0 || o.Refused == 0 || o.Count == 0 ||
		!strings.Contains(got.stderr, "the last error: it is ") {
		t.Errorf("unexpected result: %v", got)
	}
	for name, outcome := range outcomes {
		if (outcome == 1 || outcome == 2) && !slices.Contains(s.burnt, name) {
			t.Errorf("%s is not burnt", name)
		}
	}
	// On a slow machine, other writes may time out too.
	for _, name := range s.burnt {
		if _, sent := outcomes[name]; !sent {
			t.Errorf("%s is burnt, and was never sent", name)
		}
	}
	if s.burntAfterDelete || len(s.keys) != 0 {
		t.Errorf("burnt after the deletion: %v; %d keys are left", s.burntAfterDelete, len(s.keys))
	}
}

// Refusals during the warm-up are left out, but a stall counts even if it ends after the run.
func TestBenchCountsAFinalStallButNotTheWarmUp(t *testing.T) {
	t.Parallel()
	s := newBenchStore()
	var begun time.Time
	refused, stalled := 0, 0
	s.intercept = func(w http.ResponseWriter, r *http.Request, _, _ string) bool {
		if begun.IsZero() {
			begun = time.Now()
			return false
		}
		switch since := time.Since(begun); {
		case r.Method == http.MethodPut && since < bench.WarmUp/2:
			refused++
			writeProblem(w, http.StatusInsufficientStorage, "disk-full")
			return true
		case since > bench.WarmUp+700*time.Millisecond && stalled == 0:
			stalled++
			<-time.After(600 * time.Millisecond)
		}
		return false
	}
	got := s.runBench(t, "bench -o json --clients 1 --verbose")
	var r bench.Result
	if err := json.Unmarshal([]byte(got.stdout), &r); err != nil || got.code != ExitOK || refused == 0 ||
		strings.Contains(got.stderr, "last error") || !strings.Contains(got.stderr, "1s: ") {
		t.Fatalf("%v: %d refused: %v", err, refused, got)
	}
	if o := r.Operations[0]; o.Refused != 0 || o.Count == 0 || o.Longest < 600 || r.Seconds != 1 {
		t.Errorf("unexpected result: %v", got)
	}
}

func TestBenchGoesThroughTheAPIServer(t *testing.T) {
	t.Chdir(t.TempDir())
	s := newBenchStore()
	service := startServer(t, s.ServeHTTP)
	startAPIServer(t, func(path string) any {
		return map[string]any{"/api/v1/namespaces/mine/pods": map[string]any{}, "/apis/apps/v1/namespaces/mine/deployments": map[string]any{"items": []any{map[string]any{
			"metadata": map[string]any{"name": "client1", "labels": map[string]any{"role": "client"}}}}}}[path]
	}, func(string, string) string { return service })
	got := run(t.Context(), nil, "bench", "mixed", "--kube", "-n", "mine", "--for", "1s", "--clients", "3", "--keys", "5")
	if got.code != ExitOK || !strings.Contains(got.stdout, "read back 15 keys") ||
		!strings.Contains(got.stderr, " of the cluster in namespace mine of context here, ") || len(s.keys) != 0 {
		t.Errorf("unexpected result: %v", got)
	}
}

// bench does not report unreadable keys as present, and names the keys that it cannot delete.
func TestBenchDoesNotCountAFinalOutageAsLoss(t *testing.T) {
	t.Parallel()
	s := newBenchStore()
	s.intercept = func(w http.ResponseWriter, r *http.Request, _, _ string) bool {
		if r.Method != http.MethodPut {
			writeProblem(w, http.StatusServiceUnavailable, "not-applied")
		}
		return r.Method != http.MethodPut
	}
	got := s.runBench(t, "bench --clients 2 --keys 3 --timeout 200ms")
	if got.code != ExitUnavailable || !strings.Contains(got.stdout, "\nnothing was read back\n") ||
		!strings.Contains(got.stderr, "is not all deleted: it is not-applied; paxosctl del --prefix bench/") ||
		!strings.HasSuffix(got.stderr,
			"what was acknowledged could not be read back: it is not-applied\npaxosctl explain says why\n") {
		t.Errorf("unexpected result: %v", got)
	}
}

func TestAnInterruptedBenchPrintsAndCleansUp(t *testing.T) {
	t.Parallel()
	s := newBenchStore()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	time.AfterFunc(1500*time.Millisecond, cancel)
	got := run(ctx, nil, "bench", "--clients", "2", "--for", "1m", "--endpoints", startServer(t, s.ServeHTTP))
	if got.code != ExitInterrupted || !strings.Contains(got.stdout, "put        ") || !strings.Contains(got.stdout,
		"interrupted after 0.") || !strings.HasSuffix(got.stderr, "interrupted before it was done\n") {
		t.Errorf("unexpected result: %v", got)
	}
	if len(s.keys) != 0 || len(s.everWritten) == 0 {
		t.Errorf("%d of %d keys are left", len(s.keys), len(s.everWritten))
	}
}
