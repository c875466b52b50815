//go:build unix && !linux

package guard

import (
	"os"
	"syscall"
	"time"
)

// Attributes returns the attributes of a child. Only Linux can tie the child to this process's life.
func Attributes(ownGroup bool) *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: ownGroup} }

func executable() (string, error) { return os.Executable() }

// becomeReaper does nothing: only Linux lets a process adopt its orphaned descendants.
func becomeReaper() {}

func adoptOrphans() (kill func()) { return func() {} }

// signal sends a signal to the program, and to its process group if it has one. Sending fails if they have ended.
func (tree *processTree) signal(s syscall.Signal) {
	if tree.ownGroup {
		_ = syscall.Kill(-tree.pid, s)
	} else {
		_ = syscall.Kill(tree.pid, s)
	}
}

// awaitProcessGroup waits for the rest of the program's process group.
func (tree *processTree) awaitProcessGroup() {
	for tree.ownGroup && syscall.Kill(-tree.pid, 0) == nil {
		<-time.After(killPause)
	}
}
