package tuning

import (
	"errors"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// maxPasses bounds how often the threads of a process are looked through.
const maxPasses = 16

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
