package keys

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
)

// groupRuns reports whether a process group has a member that has not ended. Zombies do not count, because the first
// process of a container may never collect them.
func groupRuns(group int) bool {
	if syscall.Kill(-group, 0) != nil {
		return false
	}
	files, _ := filepath.Glob("/proc/[0-9]*/stat") // the pattern is valid
	return len(files) == 0 || slices.ContainsFunc(files, func(file string) bool {
		stat, _ := os.ReadFile(file) // #nosec G304 -- a file of /proc, which is gone if its process is
		// The program's name is followed by the state, the parent and the group.
		fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
		return len(fields) > 2 && string(fields[0]) != "Z" && string(fields[2]) == strconv.Itoa(group)
	})
}
