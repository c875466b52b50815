package run

import (
	"strings"
	"testing"

	"paxos/test/bench/report"
)

func TestCheckEnduranceDetectsBadRuns(t *testing.T) {
	steady := make([]float64, 60)
	for i := range steady {
		steady[i] = 20_000
	}
	slow := make([]float64, 60)
	for i := range slow {
		slow[i] = 2_000
	}
	dip := append([]float64{}, steady...)
	for i := 45; i < 59; i++ {
		dip[i] = 10_000 // around the time when the log reaches ten million writes
	}
	collapsed := append(append([]float64{}, steady[:57]...), 100, 100, 100)
	briefDrop := append(append([]float64{}, steady[:58]...), 100, 100)
	for _, c := range []struct {
		name      string
		rates     []float64
		elections int64
		failed    float64
		want      string
	}{
		{"steady", steady, 0, 0, ""}, {"an election", steady, 1, 0, "1 elections"}, {"errors", steady, 0, 0.002, "went wrong"},
		{"slow", slow, 0, 0, "the log was to have"}, {"bent", dip, 0, 0, "not flat"},
		{"fallen", collapsed, 0, 0, "not flat"},
		{"a bad moment", briefDrop, 0, 0, ""},
	} {
		r := &report.Result{More: ratesByLogLength(c.rates)}
		err := checkEndurance(r, medianAround(c.rates, len(c.rates)-1), c.elections, c.failed)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, of %v", c.name, err, r.More)
		}
	}
	if more := ratesByLogLength(steady); len(more) != 3 || more["ops/s at 10000000"] != 20_000 {
		t.Errorf("lengths of 12 million: %v", more)
	}
}
