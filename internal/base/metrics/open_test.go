//go:build full

package metrics_test

import (
	"fmt"
	"strings"
	"testing"

	"paxos/internal/base/metrics"
)

func TestOpenCountsTakeNewValuesUpToABound(t *testing.T) {
	s := metrics.New("p1", "proposer")
	counts := s.OpenCounts("paxos_words_total", "Words.", "peer", "a1")
	for n := range 2000 {
		counts.Of(fmt.Sprint("b", n)).Add(1)
	}
	counts.Of("b0").Add(1)
	(*metrics.OpenCounts)(nil).Of("a1").Add(1)
	page := scrapeHandler(t, s.Handler())
	for _, line := range []string{`peer="a1",role="proposer"} 0`, `peer="b0",role="proposer"} 2`} {
		if !strings.Contains(page, line) {
			t.Errorf("no line has %s", line)
		}
	}
	if n := strings.Count(page, "paxos_words_total{"); n != 1024 {
		t.Errorf("the page has %d label values, want 1024", n)
	}
}
