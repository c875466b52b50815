//go:build linux

package chaos

import (
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"

	"paxos/internal/base/sleep"
	"paxos/paxos"
	"paxos/test/support/history"
)

// outcome is the result of an operation, as its user saw it.
type outcome = history.Outcome

const (
	// An operation is acknowledged, is refused (it certainly had no effect), has an unknown outcome, or is declined.
	acknowledged = history.Acknowledged
	refused      = history.Refused
	unknown      = history.Unknown
	declined     = history.Declined // a condition failed; unlike a refusal, this reveals the key's state
)

// opInput is a user's request for one key or lock. Each value is written only once in a run, so it identifies its
// write.
type opInput struct {
	key, kind string
	value     string // the value to write
	old       string // the value that a swap expects
	token     uint64 // the token of a fenced write or a release
}

// opOutput is the response to an opInput.
type opOutput struct {
	outcome outcome
	value   string // the key's value, if the response shows it; "" if the key is missing
	token   uint64 // the token of an acquired lock
	count   int    // the length of a list after an append
}

// recorder collects a history: the requests to the store, their times, and their answers.
type recorder struct {
	report    *report
	began     time.Time
	keyPrefix string        // prefix in the store of the history's keys
	pause     time.Duration // before each pickKey, to lighten the load

	mu            sync.Mutex
	ops           []porcupine.Operation
	counts        map[string]int
	revisions     map[string]paxos.Number
	picks         int            // number of calls of pickKey
	seenRevisions []seenRevision // sorted by both time and revision
}

func newRecorder(r *report) *recorder {
	return &recorder{report: r, began: time.Now(), counts: map[string]int{}, revisions: map[string]paxos.Number{}}
}

// pickKey returns one of the keys in current use, at random. They are replaced after about perKey uses each, so that
// each key's history stays short.
func (r *recorder) pickKey(rng *rand.Rand, name string, keys, perKey int) string {
	if r.pause > 0 {
		sleep.For(context.Background(), r.pause)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.picks++
	return fmt.Sprintf("%s/%d/%d", name, r.picks/(keys*perKey), rng.IntN(keys))
}

// now returns the time for an operation, on the monotonic clock.
func (r *recorder) now() int64 { return int64(time.Since(r.began)) }

// count counts an event that is not an operation.
func (r *recorder) count(what string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.counts[what]++
}

// record records an operation that was called earlier and has just been answered. Operations that certainly had no
// effect, and unanswered reads, are only counted. An operation with an unknown outcome may take effect at any time or
// never, so it stays open for ever.
func (r *recorder) record(worker int, call int64, in opInput, out opOutput) {
	end := r.now()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.counts[in.kind+" "+out.outcome.String()]++
	if out.outcome == acknowledged && in.kind == "read" {
		r.report.reads.Add(1)
	} else if out.outcome == acknowledged {
		r.report.writes.Add(1)
	}
	switch {
	case out.outcome == refused:
		return
	case out.outcome == unknown && (in.kind == "read" || in.kind == "release"):
		// A release only forbids later operations, so omitting it means that it may not have happened.
		return
	case out.outcome == unknown:
		end = math.MaxInt64
	}
	r.ops = append(r.ops, porcupine.Operation{ClientId: worker, Input: in, Call: call, Output: out, Return: end})
}

// recordRevision records the revision that a response showed for a key's value. All responses of all nodes must agree
// on it, because every value is written once.
func (r *recorder) recordRevision(key, value string, mod paxos.Number) {
	r.mu.Lock()
	defer r.mu.Unlock()
	name := key + "=" + value
	if first, known := r.revisions[name]; known && first != mod {
		r.report.Errorf("%s: seen at revision %d and at revision %d", name, first, mod)
	}
	r.revisions[name] = mod
	if n := len(r.seenRevisions); n == 0 || r.seenRevisions[n-1].revision < mod {
		r.seenRevisions = append(r.seenRevisions, seenRevision{r.now(), mod})
	}
}

// total counts the operations of a kind, or of a kind and an outcome.
func (r *recorder) total(prefix string) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := 0
	for what, count := range r.counts {
		if what == prefix || strings.HasPrefix(what, prefix+" ") {
			n += count
		}
	}
	return n
}

// checkMinimums fails if an event happened too rarely, or too many outcomes are unknown. A history without successes or
// without faults is legal, but proves nothing.
func (r *recorder) checkMinimums(minimums map[string]int) {
	for _, what := range slices.Sorted(maps.Keys(minimums)) {
		if n := r.total(what); n < minimums[what] {
			r.report.Errorf("too little happened: %d of %q, at least %d are needed", n, what, minimums[what])
		}
	}
	known, unknowns := 0, 0
	for what, n := range r.counts {
		switch kind, result, _ := strings.Cut(what, " "); {
		case kind == "read":
		case result == acknowledged.String(), result == declined.String():
			known += n
		case result == unknown.String():
			unknowns += n
		}
	}
	if unknowns > known/2 {
		r.report.Errorf("too little is known: %d writes have an outcome, of %d it is unknown", known, unknowns)
	}
	r.report.Logf("%s", formatCounts(r.counts))
}

