//go:build unix && !linux

package local

import (
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
)

// inspectProcess returns a process's start time and status, or an error if there is no such process. A zombie is
// Stopped.
func inspectProcess(pid int) (startTime string, status Status, err error) {
	out, err := exec.Command("ps", "-o", "stat=,lstart=", "-p", strconv.Itoa(pid)).Output()
	if err != nil {
		return "", Stopped, fmt.Errorf("ps: %w", err)
	}
	fields := strings.Fields(string(out))
	if len(fields) < 2 {
		return "", Stopped, fmt.Errorf("ps shows no process %d", pid)
	}
	startTime = strings.Join(fields[1:], "-")
	switch fields[0][0] {
	case 'T':
		return startTime, Paused, nil
	case 'Z':
		return startTime, Stopped, nil
	}
	return startTime, Running, nil
}

// processAttrs starts a node's process in its own session, so that a terminal's Ctrl-C or hang-up does not reach it.
// Its argument, which asks that the node be killed when its parent ends, is ignored: only Linux can do that.
func processAttrs(bool) *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }

// clusterAt returns "": only on Linux can it find the local cluster that listens on an address.
func clusterAt(string) string { return "" }
