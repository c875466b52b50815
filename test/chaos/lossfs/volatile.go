//go:build linux

package lossfs

import (
	"io"
	"sync"
	"time"
)

// delaySync delays a sync on a slow disk. It returns false if the power fails meanwhile, in which case nothing is
// synced.
func (d *Disk) delaySync() bool {
	if slow := time.Duration(d.syncDelay.Load()); slow > 0 {
		<-time.After(slow)
	}
	return d.hasPower()
}

// volatileFile is a file that is not kept over a crash. It implements wal.File.
type volatileFile struct {
	mu   sync.Mutex
	data []byte
}

func (s *volatileFile) truncate(size int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.data = append(s.data, make([]byte, max(0, size-len(s.data)))...)[:size]
}

// ReadAt implements wal.File.
func (s *volatileFile) ReadAt(p []byte, off int64) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := copy(p, s.data[min(int(off), len(s.data)):])
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// WriteAt implements wal.File.
func (s *volatileFile) WriteAt(p []byte, off int64) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.data = append(s.data, make([]byte, max(0, int(off)+len(p)-len(s.data)))...)
	return copy(s.data[off:], p), nil
}

// Size implements wal.File.
func (s *volatileFile) Size() (int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return int64(len(s.data)), nil
}

// Sync implements wal.File.
func (*volatileFile) Sync() error { return nil }

// SyncData implements wal.File.
func (*volatileFile) SyncData() error { return nil }

// Close implements wal.File.
func (*volatileFile) Close() error { return nil }
