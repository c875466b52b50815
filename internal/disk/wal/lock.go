package wal

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

const lockName = "LOCK"

// Unlocker is an exclusive lock on a data directory.
type Unlocker interface{ Unlock() error }

// dirLock is the operating system's lock, which the kernel releases when the process exits for any reason.
type dirLock struct{ file *os.File }

// Lock locks a data directory for this process, and creates the directory if it is missing. who is the node's id. If
// the directory is already locked, Lock returns a *HeldError that names the holder's id, process and host.
func Lock(dir string, who string) (Unlocker, error) {
	if err := makeDir(filepath.Clean(dir)); err != nil {
		return nil, fmt.Errorf("data directory %s: %w", dir, err)
	}
	f, err := os.OpenFile(filepath.Join(dir, lockName), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("data directory %s: %w", dir, err)
	}
	if err := acquireFlock(f, dir, who); err != nil {
		_ = f.Close()
		return nil, err
	}
	return &dirLock{f}, nil
}

func acquireFlock(f *os.File, dir, who string) error {
	err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return &HeldError{Dir: dir, Holder: readHolder(f)}
	}
	if err != nil {
		return fmt.Errorf("data directory %s: flock: %w", dir, err)
	}
	host, err := os.Hostname()
	if err != nil {
		host = "unknown"
	}
	// The file is never removed, or one process could lock the old file while another locks a new file. Its text is
	// only for error messages; the lock itself is the flock.
	line := fmt.Appendf(nil, "%s (process %d on host %s)\n", who, os.Getpid(), host)
	if err := f.Truncate(0); err != nil {
		return err
	}
	if _, err = f.WriteAt(line, 0); NoSpace(err) {
		return nil // a full disk must not prevent a start
	}
	return err
}

func readHolder(f *os.File) string {
	text, err := io.ReadAll(io.LimitReader(f, 512))
	if line := strings.TrimSpace(string(text)); err == nil && line != "" {
		return line
	}
	return "another process"
}

// Unlock releases the lock.
func (l *dirLock) Unlock() error { return l.file.Close() }
