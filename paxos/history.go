package paxos

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"sort"

	"paxos/internal/base/codec"
)

// Old copies of the acceptors' disks let a second value be chosen in a slot. Nodes notice that by comparing histories
// (docs/design/protocol.md, Histories). The author of a value identifies the ballot whose leader created it. A leader
// creates at most one value for a slot, so the authors of a log's values identify that log. They change only at
// elections, so a short list of runs, called eras, holds them all.

// MaxEras is how many eras a History keeps. Older eras are reflected only in Era.Sum.
const MaxEras = 512

// Era is a run of slots whose values have the same Author. It ends where the next era begins.
type Era struct {
	First  Slot   `json:"first"`
	Author Number `json:"author"`
	// Sum is a hash of this era's First and Author, and of those of all earlier eras.
	Sum Number `json:"sum"`
}

// firstEra holds the values from before HistoryVersion, which have no author.
var firstEra = Era{First: 1}

// History identifies the chosen values of all slots below Next. Eras is empty until a value has an author. Its elements
// never change, so histories may share them. A nil *History has no slots.
type History struct {
	Next Slot  `json:"next"`
	Eras []Era `json:"eras"`
}

// Author returns the Value.Author of the values that b's leader appends to the log. It is odd.
func (b Ballot) Author() Number { return shortHash(b.append(make([]byte, 0, 96))) | 1 }

func shortHash(b []byte) Number {
	sum := sha256.Sum256(b)
	return Number(binary.BigEndian.Uint64(sum[:]))
}

// ExtendEras returns the eras of a log after a value of author was appended to it in slot.
func ExtendEras(eras []Era, slot Slot, author Number) []Era {
	last := (&History{Eras: eras}).Last()
	if last.Author == author {
		return eras
	}
	if len(eras) == 0 && slot > firstEra.First {
		eras = []Era{firstEra}
	}
	era := Era{slot, author, shortHash(putEra(nil, Era{slot, author, last.Sum}))}
	return append(slices.Clip(eras[max(0, len(eras)+1-MaxEras):]), era)
}

// HasEras reports whether any value in h has an author. Only such a history may be sent or stored.
func (h *History) HasEras() bool { return h != nil && len(h.Eras) > 0 }

// End returns h.Next, or 0 if h is nil.
func (h *History) End() Slot {
	if h == nil {
		return 0
	}
	return h.Next
}

// Last returns the newest era.
func (h *History) Last() Era {
	if !h.HasEras() {
		return firstEra
	}
	return h.Eras[len(h.Eras)-1]
}

// index returns the index of the last era that begins at or before slot, or -1.
func (h *History) index(slot Slot) int {
	return sort.Search(len(h.Eras), func(i int) bool { return h.Eras[i].First > slot }) - 1
}

// At returns the era of a slot. It reports false if h ends before the slot, or no longer has its era.
func (h *History) At(slot Slot) (Era, bool) {
	if slot < 1 || slot >= h.End() {
		return Era{}, false
	}
	if i := h.index(slot); i >= 0 {
		return h.Eras[i], true
	}
	return firstEra, !h.HasEras()
}

// For returns the part of h that another node needs to compare h with its own history, which ends at the slot next or
// later. It omits the eras that end before slot next-1. It returns nil if h has no eras.
func (h *History) For(next Slot) *History {
	if !h.HasEras() {
		return nil
	}
	return &History{h.Next, h.Eras[max(0, h.index(max(next, 1)-1)):]}
}

// recentEras is how many eras are included in messages and answers that are requested several times a second.
const recentEras = 32

// Recent returns h with only its last recentEras eras, or nil if h has no eras.
func (h *History) Recent() *History {
	if !h.HasEras() {
		return nil
	}
	return &History{h.Next, h.Eras[max(0, len(h.Eras)-recentEras):]}
}

// Conflicts reports whether two histories prove that different values were chosen in some slot.
//
// They do if their eras differ at the last slot that both have. Keeping the history costs ten bytes and one comparison
// per slot. Unless old copies of disks were restored, all histories are prefixes of one log, and never conflict.
func (h *History) Conflicts(other *History) bool {
	slot := max(1, min(h.End(), other.End())) - 1
	a, hasA := h.At(slot)
	b, hasB := other.At(slot)
	return hasA && hasB && a != b
}

// Covers reports whether h agrees with other, and has reached other's last era. Two histories that are covered by the
// same history do not conflict.
func (h *History) Covers(other *History) bool {
	return h.Last().First >= other.Last().First && !h.Conflicts(other)
}

// Histories holds the history that each acceptor's disk last reported to a node.
type Histories map[StoreOf]*History

// Dispute reports whether h is in doubt: it conflicts with the history of a disk of c, and no quorum supports h against
// that disk. A disk supports h if its history agrees with h, and is long enough to tell h from the conflicting history.
// A history that ends before the two diverge supports neither.
func (all Histories) Dispute(c *Configuration, h *History) bool {
	return slices.ContainsFunc(c.Disks, func(disk StoreOf) bool {
		conflicting := all[disk]
		return conflicting.Conflicts(h) && !c.CanVouch(func(disk StoreOf) bool {
			other := all[disk]
			return !other.Conflicts(h) && (other.Conflicts(conflicting) || other.End() >= min(h.Next, conflicting.Next))
		})
	})
}

// Refute reports whether h is proven wrong: it conflicts with the histories of a quorum.
func (all Histories) Refute(c *Configuration, h *History) bool {
	return c.CanVouch(func(disk StoreOf) bool { return all[disk].Conflicts(h) })
}

// CanVouch reports whether the disks for which agrees is true are enough to confirm (vouch for) a history. That takes
// the smaller of the two quorums, so that neither reads nor writes need more acceptors than they would without
// histories. Until c has begun to choose values, a quorum of the previous configuration is enough too.
func (c *Configuration) CanVouch(agrees func(StoreOf) bool) bool {
	return c.Count(agrees) >= int(min(c.Read, c.Write)) || c.Since == 0 && c.Before != nil && c.Before.CanVouch(agrees)
}

func putEra(b []byte, e Era) []byte {
	return codec.PutID(codec.PutID(putSlot(b, e.First), e.Author), e.Sum)
}

// AppendEras appends the binary form of eras to b.
func AppendEras(b []byte, eras []Era) []byte { return codec.PutList(b, eras, putEra) }

// ReadEras is the inverse of AppendEras.
func ReadEras(from *codec.Reader) []Era { return readFrom(from, readEras) }

func readEras(r *reader) []Era {
	return codec.ReadList(r, 17, "eras", func(r *reader) Era {
		return Era{readSlot(r), Number(r.ID("author")), Number(r.ID("sum of the eras"))}
	})
}

// append appends the binary form of h. It appends nothing if h is nil, so a message or record without a history has the
// same encoding as before HistoryVersion.
func (h *History) append(b []byte) []byte {
	if h == nil {
		return b
	}
	return AppendEras(putSlot(codec.PutMark(b), h.Next), h.Eras)
}

func readHistory(r *reader) *History {
	if !r.Mark() {
		return nil
	}
	return &History{readSlot(r), readEras(r)}
}
