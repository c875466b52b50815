package local

import (
	"errors"
	"io/fs"
	"path/filepath"

	"paxos/internal/disk/wal"
)

// OnOverlay reports whether the cluster's directory is, or would be made, on a container's own file system.
func (c *Cluster) OnOverlay() bool {
	dir := c.Dir()
	err := wal.CheckFileSystem(dir)
	for errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
		err = wal.CheckFileSystem(dir)
	}
	var unsafe *wal.UnsafeFileSystemError
	return errors.As(err, &unsafe) && unsafe.Kind == "overlayfs"
}
