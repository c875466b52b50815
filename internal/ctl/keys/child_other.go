//go:build unix && !linux

package keys

import "syscall"

// groupRuns reports whether a process group has a member.
func groupRuns(group int) bool { return syscall.Kill(-group, 0) == nil }
