//go:build linux

package chaos

import (
	"errors"
	"os"
	"slices"

	"paxos/test/chaos/lossfs"
	"paxos/test/support/netns"
)

// Possible returns the kinds of faults that this host supports, and why it lacks the others, or nil. It finds out by
// trying them in a directory.
func Possible(dir string) (kinds []string, why error) {
	cuts := netns.Possible()
	at, disks := os.MkdirTemp(dir, "disk-")
	if disks == nil {
		var d *lossfs.Disk
		if d, disks = lossfs.Mount(at); disks == nil {
			disks = d.Close()
		}
		disks = errors.Join(disks, os.Remove(at))
	}
	kinds = slices.DeleteFunc(slices.Concat(MachineFaults, PackFaults, Mistakes), func(k string) bool {
		needsDisks := k == "disk" || k == "slow" || k == "power"
		return cuts != nil && k == "cut" || disks != nil && needsDisks
	})
	return kinds, errors.Join(cuts, disks)
}
