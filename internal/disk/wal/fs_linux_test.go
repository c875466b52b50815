package wal

import (
	"syscall"
	"testing"
)

// statfs counts in fragments (Frsize), which may be far smaller than its block size (Bsize).
func TestSpaceCountsFragments(t *testing.T) {
	got := spaceIn(&syscall.Statfs_t{Bsize: 1 << 20, Frsize: 4096, Blocks: 12288, Bfree: 256, Bavail: 256})
	if got != (Space{Used: 47 << 20, Free: 1 << 20}) {
		t.Errorf("spaceIn = %+v, want 47 MiB used and 1 MiB free", got)
	}
}
