package scratch

import (
	"os"

	"golang.org/x/sys/unix"
)

// Free releases the disk blocks of a range that will not be read again. If the file system cannot do that, they are
// released when the file is closed.
func Free(file *os.File, offset, size int64) {
	_ = unix.Fallocate(int(file.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, offset, size)
}
