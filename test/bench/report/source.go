package report

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"paxos/test/support/tool"
)

// Source records how and where results were measured, so that others can repeat them.
type Source struct {
	Command string  `json:"command"`
	Commit  string  `json:"commit"`
	Date    string  `json:"date"`
	Machine Machine `json:"machine"`
}

// Machine describes the host on which figures were measured.
type Machine struct {
	Cores  int    `json:"cores"`
	Memory string `json:"memory"`
	Kernel string `json:"kernel"`
	Go     string `json:"go"`
	Disk   string `json:"file_system"`
	// SyscallCost is the cost of a system call, which may be ten times higher in a virtual machine. It matters most for
	// many small requests.
	SyscallCost string `json:"system_call,omitempty"`
}

// String describes the machine in one line.
func (m Machine) String() string {
	line := fmt.Sprintf("%d cores, %s of memory, %s, %s, %s", m.Cores, m.Memory, m.Disk, m.Kernel, m.Go)
	if m.SyscallCost != "" {
		line += ", " + m.SyscallCost + " for a system call"
	}
	return line
}

// syscallCost measures the cheapest system call. It takes the minimum of some rounds, because noise only adds time.
func syscallCost() time.Duration {
	const rounds, calls = 20, 2000
	least := time.Duration(math.MaxInt64)
	for range rounds {
		begin := time.Now()
		for range calls {
			syscall.Getppid()
		}
		least = min(least, time.Since(begin)/calls)
	}
	return least
}

// ThisMachine describes the machine, with the disk that dir is on.
func ThisMachine(dir string) (Machine, error) {
	m := Machine{Cores: runtime.NumCPU(), Go: runtime.Version(), Memory: "?", Kernel: "?"}
	m.SyscallCost = fmt.Sprintf("%.2f µs", syscallCost().Seconds()*1e6)
	if release, err := os.ReadFile("/proc/sys/kernel/osrelease"); err == nil {
		m.Kernel = runtime.GOOS + " " + strings.TrimSpace(string(release))
	}
	if info, err := os.ReadFile("/proc/meminfo"); err == nil {
		if fields := strings.Fields(string(info)); len(fields) > 1 && fields[0] == "MemTotal:" {
			if kb, err := strconv.Atoi(fields[1]); err == nil {
				m.Memory = fmt.Sprintf("%.0f GiB", float64(kb)/(1<<20))
			}
		}
	}
	disk, err := FileSystem(dir)
	m.Disk = disk
	return m, err
}

// ErrNoDisk means that a directory is in memory: nothing there is durable.
var ErrNoDisk = errors.New("no disk")

// FileSystem names a directory's file system. It returns ErrNoDisk for one in memory.
func FileSystem(dir string) (string, error) {
	var st syscall.Statfs_t
	if err := syscall.Statfs(dir, &st); err != nil {
		return "", fmt.Errorf("%s: %w", dir, err)
	}
	// The cases are the magic numbers of statfs(2). The first two are tmpfs and ramfs.
	switch uint32(st.Type) {
	case 0x01021994, 0x858458f6:
		return "", fmt.Errorf("%s is on a file system in memory (%w): what is measured is mostly what a disk does; give -dir a directory on one", dir, ErrNoDisk)
	case 0xef53:
		return "ext4", nil
	case 0x58465342:
		return "xfs", nil
	case 0x9123683e:
		return "btrfs", nil
	case 0x794c7630:
		return "overlayfs", nil
	case 0x2fc12fc1:
		return "zfs", nil
	}
	return fmt.Sprintf("file system %#x", uint32(st.Type)), nil
}

// File is the content of a results file.
type File struct {
	Rows []Comparison `json:"rows"`
}

// Read reads a results file. A missing file counts as empty.
func Read(path string) (f File, err error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return f, nil
	}
	if err != nil {
		return f, err
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&f); err != nil {
		return f, fmt.Errorf("%s is no file of the bench: %w", path, err)
	}
	return f, nil
}

// Put replaces the comparison (row) that has c's name, or adds c.
func (f *File) Put(c Comparison) {
	if i := slices.IndexFunc(f.Rows, func(o Comparison) bool { return o.Name == c.Name }); i >= 0 {
		f.Rows[i] = c
		return
	}
	f.Rows = append(f.Rows, c)
}

// Write writes the file atomically.
func (f File) Write(path string) error {
	text, err := json.Marshal(f)
	if err != nil {
		return err
	}
	text = bytes.ReplaceAll(text, []byte(`{"row":`), []byte("\n"+`{"row":`)) // one line for each row
	return tool.ReplaceFile(path, append(text, '\n'))
}
