package wal

import (
	"syscall"
	"testing"
)

func TestSpaceCountsFragments(t *testing.T) {
	got := spaceIn(&syscall.Statfs_t{Bsize: 1 << 20, Frsize: 4096, Blocks: 12288, Bfree: 256, Bavail: 256})
	if got != (Space{Used: 47 << 20, Free: 1 << 20}) {
		t.Errorf("a volume of 48 MiB has %+v", got)
	}
}
