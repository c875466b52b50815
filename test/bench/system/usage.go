package system

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Usage is the resource use of processes. Times and bytes are totals since their start; memory is the current value.
type Usage struct {
	CPU       float64 // seconds, user and system, all threads
	Written   int64   // bytes that went to disks
	Memory    int64   // bytes that are resident
	PSS       int64   // the same, with a page that several processes share divided among them (PSS)
	Anonymous int64   // the resident bytes that are not pages of files
	Peak      int64   // the sum of each process's peak resident bytes since ResetPeak
}

// MeasureUsage returns the total resource use of processes.
func MeasureUsage(pids []int) (Usage, error) {
	var sum Usage
	for _, pid := range pids {
		usage, err := readUsage(pid)
		if err != nil {
			return sum, fmt.Errorf("process %d: %w", pid, err)
		}
		sum.CPU += usage.CPU
		sum.Written += usage.Written
		sum.Memory += usage.Memory
		sum.PSS += usage.PSS
		sum.Anonymous += usage.Anonymous
		sum.Peak += usage.Peak
	}
	return sum, nil
}

func readUsage(pid int) (usage Usage, err error) {
	// This is the clock that clock_getcpuclockid(3) returns. /proc/PID/stat counts in steps of 10 ms, which is
	// too coarse for an idle server.
	var spent unix.Timespec
	if err := unix.ClockGettime(int32(^pid<<3|2), &spent); err != nil {
		return usage, fmt.Errorf("read its CPU clock: %w", err)
	}
	usage.CPU = time.Duration(spent.Nano()).Seconds()
	if usage.Written, err = readProcNumber(pid, "io", "write_bytes:", 1); err != nil {
		return usage, err
	}
	if usage.Memory, err = readProcNumber(pid, "status", "VmRSS:", 1024); err != nil {
		return usage, err
	}
	if usage.PSS, err = readProcNumber(pid, "smaps_rollup", "Pss:", 1024); err != nil {
		return usage, err
	}
	if usage.Anonymous, err = readProcNumber(pid, "status", "RssAnon:", 1024); err != nil {
		return usage, err
	}
	usage.Peak, err = readProcNumber(pid, "status", "VmHWM:", 1024)
	usage.Peak = max(usage.Peak, usage.Memory) // Linux does not record the peak before it reclaims pages
	return usage, err
}

// readProcNumber returns the number that follows a name in a process's file in /proc.
func readProcNumber(pid int, file, name string, unit int64) (int64, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(text)) {
		if rest, ok := strings.CutPrefix(line, name); ok && len(strings.Fields(rest)) > 0 {
			n, err := strconv.ParseInt(strings.Fields(rest)[0], 10, 64)
			return n * unit, err
		}
	}
	return 0, fmt.Errorf("its %s says no %s", file, name)
}

// ResetPeak resets the peak memory of processes to their current use.
func ResetPeak(pids []int) error {
	for _, pid := range pids {
		// Writing 5 resets only the peak: see clear_refs in proc(5).
		if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0o200); err != nil {
			return fmt.Errorf("process %d: %w", pid, err)
		}
	}
	return nil
}
