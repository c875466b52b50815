// Package lossfs mounts a disk that can lose unsynced data, so that real processes can suffer a power cut. It exposes
// internal/disk/wal/memfs to any program through FUSE (https://docs.kernel.org/filesystems/fuse/fuse.html). The files
// live in this process's memory, in a memfs.Disk, which separates written from synced data and makes operations fail on
// demand. This package adds a power switch and slow syncs.
//
// The kernel caches no pages and no names of such a disk, so every read, write and sync arrives here. A write that
// fails partway is reported as a kernel reports it: first the short count, then the error on the next write. Only files
// with ".db" in their names are read through the kernel's cache, so that bbolt can map them.
//
// A power cut takes several steps, because a process that waits for a disk cannot be killed. Call Cut (the disk stops
// answering), kill all processes, and call Refuse (waiting processes can exit). When they are gone, call Crash: the
// disk has its state after the cut, and answers again.
//
// It is not a general file system: it holds one program's data directory, without links, permissions or renames between
// directories. LOCK, the only file that is ever truncated, does not survive a crash. test/chaos and test/replica choose
// the faults and kill the processes.
package lossfs
