package httpio

import "golang.org/x/sys/unix"

// limitUnsent keeps the kernel from buffering megabytes for a caller who does not read: they count in the memory of
// the process's cgroup. It does not limit the bytes in flight.
func limitUnsent(socket uintptr) {
	_ = unix.SetsockoptInt(int(socket), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, PartBytes) // only TCP has it
}
