package guard

import (
	"bytes"
	"os"
	"slices"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Attributes returns the attributes of a child. The kernel kills the child when the thread that started it ends.
func Attributes(ownGroup bool) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: ownGroup, Pdeathsig: syscall.SIGKILL}
}

// executable returns a path that holds even after an upgrade has replaced the file.
func executable() (string, error) { return "/proc/self/exe", nil }

// becomeReaper makes this process the parent of its orphaned descendants, so that none escapes by setsid or by forking
// twice.
func becomeReaper() {
	_ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) // it exists since Linux 3.4, and needs no right
}

type process struct {
	id, group int
	isZombie  bool
}

// descendants returns the descendants of this process, except for some and their own descendants. Parents come first,
// so that a shell is killed before it sees its command end and starts the next.
func descendants(except []process) []process {
	if self, _ := os.Readlink("/proc/self"); self != strconv.Itoa(os.Getpid()) {
		return nil // /proc has the numbers of another namespace
	}
	children := map[int][]process{}
	entries, _ := os.ReadDir("/proc") // it has just been read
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

// signal sends a signal once to each member. Sending fails if the member has ended, or belongs to another user.
func (f *family) signal(s syscall.Signal) {
	if f.ownGroup {
		_ = syscall.Kill(-f.leader, s)
	}
	all := descendants(nil)
	if all == nil && !f.ownGroup {
		_ = syscall.Kill(f.leader, s)
	}
	for _, p := range all {
		if !f.ownGroup || p.group != f.leader {
			_ = syscall.Kill(p.id, s)
		}
	}
}

// awaitStrays waits for the members that are not descendants any more. A reaper has none.
func (f *family) awaitStrays() {}

// adoptOrphans makes this process a reaper. It returns a function that kills the descendants that are new by then.
func adoptOrphans() (kill func()) {
	becomeReaper()
	earlier := descendants(nil) // a shell may have left children to it by exec
	return func() {
		for pause := killPause; ; pause = min(2*pause, time.Second) {
			all := descendants(earlier)
			for _, p := range all {
				_ = syscall.Kill(p.id, syscall.SIGKILL) // the next round finds it again if this fails
			}
			if !slices.ContainsFunc(all, func(p process) bool { return !p.isZombie }) {
				return
			}
			<-time.After(pause)
		}
	}
}
