package wal_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"paxos/internal/disk/wal"
	"paxos/test/support/testutil"
)

const lockVariable = "WAL_TEST_LOCK"

// TestMain lets the test binary act as a second process, which tries to lock the directory in lockVariable and prints
// the result.
func TestMain(m *testing.M) {
	if dir := os.Getenv(lockVariable); dir != "" {
		_, err := wal.Lock(dir, "acceptor9")
		fmt.Print(err)
		os.Exit(0)
	}
	testutil.ReduceGCFrequency()
	os.Exit(m.Run())
}

func lockFromAnotherProcess(t *testing.T, dir string) string {
	t.Helper()
	self, err := os.Executable()
	testutil.Must(t, err)
	second := exec.Command(self)
	second.Env = append(os.Environ(), lockVariable+"="+dir)
	out, err := second.CombinedOutput()
	testutil.Must(t, err)
	return string(out)
}

func TestLockNamesHolderToSecondProcess(t *testing.T) {
	path := filepath.Join(t.TempDir(), "made", "on", "the", "way")
	first, err := wal.Lock(path, "acceptor1")
	testutil.Must(t, err)
	output := lockFromAnotherProcess(t, path)
	for _, part := range []string{path, "acceptor1", fmt.Sprintf("process %d on", os.Getpid()), "must never share"} {
		if !strings.Contains(output, part) {
			t.Errorf("%q does not say %q", output, part)
		}
	}
	if strings.Contains(output, "acceptor9") {
		t.Errorf("%q names the second process as the holder", output)
	}
	testutil.Must(t, first.Unlock())
	if output := lockFromAnotherProcess(t, path); output != "<nil>" {
		t.Errorf("Lock of an unlocked directory = %s, want nil", output)
	}
	// The second process has exited without Unlock, and the kernel has released its lock.
	again, err := wal.Lock(path, "acceptor1")
	testutil.Must(t, err)
	var held *wal.HeldError
	if _, err := wal.Lock(path, "acceptor2"); !errors.As(err, &held) || !strings.HasPrefix(held.Holder, "acceptor1 ") {
		t.Errorf("second Lock in the same process = %v, want a HeldError", err)
	}
	testutil.Must(t, again.Unlock())
}

func TestLockFailsIfDirectoryCannotBeCreated(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	testutil.Must(t, os.WriteFile(file, nil, 0o600))
	if _, err := wal.Lock(filepath.Join(file, "data"), "acceptor1"); err == nil {
		t.Error("a directory was made inside a file")
	}
}

func TestOpenRefusesTmpfs(t *testing.T) {
	const memory = "/dev/shm"
	if _, err := os.Stat(memory); runtime.GOOS != "linux" || err != nil {
		t.Skip("no tmpfs at a known place")
	}
	var unsafe *wal.UnsafeFileSystemError
	err := wal.CheckFileSystem(memory)
	if !errors.As(err, &unsafe) || unsafe.Kind != "tmpfs" || !strings.Contains(err.Error(), "--allow-unsafe-filesystem") {
		t.Fatalf("CheckFileSystem = %v, want an UnsafeFileSystemError for tmpfs", err)
	}
	path, err := os.MkdirTemp(memory, "wal")
	testutil.Must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(path) })
	if _, err := wal.Open(wal.OS(), path, testBinding, wal.Options{Create: true}, nil); !errors.As(err, &unsafe) {
		t.Errorf("Open = %v, want an UnsafeFileSystemError", err)
	}
	j, err := wal.Open(wal.OS(), path, testBinding,
		wal.Options{Create: true, AllowUnsafeFS: true, SegmentBytes: 4096}, nil)
	testutil.Must(t, err)
	testutil.Must(t, j.Close())
}
