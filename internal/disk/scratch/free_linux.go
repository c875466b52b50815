package scratch

import (
	"os"

	"golang.org/x/sys/unix"
)

// Free returns the blocks of a range that nobody will read again. If the file system cannot, closing the file does.
func Free(file *os.File, offset, size int64) {
	_ = unix.Fallocate(int(file.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, offset, size)
}
