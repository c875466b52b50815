package sim

import (
	"slices"

	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// This file has the faults that destroy or damage a disk in a World (one simulated run). Fault.Dice holds random bits,
// and Fault.Other selects a second host.

// faultDiskLoss applies the faults from which a disk never recovers, and reports whether f had a target. These faults
// hit only disks that the cluster can spare, and only after the cluster is formed.
func (w *World) faultDiskLoss(f *Fault, h *host) bool {
	if !slices.Contains([]FaultKind{BitFlip, EmptyDisk, OtherDisk}, f.Kind) || !w.mayLoseDisk(h) || h.diskLost ||
		!w.formed {
		return false
	}
	switch f.Kind {
	case BitFlip:
		if !w.flipBit(h, f.Dice) {
			return false
		}
		w.learnerFlipped = w.learnerFlipped || h.role == paxos.LearnerRole
	case EmptyDisk:
		w.kill(h)
		h.disk = newDisk()
		if h.machine != nil {
			h.machine.learner.disk = newDisk()
		}
	case OtherDisk:
		sameRole := slices.DeleteFunc(slices.Clone(w.hosts),
			func(candidate *host) bool { return candidate.role != h.role })
		other := sameRole[f.Other%len(sameRole)]
		if other.id == h.id || other.diskLost {
			return false // a copy of a copy may be an older image of h's own disk
		}
		w.kill(h)
		h.disk = other.disk.Clone()
		h.disk.Kill()
	}
	h.diskLost = true
	w.membership.learnerLost = w.membership.learnerLost || h.role == paxos.LearnerRole
	w.startLater(h, f.For)
	return true
}

// flipBit changes one bit of a file, and kills the host. randomBits selects the file and the bit.
func (w *World) flipBit(h *host, randomBits uint64) bool {
	files := h.disk.Files()
	if len(files) == 0 {
		return false
	}
	name := files[randomBits%uint64(len(files))]
	content, err := h.disk.Content(name)
	if err != nil || len(content) == 0 {
		return false
	}
	bit := (randomBits >> 8) % uint64(8*len(content))
	if randomBits>>62&1 == 1 {
		// Flip a bit in the last sector that has data. At the end of a journal, damage could be mistaken for a torn
		// write.
		for end := len(content); end > 0; end-- {
			if content[end-1] != 0 {
				bit = 8*uint64((end-1)/wal.SectorBytes*wal.SectorBytes) + bit%(8*wal.SectorBytes)
				break
			}
		}
	}
	if bit/8 >= uint64(len(content)) {
		return false
	}
	content[bit/8] ^= 1 << (bit % 8)
	w.kill(h)
	return h.disk.Put(name, content) == nil
}
