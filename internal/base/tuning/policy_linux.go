package tuning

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

// maxPasses bounds how often the threads of a process are looked through.
const maxPasses = 16

// SetBatchPolicy gives a process SCHED_BATCH, or the default policy again. With
// SCHED_BATCH a thread that is woken does not interrupt the one that runs. Threads
// with another policy keep it, and all keep their nice value; a new thread has the
// policy of the one that starts it.
func SetBatchPolicy(pid int, on bool) error {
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

// HasDefaultPolicy reports whether the first thread of a process has the default
// policy. A process that was started with another one shall keep it.
func HasDefaultPolicy(pid int) bool {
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
		if err != nil && !errors.Is(err, unix.ESRCH) { // else it has ended
			return false, fmt.Errorf("the policy of thread %d: %w", id, err)
		}
	}
	return changed, nil
}

// Yield raises the nice value of this process to 10 for good: where processors are
// scarce, others get about ten times as much.
func Yield() error {
	for range maxPasses {
		threads, err := os.ReadDir("/proc/self/task")
		if err != nil {
			return err
		}
		changed := false
		for _, t := range threads {
			id, err := strconv.Atoi(t.Name())
			if err != nil {
				return err
			}
			// The system call gives 20 less the nice value.
			if now, err := unix.Getpriority(unix.PRIO_PROCESS, id); err != nil || now <= 20-yielding {
				continue // it has ended, or yields already
			}
			if err := unix.Setpriority(unix.PRIO_PROCESS, id, yielding); err != nil && !errors.Is(err, unix.ESRCH) {
				return err
			}
			changed = true
		}
		if !changed {
			return nil // a new thread has the value of the one that starts it
		}
	}
	return errors.New("cannot change the nice value of all threads")
}

const yielding = 10
