package local

import (
	"fmt"
	"os"
	"strconv"
	"syscall"
)

// closeInherited marks all open files above standard error, so that no program that
// is started from now on inherits them. Go opens its own files like that, but not
// those that this process was born with: a node would hold its caller's lock or pipe
// for as long as it lives.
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
			syscall.CloseOnExec(fd) // the one that listed them is closed already, which does no harm
		}
	}
	return nil
}
