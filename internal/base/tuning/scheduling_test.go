package tuning

import (
	"os"
	"testing"
)

func TestLargeBatchesNeedTheBatchPolicy(t *testing.T) {
	for mean, want := range map[float64][2]bool{
		0: {false, false}, 1: {false, false}, endBatches: {false, true},
		beginBatches - 0.1: {false, true}, beginBatches: {true, true}, 77: {true, true},
	} {
		if got := [2]bool{needsBatchPolicy(false, mean), needsBatchPolicy(true, mean)}; got != want {
			t.Errorf("a mean of %v: %v, not %v", mean, got, want)
		}
	}
}

func TestThePolicyFollowsTheBatches(t *testing.T) {
	if err := SetBatchPolicy(os.Getpid(), true); err != nil {
		t.Skip(err) // not on this system, or not allowed
	}
	if err := SetBatchPolicy(os.Getpid(), false); err != nil {
		t.Fatal(err)
	}
	p := policyTuner{batches: new(BatchMeter)}
	for _, size := range []int{100, 0, 1, 100, 100, 0} {
		p.batches.Add(size)
		p.look()
		if want := size == 100; HasBatchPolicy() != want || HasDefaultPolicy(os.Getpid()) == want {
			t.Errorf("after a batch of %d it has the batch policy: %v", size, HasBatchPolicy())
		}
	}
}
