package run

import (
	"strings"
	"testing"

	"paxos/test/bench/report"
)

// Each run has the rates of 60 intervals of 10 s. It must reach ten million writes, without a lasting drop of the rate,
// an election, or too many errors.
func TestCheckEnduranceDetectsBadRuns(t *testing.T) {
	flat := make([]float64, 60)
	for i := range flat {
		flat[i] = 20_000
	}
	slow := make([]float64, 60)
	for i := range slow {
		slow[i] = 2_000
	}
	dip := append([]float64{}, flat...)
	for i := 45; i < 59; i++ {
		dip[i] = 10_000 // around the time when the log reaches ten million writes
	}
	collapsed := append(append([]float64{}, flat[:57]...), 100, 100, 100)
	briefDrop := append(append([]float64{}, flat[:58]...), 100, 100)
	for _, c := range []struct {
		name      string
		rates     []float64
		elections int64
		failed    float64
		want      string
	}{
		{"steady", flat, 0, 0, ""}, {"an election", flat, 1, 0, "1 elections"}, {"errors", flat, 0, 0.002,
			"went wrong"},
		{"slow", slow, 0, 0, "the log was to have"}, {"a long dip", dip, 0, 0, "not flat"},
		{"a collapse at the end", collapsed, 0, 0, "not flat"},
		{"a brief drop", briefDrop, 0, 0, ""},
	} {
		r := &report.Result{Extra: ratesByLogLength(c.rates)}
		err := checkEndurance(r, medianAround(c.rates, len(c.rates)-1), c.elections, c.failed)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: checkEndurance = %v, want %q; rates %v", c.name, err, c.want, r.Extra)
		}
	}
	if more := ratesByLogLength(flat); len(more) != 3 || more["ops/s at 10000000"] != 20_000 {
		t.Errorf("rates for 12 million writes = %v, want 20,000 at three log lengths", more)
	}
}
