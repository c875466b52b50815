package load

import (
	"errors"
	"fmt"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// The policies of sched(7) for work that is not urgent.
const (
	defaultPolicy = 0 // SCHED_OTHER, which x/sys lacks
	batchPolicy   = unix.SCHED_BATCH
)

// maxPasses bounds how often setBatchPolicy scans the threads of a process.
const maxPasses = 16

// setBatchPolicy switches a process to SCHED_BATCH, or back to the default policy. Under SCHED_BATCH a thread that
// wakes up does not preempt the running thread. Threads with any other policy keep it, and all keep their nice value. A
// new thread inherits the policy of its creator.
func setBatchPolicy(pid int, on bool) error {
	from, to := uint32(defaultPolicy), uint32(batchPolicy)
	if !on {
		from, to = to, from
	}
	for range maxPasses {
		changed, err := changePolicy(pid, from, to)
		if err != nil || !changed {
			return err
		}
		// A thread that was not changed yet may have started another meanwhile.
	}
	return errors.New("cannot change the policy of all threads")
}

// hasDefaultPolicy reports whether the main thread of a process has the default policy.
func hasDefaultPolicy(pid int) bool {
	attr, err := unix.SchedGetAttr(pid, 0)
	return err == nil && attr.Policy == defaultPolicy
}

// changePolicy changes all threads of a process that have the policy from.
func changePolicy(pid int, from, to uint32) (changed bool, err error) {
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	if err != nil {
		return false, err
	}
	for _, t := range threads {
		id, err := strconv.Atoi(t.Name())
		if err != nil {
			return false, err
		}
		attr, err := unix.SchedGetAttr(id, 0)
		if err == nil && attr.Policy == from {
			attr.Policy = to
			err, changed = unix.SchedSetAttr(id, attr, 0), true
		}
		if err != nil && !errors.Is(err, unix.ESRCH) { // ESRCH means that the thread has exited
			return false, fmt.Errorf("the policy of thread %d: %w", id, err)
		}
	}
	return changed, nil
}
