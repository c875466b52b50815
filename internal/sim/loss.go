package sim

import (
	"slices"

	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// faultForGood applies the faults from which an acceptor's disk never recovers. They hit only doomed disks, and only
// after the cluster is formed.
func (w *World) faultForGood(f *Fault, h *host) bool {
	if !slices.Contains([]FaultKind{BitFlip, EmptyDisk, OtherDisk}, f.Kind) || !w.isDoomed(h) || h.lost || !w.formed {
		return false
	}
	switch f.Kind {
	case BitFlip:
		if !w.flip(h, f.Dice) {
			return false
		}
	case EmptyDisk:
		w.kill(h)
		h.disk = newDisk()
		if h.machine != nil {
			h.machine.learner.disk = newDisk()
		}
	case OtherDisk:
		likes := slices.DeleteFunc(slices.Clone(w.hosts), func(o *host) bool { return o.role != h.role })
		other := likes[f.Other%len(likes)]
		if other.id == h.id || other.lost {
			return false // a copy of a copy may be an older image of its own disk
		}
		w.kill(h)
		h.disk = other.disk.Clone()
		h.disk.Kill()
	}
	h.lost = true
	w.changes.learnerLost = w.changes.learnerLost || h.role == paxos.LearnerRole
	w.startLater(h, f.For)
	return true
}

// flip changes one bit of a file.
func (w *World) flip(h *host, dice uint64) bool {
	files := h.disk.Files()
	if len(files) == 0 {
		return false
	}
	name := files[dice%uint64(len(files))]
	content, err := h.disk.Content(name)
	if err != nil || len(content) == 0 {
		return false
	}
	bit := (dice >> 8) % uint64(8*len(content))
	if dice>>62&1 == 1 {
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
