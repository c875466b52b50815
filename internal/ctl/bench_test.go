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
	"paxos/test/support/ports"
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
	root, key, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	s.Lock()
	defer s.Unlock()
	if r.Header.Get("Upgrade") != "" {
		writeProblem(w, http.StatusUpgradeRequired, "wrong-protocol")
		return
	}
	s.requestCounts[r.Method+" "+root+" "+r.URL.Query().Get("consistency")]++
	if s.intercept != nil && root == "kv" && s.intercept(w, r, key, string(body)) {
		return
	}
	// A write that its sender has abandoned may arrive after it was burnt.
	if slices.Contains(s.burnt, r.Header.Get("Idempotency-Key")) {
		writeProblem(w, http.StatusConflict, "burnt")
		return
	}
	switch {
	case root == "outcome":
		s.burnt, s.burntAfterDelete = append(s.burnt, key), s.burntAfterDelete || s.deleted != nil
		_ = json.NewEncoder(w).Encode(client.Outcome{Status: "burnt"})
	case root == "txn":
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
func (s *benchStore) runBench(t *testing.T, line string) result {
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
			if err := json.Unmarshal([]byte(got.out), &r); err != nil || got.code != ExitOK {
				t.Fatalf("%v: %v", err, got)
			}
			var reported []string
			for _, k := range r.Operations {
				reported = append(reported, k.Operation)
				if k.Count == 0 || math.Abs(k.PerSecond-float64(k.Count)/r.Seconds) > 0.1 || k.Bytes != int64(k.Count*r.Size) || k.P50 <= 0 || k.P99 < k.P50 || k.P999 < k.P99 || k.Longest < k.P999 || k.Refused+k.Unknown != 0 {
					t.Errorf("%+v", k)
				}
			}
			if !slices.Equal(reported, kinds) || r.Lost != 0 || r.Kept || r.Interrupted || r.Seconds != 1 {
				t.Errorf("%+v", r)
			}
			want := len(s.everWritten)
			if kinds[0] == "get" {
				want = 0
			}
			if r.ReadBack != want || want > 0 && s.requestCounts["GET kv "] < want {
				t.Errorf("%d of %d keys read back, asked %v", r.ReadBack, want, s.requestCounts)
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
			if !strings.Contains(got.err, fmt.Sprintf("of %d bytes, of %d keys below %s of the cluster at 127.0.0.1:", r.Size, r.Clients*r.Keys, r.Prefix)) || strings.Count(got.err, "\n") != 1 {
				t.Errorf("%v", got)
			}
			if consistency := "GET kv session"; (s.requestCounts[consistency] > 0) != strings.Contains(line,
				"session") {
				t.Errorf("asked %v", s.requestCounts)
			}
		})
	}
}

func TestBenchReadsBackAtMostAThousandKeys(t *testing.T) {
	t.Parallel()
	s := newBenchStore()
	got := s.runBench(t, "bench mixed --clients 2 --keys 2000 --keep --consistency stale")
	if got.code != ExitOK ||
		!strings.Contains(got.out, "read back 1000 keys linearizably: no acknowledged value is missing") ||
		s.requestCounts["GET kv "] != 1000 || len(s.keys) != 4000 || s.deleted != nil {
		t.Errorf("%v, asked %v, %d keys are kept", got, s.requestCounts, len(s.keys))
	}
}

