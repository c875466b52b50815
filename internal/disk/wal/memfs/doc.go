// Package memfs simulates a disk in memory. It distinguishes the data that a program wrote from the data that would
// survive a power failure, and lets its caller choose which unsynced writes survive. It can also make any operation
// fail.
//
// It is for tests and for the simulator (sim), and is deterministic: the same calls give the same disk. It implements
// the FS of internal/disk/wal, its only neighbour, and nothing more: no permissions, no hard links, and no renames
// between directories.
//
// The disk gives only the weakest guarantees that POSIX allows:
//
//   - A write is visible at once, and durable after a sync of its file. Until then a crash may leave each written
//     sector of 512 bytes with its durable content, or with any version that was written since.
//   - A name is durable after a sync of its directory. Until then each creation, rename and removal may or may not
//     survive a crash, independently of the others. A sync of a file does not make its name durable.
//   - After a failed sync the pages count as clean: reads return the written bytes, but no later sync writes them.
//   - After EnableEviction, wal.Forget evicts clean pages. Pages of a failed sync then revert to their old content.
//   - The exit of a process loses no data. Only a crash does.
package memfs
