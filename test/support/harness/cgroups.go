package harness

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"paxos/test/support/testutil"
)

// MemoryCgroups creates a cgroup, v1 or v2. It returns a shell command that moves its shell into a new child of that
// cgroup, with the given memory limit and no swap. The test fails if the kernel kills a process there.
func MemoryCgroups(t testing.TB, bytes int) (enter string) {
	ownCgroups, err := os.ReadFile("/proc/self/cgroup")
	testutil.Must(t, err)
	parent, limit, events := "/sys/fs/cgroup", "memory.max", "memory.events"
	noSwap := "{ [ ! -e $g/memory.swap.max ] || echo 0 >$g/memory.swap.max; }"
	v1 := regexp.MustCompile(`(?m)^\d+:memory:(.*)$`).FindSubmatch(ownCgroups)
	if v1 != nil {
		parent, limit, events = "/sys/fs/cgroup/memory"+string(v1[1]), "memory.limit_in_bytes", "memory.oom_control"
		noSwap = "echo 0 >$g/memory.swappiness"
	}
	dir, err := os.MkdirTemp(parent, "paxos-test-")
	if err != nil {
		t.Fatalf("this test needs root, and cgroups with the memory controller: %v", err)
	}
	t.Cleanup(func() { removeCgroups(t, dir, events) })
	if v1 == nil {
		testutil.Must(t, os.WriteFile(filepath.Join(dir, "cgroup.subtree_control"), []byte("+memory"), 0o600))
	}
	return fmt.Sprintf(`g=%q/$$ && mkdir $g && echo %d >$g/%s && %s && echo $$ >$g/cgroup.procs`,
		dir, bytes, limit, noSwap)
}

func removeCgroups(t testing.TB, dir, events string) {
	files, err := filepath.Glob(filepath.Join(dir, "*", events))
	testutil.Must(t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil || !strings.Contains(string(text), "oom_kill 0\n") {
			t.Errorf("the kernel has killed a machine for lack of memory: %s: %q, %v", file, text, err)
		}
		testutil.Must(t, Until(context.Background(), 3*time.Minute, "remove "+filepath.Dir(file), func() bool {
			return os.Remove(filepath.Dir(file)) == nil // it is busy until all threads have exited
		}))
	}
	testutil.Must(t, os.Remove(dir))
}

// LimitCPU limits a process that runs in MemoryCgroups to some thousandths of a processor, until lift is called.
func LimitCPU(t testing.TB, pid, thousandths int) (lift func()) {
	write := func(dir, file string, value any) {
		testutil.Must(t, os.WriteFile(filepath.Join(dir, file), fmt.Append(nil, value), 0o600))
	}
	const v1 = "/sys/fs/cgroup/cpu"
	if dir, err := os.MkdirTemp(v1, "paxos-test-"); err == nil {
		write(dir, "cpu.cfs_quota_us", 100*thousandths)
		write(dir, "cgroup.procs", pid)
		return func() {
			write(v1, "cgroup.procs", pid)
			testutil.Must(t, os.Remove(dir))
		}
	}
	own, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	testutil.Must(t, err)
	dir := "/sys/fs/cgroup" + strings.TrimSpace(strings.TrimPrefix(string(own), "0::"))
	write(filepath.Dir(dir), "cgroup.subtree_control", "+cpu")
	write(dir, "cpu.max", 100*thousandths)
	return func() { write(dir, "cpu.max", "max") }
}
