//go:build full

package integration

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxos/paxos"
)

// skipWithoutProc skips the test if there is no /proc.
func skipWithoutProc(t *testing.T) {
	t.Helper()
	if _, err := os.Stat("/proc/self/stat"); err != nil {
		t.Skip("!!! there is no /proc here: figures of processes are NOT tested")
	}
}

// clockTick is the unit of /proc/PID/stat (USER_HZ, 100 on every Linux).
const clockTick = 10 * time.Millisecond

// cpuTime returns the processor time that a node's process has used since its start.
func (c *cluster) cpuTime(id paxos.NodeID) time.Duration {
	c.t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", c.State(id).PID))
	c.must(err)
	// The second field is a name in parentheses, which may hold anything.
	fields := strings.Fields(string(text[strings.LastIndexByte(string(text), ')')+1:]))
	var sum time.Duration
	for _, field := range fields[11:13] { // utime and stime
		n, err := strconv.ParseInt(field, 10, 64)
		c.must(err)
		sum += time.Duration(n) * clockTick
	}
	return sum
}

// totalCPUTime returns the total processor time of the nodes.
func (c *cluster) totalCPUTime(ids ...paxos.NodeID) (sum time.Duration) {
	for _, id := range ids {
		sum += c.cpuTime(id)
	}
	return sum
}

// residentBytes returns the resident memory of a node's process in bytes, or 0 if it is not running.
func (c *cluster) residentBytes(id paxos.NodeID) int64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", c.State(id).PID))
	if err != nil {
		return 0
	}
	for line := range strings.Lines(string(text)) {
		if rest, ok := strings.CutPrefix(line, "VmRSS:"); ok {
			n, _ := strconv.ParseInt(strings.Fields(rest)[0], 10, 64)
			return n << 10
		}
	}
	return 0
}

// diskBytes returns the disk space of a node's data directory in bytes. If there are more than two snapshots, it omits
// the oldest. That snapshot is removed once the newest is written, and a sample sees it only by chance.
func (c *cluster) diskBytes(id paxos.NodeID) (sum int64) {
	var snapshots []int64 // by name, and so by slot
	_ = filepath.WalkDir(c.DataDir(id), func(_ string, d fs.DirEntry, err error) error {
		if err != nil {
			return nil // it was removed meanwhile
		}
		if info, err := d.Info(); err == nil && !d.IsDir() {
			size := info.Sys().(*syscall.Stat_t).Blocks * 512
			if sum += size; strings.Contains(d.Name(), ".snapshot") {
				snapshots = append(snapshots, size)
			}
		}
		return nil
	})
	if len(snapshots) > 2 {
		sum -= snapshots[0]
	}
	return sum
}

// megabytes formats a size for the log.
func megabytes(n int64) string { return fmt.Sprintf("%.1f MB", float64(n)/1e6) }
