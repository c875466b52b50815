package bench

import (
	"fmt"
	"math"
	"strings"
	"sync"
	"time"

	"paxos/client"
	"paxos/internal/base/human"
	"paxos/internal/base/quantile"
)

// These bound the keys that are read back after a run, the lost values that are listed, and the runes shown of each
// value.
const (
	maxReadBack   = 1000
	maxLostShown  = 20
	maxValueShown = 40
)

// tally counts the operations of one kind that end between from and until. Latencies and errors also include operations
// that end later, so that a final stall is not hidden.
type tally struct {
	sync.Mutex
	from, until      time.Time
	count            int
	bytes            int64
	latencies        quantile.Histogram
	refused, unknown int
	lastErr          error
	done, errs       int // for the progress line; they include the warm-up
}

func (t *tally) setWindow(from, until time.Time) {
	t.Lock()
	defer t.Unlock()
	t.from, t.until = from, until
}

// add records one operation that transferred size bytes. An operation that ends during the warm-up, before t.from,
// counts only for the progress line.
func (t *tally) add(begun, ended time.Time, size int, err error) {
	t.Lock()
	defer t.Unlock()
	inWarmUp := ended.Before(t.from)
	switch {
	case err != nil:
		t.errs++
		if inWarmUp {
			return
		}
		t.lastErr = err
		if refusedForCertain(err) {
			t.refused++
		} else {
			t.unknown++
		}
		return
	case !inWarmUp:
		t.latencies.Add(ended.Sub(begun))
		if !ended.After(t.until) {
			t.count++
			t.bytes += int64(size)
		}
	}
	t.done++
}

func (t *tally) progress() (done, errs int) {
	t.Lock()
	defer t.Unlock()
	return t.done, t.errs
}

func (t *tally) merge(o *tally) {
	t.count, t.bytes = t.count+o.count, t.bytes+o.bytes
	t.refused, t.unknown = t.refused+o.refused, t.unknown+o.unknown
	t.latencies.Merge(&o.latencies)
}

// Result is the outcome of a benchmark, as -o json prints it.
type Result struct {
	Prefix  string  `json:"prefix"`
	Clients int     `json:"clients"`
	Keys    int     `json:"keys_per_client"`
	Size    int     `json:"size"`
	Seconds float64 `json:"seconds"`
	// Consistency is that of the reads, absent if there are none.
	Consistency string      `json:"consistency,omitempty"`
	Operations  []Stats     `json:"operations"` // put or get; for mixed, both and their total
	ReadBack    int         `json:"read_back"`  // number of keys that were read back
	Lost        int         `json:"lost"`       // number of acknowledged values that were lost
	LostValues  []lostValue `json:"lost_values,omitempty"`
	Kept        bool        `json:"kept"`
	Interrupted bool        `json:"interrupted"`
}

// Stats has the measurements for one kind of operation.
type Stats struct {
	Operation string  `json:"operation"`
	Count     int     `json:"count"`
	PerSecond float64 `json:"per_second"`
	Bytes     int64   `json:"bytes"`
	Megabytes float64 `json:"megabytes_per_second"`
	P50       float64 `json:"p50_ms"`
	P99       float64 `json:"p99_ms"`
	P999      float64 `json:"p99_9_ms"`
	Longest   float64 `json:"longest_ms"`
	Refused   int     `json:"refused"`
	Unknown   int     `json:"unknown"`
}

// lostValue is a key that lacks its last acknowledged value. Nil means no value.
type lostValue struct {
	Key          string  `json:"key"`
	Acknowledged *string `json:"acknowledged"`
	Read         *string `json:"read"`
}

func (l lostValue) String() string {
	acknowledged, read := "nothing was acknowledged", "it is not there"
	if l.Acknowledged != nil {
		acknowledged = fmt.Sprintf("%q was acknowledged last", *l.Acknowledged)
	}
	if l.Read != nil {
		read = fmt.Sprintf("%q was read", *l.Read)
	}
	return fmt.Sprintf("of %s, %s, and %s", l.Key, acknowledged, read)
}

func shortValue(text string) *string {
	text = strings.ToValidUTF8(text, "\uFFFD")
	if runes := []rune(text); len(runes) > maxValueShown {
		text = string(runes[:maxValueShown]) + "…"
	}
	return &text
}

func (t *tally) stats(operation string, length time.Duration) Stats {
	s := Stats{Operation: operation, Count: t.count, Bytes: t.bytes, Refused: t.refused, Unknown: t.unknown}
	if length > 0 {
		s.PerSecond = math.Round(float64(t.count)/length.Seconds()*10) / 10
		s.Megabytes = math.Round(float64(t.bytes)/1e3/length.Seconds()) / 1e3
	}
	ms := func(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
	s.P50, s.P99, s.P999 = ms(t.latencies.Quantile(0.5)), ms(t.latencies.Quantile(0.99)),
		ms(t.latencies.Quantile(0.999))
	s.Longest = ms(t.latencies.Max())
	return s
}

func (b *benchmark) result(interrupted bool) Result {
	r := Result{Prefix: b.keyPrefix, Clients: b.options.clients, Keys: b.keys, Size: b.size,
		Seconds:  b.measured.Seconds(),
		ReadBack: b.readBackCount,
		Lost:     b.lostCount, LostValues: b.lost, Kept: b.keep || b.lostCount > 0, Interrupted: interrupted}
	if b.operation != opGet {
		r.Operations = append(r.Operations, b.puts.stats(opPut, b.measured))
	}
	if b.operation != opPut {
		r.Consistency = b.consistency.String()
		r.Operations = append(r.Operations, b.gets.stats(opGet, b.measured))
	}
	if b.operation == opMixed {
		var all tally
		all.merge(&b.puts)
		all.merge(&b.gets)
		r.Operations = append(r.Operations, all.stats("all", b.measured))
	}
	return r
}

func (b *benchmark) printResult(interrupted bool) error {
	r := b.result(interrupted)
	return b.Print(r, func(row func(...any)) {
		row("OPERATION", "COUNT", "OP/S", "MB/S", "P50", "P99", "P99.9", "LONGEST", "REFUSED", "UNKNOWN")
		for _, s := range r.Operations {
			row(s.Operation, s.Count, fmt.Sprintf("%.0f", s.PerSecond), fmt.Sprintf("%.1f", s.Megabytes),
				formatMillis(s.P50), formatMillis(s.P99), formatMillis(s.P999), formatMillis(s.Longest), s.Refused,
				s.Unknown)
		}
		row()
		for _, l := range r.LostValues {
			row("LOST: " + l.String())
		}
		row(b.verdict(r))
	})
}

func formatMillis(ms float64) string { return fmt.Sprintf("%.2fms", ms) }

// verdict returns the last line of the output, which says whether values were lost.
func (b *benchmark) verdict(r Result) string {
	switch {
	case r.Lost > 0:
		return fmt.Sprintf("%s lost", human.Count(r.Lost, "acknowledged value"))
	case r.Interrupted:
		return fmt.Sprintf("interrupted after %.1fs: nothing was read back", r.Seconds)
	case b.operation != opGet && r.ReadBack > 0:
		return fmt.Sprintf("read back %s linearizably: no acknowledged value is missing from them",
			human.Count(r.ReadBack, "key"))
	case b.operation == opGet && b.consistency == client.Linearizable:
		return "every value that was read is the one that was acknowledged last"
	case b.operation == opGet:
		return "the values read were not compared: they may be old"
	}
	return "nothing was read back"
}
