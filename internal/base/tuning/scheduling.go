package tuning

import (
	"os"
	"sync/atomic"
)

// While many ask at once and all processors are in use, it saves work not to be
// woken for each of them: others finish meanwhile, more comes, and one turn, one
// write and one sync are for all of it. While few ask, a process that is not woken
// at once only waits. So the policy is SCHED_BATCH while commands or reads come in
// large batches. The limits are mean sizes, as each command or read sees them.
const (
	beginBatches = 12
	endBatches   = 6
)

// policyTuner adapts the scheduling policy of this process.
type policyTuner struct {
	batches *BatchMeter
	refused bool // by the kernel: some containers may not change it
}

var hasBatchPolicy atomic.Bool

// HasBatchPolicy reports whether this process has SCHED_BATCH from Start.
func HasBatchPolicy() bool { return hasBatchPolicy.Load() }

func (p *policyTuner) look() {
	has := hasBatchPolicy.Load()
	should := needsBatchPolicy(has, p.batches.TakeMean())
	if should == has || p.refused {
		return
	}
	if SetBatchPolicy(os.Getpid(), should) == nil {
		hasBatchPolicy.Store(should)
	} else if should {
		p.refused = true
		_ = SetBatchPolicy(os.Getpid(), false) // for threads that it changed
	}
}

func needsBatchPolicy(has bool, mean float64) bool {
	if has {
		return mean >= endBatches
	}
	return mean >= beginBatches
}
