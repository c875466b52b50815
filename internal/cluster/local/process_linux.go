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

// bootID returns the id of this boot of the host. Start times in /proc count from the boot, so they are unique only
// with it.
var bootID = sync.OnceValue(func() string {
	text, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return "unknown"
	}
	return strings.TrimSpace(string(text))
})

// inspectProcess returns a process's start time and status, or an error if there is no such process. A zombie is
// Stopped.
func inspectProcess(pid int) (startTime string, status Status, err error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return "", Stopped, err
	}
	// The second field is the program's name in parentheses, and may contain any character.
	end := bytes.LastIndexByte(text, ')')
	fields := strings.Fields(string(text[end+1:]))
	const state, threads, started = 0, 17, 19 // fields 3, 20 and 22 of proc(5)
	if end < 0 || len(fields) <= started {
		return "", Stopped, fmt.Errorf("cannot parse /proc/%d/stat: %q", pid, text)
	}
	startTime = fields[started] + "@" + bootID()
	switch fields[state] {
	case "T", "t":
		return startTime, Paused, nil
	case "Z", "X", "x":
		// The threads of a killed process end one by one. The main thread may end first, but sockets close only with
		// the last. Use the count of threads: a listing of /proc/PID/task can miss some while others end.
		if n, _ := strconv.Atoi(fields[threads]); n > 1 {
			return startTime, Running, nil
		}
		return startTime, Stopped, nil
	}
	return startTime, Running, nil
}

// processAttrs returns the attributes of a node's process, which keep a terminal's Ctrl-C or hang-up from reaching it.
// An attached node stays in its parent's session: Linux shares the processors among sessions, so ten nodes in ten
// sessions would starve their parent.
func processAttrs(attached bool) *syscall.SysProcAttr {
	if attached {
		return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	}
	return &syscall.SysProcAttr{Setsid: true}
}

// clusterAt returns the directory of the local cluster that has a node listening on address, or "". It relies on a
// node's working directory being its cluster's directory.
func clusterAt(address string) string {
	ownNetwork, _ := os.Readlink("/proc/self/ns/net")
	cmdlines, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, cmdline := range cmdlines {
		text, err := os.ReadFile(cmdline)
		words := strings.Split(string(text), "\x00")
		at := slices.Index(words, address)
		if err != nil || at < 1 || words[at-1] != "--listen" && words[at-1] != "--gossip-listen" {
			continue
		}
		process := filepath.Dir(cmdline)
		dir, err := os.Readlink(process + "/cwd")
		if net, _ := os.Readlink(process + "/ns/net"); err != nil || net != ownNetwork {
			continue
		}
		if _, found, err := LoadOptions(dir); found && err == nil {
			return dir
		}
	}
	return ""
}
