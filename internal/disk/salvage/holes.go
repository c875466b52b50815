package salvage

import (
	"strings"

	"github.com/cespare/xxhash/v2"

	"paxos/internal/kv"
	"paxos/paxos"
)

// Holes tracks the values that are missing from a base, the saved state that is being salvaged. Each missing value is a
// hole. Every source, such as another snapshot or a journal, may offer its values to fill the holes. A value is
// identified by its key, size and hash, so even a source from another cluster will do.
type Holes struct {
	missing map[valueID][]*kv.Change
	// spill moves a value out of memory, and returns its new location, or nil if the value stays in memory.
	spill kv.Spill
}

type valueID struct {
	key  string
	size uint32
	hash uint64
}

func idOf(h kv.Head) valueID { return valueID{h.Key, h.Size, h.Hash} }

func findHoles(view *kv.View, spill kv.Spill) *Holes {
	holes := &Holes{missing: map[valueID][]*kv.Change{}, spill: spill}
	for c := range view.Changes() {
		if c.IsHole() {
			id := idOf(c.Head())
			holes.missing[id] = append(holes.missing[id], c)
		}
	}
	return holes
}

// AreFilled reports whether no value is missing any more.
func (h *Holes) AreFilled() bool { return len(h.missing) == 0 }

func (h *Holes) lacks(head kv.Head) bool { return h.missing[idOf(head)] != nil }

func (h *Holes) fill(head kv.Head, at *kv.Location) {
	for _, c := range h.missing[idOf(head)] {
		c.Move(at)
	}
	delete(h.missing, idOf(head))
}

// offer keeps a copy of a value, if it fills a hole.
func (h *Holes) offer(key, value string) error {
	head := kv.Head{Key: key, Size: uint32(len(value)), Hash: xxhash.Sum64String(value), Version: 1}
	if !h.lacks(head) {
		return nil
	}
	inMemory := &kv.Location{Pack: memoryPack(strings.Clone(value)), Hash: head.Hash}
	at, err := h.spill(kv.NewChange(&head, inMemory))
	if err != nil {
		return err
	} else if at == nil {
		at = inMemory
	}
	h.fill(head, at)
	return nil
}

func (h *Holes) offerChange(c *kv.Change) error {
	if head := c.Head(); h.lacks(head) {
		if value, err := c.Read(); err == nil {
			return h.offer(head.Key, value)
		}
	}
	return nil
}

// SpillIntoHoles is a kv.Spill, a callback for each value of another state that is being read. It keeps only the values
// that fill holes, and drops the others.
func (h *Holes) SpillIntoHoles(c *kv.Change) (*kv.Location, error) {
	return kv.Hole(c.Head().Hash), h.offerChange(c)
}

// OfferVote fills holes from the commands of a vote.
func (h *Holes) OfferVote(slot paxos.Slot, value *paxos.Value) (err error) {
	kv.EachPut(slot, value, func(key, value string) {
		if err == nil {
			err = h.offer(key, value)
		}
	})
	return err
}

// memoryPack is a kv.Pack with one value, in memory.
type memoryPack string

func (v memoryPack) Load(*kv.Location, int) string { return string(v) }

// zeroPack is a kv.Pack that has zeros for a lost value, so that a command which reads that value can be applied.
type zeroPack struct{}

func (zeroPack) Load(_ *kv.Location, size int) string { return strings.Repeat("\x00", size) }

// isLost reports whether a change's value is still missing, or was replaced with zeros.
func isLost(c *kv.Change) bool {
	return c.IsHole() || c.Location() != nil && c.Location().Pack == zeroPack{}
}
