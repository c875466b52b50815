//go:build unix

package newfile

import (
	"io/fs"
	"os"
	"syscall"
)

// keepOwner sets the owner and group of f to those of the file that it replaces, if this process may. Otherwise a node
// could not read a key that root has renewed.
func keepOwner(f *os.File, old fs.FileInfo) {
	if stat, ok := old.Sys().(*syscall.Stat_t); ok {
		_ = f.Chown(int(stat.Uid), int(stat.Gid))
	}
}