func formatCounts(counts map[string]int) string {
	var parts []string
	for _, what := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprintf("%s: %d", what, counts[what]))
	}
	return strings.Join(parts, ", ")
}

// checkLimit is the time limit for one run of the checker. A history that is not decided by then is a failure, because
// it may be wrong.
const checkLimit = 60 * time.Second

// checkLinearizable checks the history against its model, and returns the operations that were checked. It writes an
// HTML visualization of each key's illegal history into dir.
func (r *recorder) checkLinearizable(name string, model porcupine.Model, dir string) []porcupine.Operation {
	history := prune(r.ops)
	began := time.Now()
	result := porcupine.CheckOperationsTimeout(model, history, checkLimit)
	if result == porcupine.Ok {
		r.report.Logf("%s: linearizable: %d operations on %d keys, decided in %v", name, len(history), len(byKey(history)), time.Since(began).Round(time.Millisecond))
		return history
	}
	reported := 0
	for _, part := range byKey(history) {
		if reported == maxVisualized {
			r.report.Errorf("%s: there may be more such keys", name)
			break
		}
		result, info := porcupine.CheckOperationsVerbose(model, part, checkLimit)
		if result == porcupine.Ok {
			continue
		}
		file := filepath.Join(dir, fmt.Sprintf("%s-%s.html", name,
			strings.ReplaceAll(part[0].Input.(opInput).key, "/", "-")))
		if err := porcupine.VisualizePath(model, info, file); err != nil {
			r.report.Errorf("a history cannot be drawn: %v", err)
		}
		r.report.Errorf("%s: the history of %s is %s to be linearizable; it is drawn in %s%s", name,
			part[0].Input.(opInput).key, verdicts[result], file, formatHistory(part))
		reported++
	}
	if reported == 0 {
		r.report.Errorf("%s: whether %d operations are linearizable is unknown after %v, and each of the keys alone is", name, len(history), checkLimit)
	}
	return history
}

// maxVisualized is how many keys' histories are visualized for one workload.
const maxVisualized = 5

var verdicts = map[porcupine.CheckResult]string{porcupine.Illegal: "certain not", porcupine.Unknown: "not known"}

// prune speeds up the search. It drops each write with an unknown outcome whose value no user saw and no swap expected.
// That does not change the verdict: if such a write took effect, then either the next operation that shows or compares
// the key would have shown it, or it was overwritten first and made no difference.
//
// If a read shows an append with an unknown outcome, prune sets the append's count to its position in that list.
// Otherwise the search would try every order of such appends.
func prune(history []porcupine.Operation) (kept []porcupine.Operation) {
	positions := map[string]int{} // 1-based position of each value that was seen
	for _, op := range history {
		in, out := op.Input.(opInput), op.Output.(opOutput)
		positions[in.key+"="+in.old] = 1
		for i, value := range strings.Split(out.value, ",") {
			positions[in.key+"="+value] = i + 1
		}
	}
	for _, op := range history {
		in, out := op.Input.(opInput), op.Output.(opOutput)
		if out.outcome == unknown && in.value != "" {
			position, seen := positions[in.key+"="+in.value]
			if !seen {
				continue
			}
			if in.kind == "append" {
				out.count = position
				op.Output = out
			}
		}
		kept = append(kept, op)
	}
	return kept
}

// byKey splits a history into those of its keys.
func byKey(history []porcupine.Operation) [][]porcupine.Operation {
	keys := map[string][]porcupine.Operation{}
	for _, op := range history {
		key := op.Input.(opInput).key
		keys[key] = append(keys[key], op)
	}
	var parts [][]porcupine.Operation
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		parts = append(parts, keys[key])
	}
	return parts
}

// formatHistory formats the beginning of a history.
func formatHistory(part []porcupine.Operation) string {
	part = slices.Clone(part)
	slices.SortFunc(part, func(a, b porcupine.Operation) int { return int(a.Call - b.Call) })
	var b strings.Builder
	for _, op := range part[:min(len(part), 200)] {
		end := "never"
		if op.Return != math.MaxInt64 {
			end = time.Duration(op.Return).String()
		}
		fmt.Fprintf(&b, "\n%3d %v to %s: %+v -> %+v", op.ClientId, time.Duration(op.Call), end, op.Input, op.Output)
	}
	return b.String()
}
