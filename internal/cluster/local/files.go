package local

import (
	"fmt"
	"os"
	"strconv"
	"syscall"
)

// closeInherited sets close-on-exec on all open files above standard error. Go does that for the files that it opens,
// but not for files that this process inherited. A node would otherwise hold its caller's lock or pipe for as long as
// it runs.
func closeInherited() error {
	entries, err := os.ReadDir("/proc/self/fd") // Linux
	if err != nil {
		entries, err = os.ReadDir("/dev/fd")
	}
	if err != nil {
		return fmt.Errorf("the open files of this process cannot be listed: %w", err)
	}
	for _, e := range entries {
		if fd, err := strconv.Atoi(e.Name()); err == nil && fd > 2 {
			syscall.CloseOnExec(fd) // ReadDir's own descriptor is closed already, which is harmless
		}
	}
	return nil
}
