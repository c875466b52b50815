package tuning

import (
	"errors"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// maxPasses bounds how often Yield goes through the threads of the process.
const maxPasses = 16

// Yield permanently raises the nice value of this process to 10. When processors are scarce, other processes then get
// about ten times as much time.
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
			// The system call returns 20 minus the nice value.
			if now, err := unix.Getpriority(unix.PRIO_PROCESS, id); err != nil || now <= 20-niceValue {
				continue // the thread has ended, or already has that nice value
			}
			if err := unix.Setpriority(unix.PRIO_PROCESS, id, niceValue); err != nil && !errors.Is(err, unix.ESRCH) {
				return err
			}
			changed = true
		}
		if !changed {
			return nil // new threads inherit the nice value
		}
	}
	return errors.New("cannot change the nice value of all threads")
}

const niceValue = 10
