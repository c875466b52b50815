//go:build full

package metrics_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"paxos/internal/base/metrics"
)

// The sets in these tests belong to no real node. "puppet" is an arbitrary value for the label role.

func scrapeHandler(t testing.TB, handler http.Handler) string {
	t.Helper()
	w := httptest.NewRecorder()
	handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	if w.Code != http.StatusOK {
		t.Fatalf("scrape status = %d %s, want 200", w.Code, w.Body)
	}
	return w.Body.String()
}

// If a scrape cannot read the values in time, it must show neither earlier values nor values that arrive late. The
// group's scheduler stands in for a node's loop. With stuck set, it fails and leaves the read for later. With timedOut
// set, it runs the read but reports a failure.
func TestFailedReadShowsNoStaleValues(t *testing.T) {
	set := metrics.New("n1", "puppet")
	reads, prepared, stuck, timedOut := 0, 0, false, false
	late := make(chan func(), 1)
	g := set.Group(func(read func()) error {
		reads++
		if timedOut {
			read() // the scrape has given up by now
			return errors.New("too late")
		}
		if stuck {
			late <- read
			return errors.New("the loop is stuck")
		}
		read()
		return nil
	})
	g.Answered("paxos_loop_answered", "L.")
	g.First(func() { prepared++ })
	g.Gauge("paxos_a", "A.", func() float64 { return float64(prepared) })
	g.Counters("paxos_b_total", "B.", "kind", func(emit metrics.Emit) { emit("x", 1); emit("y", 2) })
	set.Gauge("paxos_c", "C.", func() float64 { return 3 })
	handler := set.Handler()
	text := scrapeHandler(t, handler)
	for _, want := range []string{`paxos_a{node="n1",role="puppet"} 1`,
		`paxos_b_total{kind="y",node="n1",role="puppet"} 2`,
		`paxos_loop_answered{node="n1",role="puppet"} 1`} {
		if !strings.Contains(text, want) {
			t.Errorf("the scrape lacks %s", want)
		}
	}
	if reads != 1 {
		t.Errorf("one scrape read the group %d times", reads)
	}
	stuck = true
	text = scrapeHandler(t, handler)
	if strings.Contains(text, "paxos_a") || strings.Contains(text, "paxos_b") ||
		!strings.Contains(text, `paxos_loop_answered{node="n1",role="puppet"} 0`) {
		t.Errorf("a loop that is stuck is shown as\n%s", text)
	}
	if !strings.Contains(text, `paxos_c{node="n1",role="puppet"} 3`) {
		t.Error("a metric outside the group is missing")
	}
	(<-late)()
	stuck, timedOut = false, true
	if text = scrapeHandler(t, handler); strings.Contains(text, "paxos_a") ||
		!strings.Contains(text, `paxos_loop_answered{node="n1",role="puppet"} 0`) {
		t.Errorf("after a failed read, the scrape is\n%s", text)
	}
	timedOut = false
	if text = scrapeHandler(t, handler); strings.Count(text, "\npaxos_a{") != 1 ||
		!strings.Contains(text, `paxos_a{node="n1",role="puppet"} 4`) {
		t.Errorf("after a late read, the scrape is\n%s", text)
	}
}

// Nodes in tests have no metrics, so recording must work without them.
func TestRecordingWithoutMetricsDoesNothing(_ *testing.T) {
	var count *metrics.Count
	var histogram *metrics.Histogram
	var requests *metrics.Requests
	count.Add(1)
	histogram.Observe(1)
	histogram.Took(time.Second)
	requests.Route("GET", "/").Answered(200, time.Second, false)
}

func TestInvalidStatusIsCountedAsOther(t *testing.T) {
	set := metrics.New("n1", "puppet")
	requests := set.Requests("paxos_requests_total", "R.", "paxos_request_seconds", "S.")
	handler := set.Handler()
	route := requests.Route("GET", "/x")
	for _, status := range []int{0, 99, 600, -1} {
		route.Answered(status, time.Second, true)
	}
	route.Answered(204, time.Second, false)
	text := scrapeHandler(t, handler)
	for _, want := range []string{
		`paxos_requests_total{class="other",method="GET",node="n1",role="puppet",route="/x"} 4`,
		`class="2xx",method="GET",node="n1",role="puppet",route="/x"} 1`,
		`paxos_request_seconds_count{method="GET",node="n1",role="puppet",route="/x"} 1`} {
		if !strings.Contains(text, want) {
			t.Errorf("the scrape lacks %s:\n%s", want, text)
		}
	}
}

// Recording allocates nothing once the labels have been resolved.
func TestMeasuringAllocatesNothing(t *testing.T) {
	set := metrics.New("n1", "puppet")
	counts := set.Counts("paxos_counts_total", "C.", "kind", "x", "y")
	histogram := set.Histogram("paxos_times_seconds", "T.", metrics.Quick)
	route := set.Requests("paxos_requests_total", "R.", "paxos_request_seconds", "S.").Route("GET", "/x")
	route.Answered(200, time.Millisecond, false)
	for what, do := range map[string]func(){
		"a count":     func() { counts[1].Add(3) },
		"a histogram": func() { histogram.Took(time.Millisecond); histogram.Observe(7) },
		"a request":   func() { route.Answered(200, time.Millisecond, false) },
	} {
		if n := testing.AllocsPerRun(1000, do); n != 0 {
			t.Errorf("%s allocates %v times", what, n)
		}
	}
}
