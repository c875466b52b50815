package tuning

import "testing"

// TestTheMeanIsWhatEachCommandSees: one that came alone counts once, and each of many
// counts all of them.
func TestTheMeanIsWhatEachCommandSees(t *testing.T) {
	var m BatchMeter
	if got := m.TakeMean(); got != 0 {
		t.Errorf("without a batch it is %v", got)
	}
	for _, n := range []int{1, 0, 1, 8} {
		m.Add(n)
	}
	if got := m.TakeMean(); got != 6.6 { // (1 + 1 + 8·8) / 10
		t.Errorf("two alone and eight together: %v", got)
	}
	if got := m.TakeMean(); got != 0 {
		t.Errorf("since the last call it is %v", got)
	}
	var none *BatchMeter
	none.Add(3)
}