// The lost value is either missing, or replaced by an older one.
func TestBenchDetectsALostAcknowledgedValue(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		line     string
		loses    func(number int) bool
		wantText string
	}{
		"missing": {"bench --clients 1 --keys 100000", func(n int) bool { return n == 5 }, `"0.5.`},
		"older":   {"bench --clients 1 --keys 1", func(n int) bool { return n > 5 }, `and "0.5.`},
		"read":    {"bench get --clients 1 --keys 20", func(n int) bool { return n == 7 }, `"0.7.`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newBenchStore()
			s.losesWrite = x.loses
			// Slow the writes down, so that there are few enough keys for bench to read all back.
			s.intercept = func(http.ResponseWriter, *http.Request, string, string) bool {
				<-time.After(4 * time.Millisecond)
				return false
			}
			got := s.runBench(t, x.line)
			missing := strings.Contains(got.out, "was acknowledged last, and it is not there")
			if got.code != ExitError || !strings.Contains(got.out, "LOST: of bench/") ||
				!strings.Contains(got.out, x.wantText) || missing == (name == "older") {
				t.Errorf("%v", got)
			}
			if s.deleted != nil || !strings.Contains(got.err, " lost: of bench/") || !strings.Contains(got.err, "paxosctl del --prefix bench/") {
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
	if err := json.Unmarshal([]byte(got.out), &r); err != nil || got.code != ExitOK || r.Lost != 0 || r.ReadBack == 0 {
		t.Fatalf("%v: %v", err, got)
	}
	if o := r.Operations[0]; o.Unknown == 0 || o.Refused == 0 || o.Count == 0 || !strings.Contains(got.err, "the last error: it is ") {
		t.Errorf("%v", got)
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
	if err := json.Unmarshal([]byte(got.out), &r); err != nil || got.code != ExitOK || refused == 0 || strings.Contains(got.err, "last error") || !strings.Contains(got.err, "1s: ") {
		t.Fatalf("%v: %d refused: %v", err, refused, got)
	}
	if o := r.Operations[0]; o.Refused != 0 || o.Count == 0 || o.Longest < 600 || r.Seconds != 1 {
		t.Errorf("%v", got)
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
	if got.code != ExitOK || !strings.Contains(got.out, "read back 15 keys") ||
		!strings.Contains(got.err, " of the cluster in namespace mine of context here, ") || len(s.keys) != 0 {
		t.Errorf("%v", got)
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
	if got.code != ExitUnavailable || !strings.Contains(got.out, "\nnothing was read back\n") || !strings.Contains(got.err, "is not all deleted: it is not-applied; paxosctl del --prefix bench/") ||
		!strings.HasSuffix(got.err,
			"what was acknowledged could not be read back: it is not-applied\npaxosctl explain says why\n") {
		t.Errorf("%v", got)
	}
}

func TestAnInterruptedBenchPrintsAndCleansUp(t *testing.T) {
	t.Parallel()
	s := newBenchStore()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	time.AfterFunc(1500*time.Millisecond, cancel)
	got := run(ctx, nil, "bench", "--clients", "2", "--for", "1m", "--endpoints", startServer(t, s.ServeHTTP))
	if got.code != ExitInterrupted || !strings.Contains(got.out, "put        ") || !strings.Contains(got.out, "interrupted after 0.") || !strings.HasSuffix(got.err, "interrupted before it was done\n") {
		t.Errorf("%v", got)
	}
	if len(s.keys) != 0 || len(s.everWritten) == 0 {
		t.Errorf("%d of %d keys are left", len(s.keys), len(s.everWritten))
	}
}

func TestBenchReportsClusterErrors(t *testing.T) {
	for line, x := range map[string]struct {
		at       string
		code     int
		wantText string
	}{
		"bench mixed --timeout 300ms":       {ports.Closed(t), ExitUnavailable, "connection refused"},
		"bench --size 4000000":              {serveProblem(t, 413, "too-large", "too large"), ExitUsage, "too large"},
		"bench get --size 4000 --clients 1": {serveProblem(t, 413, "too-large", "too large"), ExitUsage, "too large"},
		"bench --clients 2 --prefix a//b": {serveProblem(t, 400, "bad-request", "no such key"), ExitUsage,
			"no such key"},
		"bench --timeout 300ms -o json put ": {ports.Closed(t), ExitUnavailable, `"exit_code":5`},
	} {
		got := run(t.Context(), nil, append(strings.Fields(line), "--endpoints", x.at)...)
		if got.code != x.code || !strings.Contains(got.err, x.wantText) || got.out != "" {
			t.Errorf("%s: %v", line, got)
		}
	}
}

func TestBenchRefusesInvalidArguments(t *testing.T) {
	t.Chdir(t.TempDir())
	for line, want := range map[string]string{
		"bench delete":                     `"delete" is not one of put, get, mixed`,
		"bench put get":                    `"get" is not expected`,
		"bench --clients 0":                "--clients 0 is not between 1 and 1024",
		"bench --clients 1025":             "--clients 1025 is not",
		"bench --for 999ms":                "--for 999ms is not between 1s and 10m0s",
		"bench --for 11m":                  "--for 11m0s is not",
		"bench --size 0":                   "--size 0 is not between 1 and 4194304 bytes",
		"bench --size 4194305":             "--size 4194305 is not",
		"bench --keys 0":                   "--keys 0 is not between 1 and 100000",
		"bench --keys 100001":              "--keys 100001 is not",
		"bench get --keys 20000":           "1280000 keys of 256 bytes would be written first",
		"bench get --size 100000":          "64000 keys of 100000 bytes would be written first",
		"bench --consistency stale":        "apply only to bench get",
		"bench get --consistency old":      "not one of linearizable",
		"bench get --consistency bounded":  "needs a maximum age",
		"bench --prefix=":                  "must not be empty",
		"bench --prefix locks/x":           "--prefix locks/x/ is reserved",
		"bench --prefix values":            "--prefix values/ is reserved",
		"bench --prefix elections/":        "written only by the store",
		"bench --timeout 1us":              "the minimum is 1ms",
		"bench -o yaml":                    "neither table nor json",
		"bench --for soon":                 `--for "soon" is not a duration`,
		"bench --clients many":             `--clients "many" is not a whole number`,
		"bench mixed --endpoints nowhere ": "not host:port",
	} {
		got := run(t.Context(), nil, strings.Fields(line)...)
		if got.code != ExitUsage || !strings.Contains(got.err, want) || !strings.HasSuffix(got.err, "see --help\n") || got.out != "" {
			t.Errorf("%s: want %q\n%v", line, want, got)
		}
	}
	if got := run(t.Context(), nil, "__complete", "bench", ""); !strings.HasPrefix(got.out, "put\nget\nmixed\n") {
		t.Errorf("%v", got)
	}
}
