//go:build linux

package chaos

import (
	"errors"
	"os"
	"slices"

	"paxos/test/chaos/lossfs"
	"paxos/test/support/netns"
)

// Possible returns the kinds of faults that this host supports, and why it lacks the others, or nil. It tries network
// namespaces, and mounts a test disk in dir.
func Possible(dir string) (kinds []string, why error) {
	cutErr := netns.Possible()
	at, diskErr := os.MkdirTemp(dir, "disk-")
	if diskErr == nil {
		var d *lossfs.Disk
		if d, diskErr = lossfs.Mount(at); diskErr == nil {
			diskErr = d.Close()
		}
		diskErr = errors.Join(diskErr, os.Remove(at))
	}
	kinds = slices.DeleteFunc(slices.Concat(MachineFaults, PackFaults, Mistakes), func(k string) bool {
		needsDisks := k == "disk" || k == "slow" || k == "power"
		return cutErr != nil && k == "cut" || diskErr != nil && needsDisks
	})
	return kinds, errors.Join(cutErr, diskErr)
}
