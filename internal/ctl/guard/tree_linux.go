package guard

import (
	"bytes"
	"context"
	"os"
	"slices"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"paxos/internal/base/sleep"
)

// Attributes returns the attributes of a child. The kernel kills the child when the thread that started it ends.
func Attributes(ownGroup bool) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: ownGroup, Pdeathsig: syscall.SIGKILL}
}

// executable returns a path to this program that stays valid even after an upgrade has replaced the file.
func executable() (string, error) { return "/proc/self/exe", nil }

// becomeReaper makes this process the parent of its orphaned descendants, so that none escapes by setsid or by forking
// twice.
func becomeReaper() {
	_ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) // Linux 3.4 and later; needs no privilege
}

type process struct {
	id, group int
	isZombie  bool
}

// descendants returns the descendants of this process, leaving out the processes in except and their descendants.
// Parents come first, so that a shell is killed before it sees its command end and starts the next.
func descendants(except []process) []process {
	if self, _ := os.Readlink("/proc/self"); self != strconv.Itoa(os.Getpid()) {
		return nil // /proc belongs to another PID namespace
	}
	children := map[int][]process{}
	entries, _ := os.ReadDir("/proc") // /proc was readable just above
	for _, entry := range entries {
		id, err := strconv.Atoi(entry.Name())
		if err != nil || slices.ContainsFunc(except, func(p process) bool { return p.id == id }) {
			continue
		}
		// #nosec G304 -- a file of /proc
		stat, _ := os.ReadFile("/proc/" + entry.Name() + "/stat") // the file is gone if its process is
		// The program's name is followed by the state, the parent and the group.
		if fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:]); len(fields) > 2 {
			parent, _ := strconv.Atoi(string(fields[1]))
			group, _ := strconv.Atoi(string(fields[2]))
			children[parent] = append(children[parent], process{id, group, string(fields[0]) == "Z"})
		}
	}
	list := []process{{id: os.Getpid()}}
	for at := 0; at < len(list); at++ {
		list = append(list, children[list[at].id]...)
		delete(children, list[at].id)
	}
	return list[1:]
}

// signal sends a signal once to each process of the tree. It ignores errors: a process may have ended, or belong to
// another user.
func (tree *processTree) signal(s syscall.Signal) {
	if tree.ownGroup {
		_ = syscall.Kill(-tree.pid, s)
	}
	all := descendants(nil)
	if all == nil && !tree.ownGroup {
		_ = syscall.Kill(tree.pid, s)
	}
	for _, p := range all {
		if !tree.ownGroup || p.group != tree.pid {
			_ = syscall.Kill(p.id, s)
		}
	}
}

// awaitProcessGroup does nothing on Linux: the guard adopts all orphans, so reap has already waited for them.
func (tree *processTree) awaitProcessGroup() {}

// adoptOrphans makes this process a reaper. It returns a function that kills all descendants that have appeared since.
func adoptOrphans() (kill func()) {
	becomeReaper()
	earlier := descendants(nil) // children inherited across a shell's exec; they must be spared
	return func() {
		for range sleep.Tries(context.Background(), killPause, time.Second) {
			all := descendants(earlier)
			for _, p := range all {
				_ = syscall.Kill(p.id, syscall.SIGKILL) // the next round finds it again if this fails
			}
			if !slices.ContainsFunc(all, func(p process) bool { return !p.isZombie }) {
				return
			}
		}
	}
}
