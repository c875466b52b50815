package local

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
)

// bootID tells one boot of the machine from the next: times in /proc count
// from the boot.
var bootID = sync.OnceValue(func() string {
	text, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return "unknown"
	}
	return strings.TrimSpace(string(text))
})

// look gives when a process was born and what it is doing; an error when there
// is none of that number. One that has ended and waits for its parent is gone.
func look(pid int) (birth string, status Status, err error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return "", Stopped, err
	}
	// The second field is the program's name in brackets, with anything in it.
	end := bytes.LastIndexByte(text, ')')
	fields := strings.Fields(string(text[end+1:]))
	const state, threads, started = 0, 17, 19 // fields 3, 20 and 22 of proc(5)
	if end < 0 || len(fields) <= started {
		return "", Stopped, fmt.Errorf("cannot parse /proc/%d/stat: %q", pid, text)
	}
	birth = fields[started] + "@" + bootID()
	switch fields[state] {
	case "T", "t":
		return birth, Paused, nil
	case "Z", "X", "x":
		// The threads of a killed process end one after the other, and its
		// first one may be the first to go: sockets close with the last.
		// A listing of /proc/PID/task can miss threads while others end.
		if n, _ := strconv.Atoi(fields[threads]); n > 1 {
			return birth, Running, nil
		}
		return birth, Stopped, nil
	}
	return birth, Running, nil
}

// apart returns how a node's process is started, so that no terminal's Ctrl-C or hang-up reaches it. An attached node
// stays in its parent's session: Linux shares the processors among sessions, so ten nodes in ten sessions would starve
// their parent.
func apart(attached bool) *syscall.SysProcAttr {
	if attached {
		return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	}
	return &syscall.SysProcAttr{Setsid: true}
}

// clusterAt gives the directory of the local cluster one of whose nodes listens on an
// address, "" if it is no such node: nodes run in their cluster's directory.
func clusterAt(address string) string {
	own, _ := os.Readlink("/proc/self/ns/net")
	lines, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, line := range lines {
		text, err := os.ReadFile(line)
		words := strings.Split(string(text), "\x00")
		at := slices.Index(words, address)
		if err != nil || at < 1 || words[at-1] != "--listen" && words[at-1] != "--gossip-listen" {
			continue
		}
		process := filepath.Dir(line)
		dir, err := os.Readlink(process + "/cwd")
		if net, _ := os.Readlink(process + "/ns/net"); err != nil || net != own {
			continue
		}
		if _, found, err := Saved(dir); found && err == nil {
			return dir
		}
	}
	return ""
}
