//go:build !linux

package scratch

import "os"

// Free does nothing on this system, where only closing a file releases its blocks.
func Free(*os.File, int64, int64) {}
