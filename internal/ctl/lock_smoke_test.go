//go:build full

package ctl

import (
	"bytes"
	"fmt"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// On Linux a command does not outlive the paxosctl that holds its lock.
func TestACommandDiesWithItsLock(t *testing.T) {
	if _, err := os.Stat("/proc/self/stat"); err != nil {
		t.Skip("only Linux ties a process to its parent")
	}
	var gone atomic.Bool
	at, _ := locks(t, gone.Load)
	m := &machine{t, t.TempDir(), "0"}
	cmd, _, _ := m.command("lock", "l", "--endpoints", at, "--", "sh", "-c", "echo $$; exec sleep 300")
	cmd.Stdout = nil
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var pid int
	if _, err := fmt.Fscan(out, &pid); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Process.Kill()
	for end := time.Now().Add(20 * time.Second); running(pid); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			_ = syscall.Kill(pid, syscall.SIGKILL)
			t.Fatal("the command goes on")
		}
	}
	_ = cmd.Wait()
}

// running reports whether a process is there, and not only its remains.
func running(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return false
	}
	_, state, _ := bytes.Cut(stat, []byte(") "))
	return !bytes.HasPrefix(state, []byte("Z"))
}
