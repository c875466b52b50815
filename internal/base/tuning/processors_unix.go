//go:build unix

package tuning

import (
	"bytes"
	"os"
	"strconv"
	"syscall"
	"time"
)

// readUsage returns the current usage. If /proc/stat is not readable, it assumes that one processor of the machine is
// idle.
func readUsage() (usage, bool) {
	var r syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &r) != nil {
		return usage{}, false
	}
	u := usage{at: time.Now(), used: time.Duration(r.Utime.Nano() + r.Stime.Nano() + blockedNanos.Load())}
	u.idle = time.Duration(u.at.UnixNano())
	if b, err := os.ReadFile("/proc/stat"); err == nil {
		if idle, ok := parseIdle(b); ok {
			u.idle = idle
		}
	}
	return u, true
}

// userTick is the unit of /proc/stat (USER_HZ, proc(5)).
const userTick = time.Second / 100

// parseIdle reads how long all processors were idle, or waited for a disk, since the
// machine started.
func parseIdle(stat []byte) (time.Duration, bool) {
	line, _, _ := bytes.Cut(stat, []byte{'\n'})
	fields := bytes.Fields(line)
	if len(fields) < 6 || string(fields[0]) != "cpu" {
		return 0, false
	}
	idle, err := strconv.ParseInt(string(fields[4]), 10, 64)
	if err != nil {
		return 0, false
	}
	waits, err := strconv.ParseInt(string(fields[5]), 10, 64)
	return time.Duration(idle+waits) * userTick, err == nil
}

// fileLimit returns how many files this process may have open, or 0 if that is unknown.
func fileLimit() int64 {
	var l syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l) != nil {
		return 0
	}
	return int64(min(l.Cur, 1<<30))
}
