package snapshots

import "paxos/paxos"

const (
	offerLife  = 1500 // ticks for which an offer outlives the last request for it
	offerRetry = 1000 // ticks until an offer is written after one has failed
)

// OfferPhase is how far an Offer has got.
type OfferPhase int

// These are the phases, in their order.
const (
	NoOffer OfferPhase = iota
	OfferWanted
	OfferWriting
	OfferReady
	OfferFailed
)

// Offer is a whole state for other learners. If a program's machine keeps its own disk, its snapshots are useless to
// them. So when one asks, this learner saves an offer. Until that is written, it answers with parts of size 0.
type Offer struct {
	phase OfferPhase
	slot  paxos.Slot
	until int // the tick at which OfferReady or OfferFailed ends
}

// Phase returns the offer's phase.
func (o *Offer) Phase() OfferPhase { return o.phase }

// Want notes that a learner has asked for an offer.
func (o *Offer) Want() { o.phase = max(o.phase, OfferWanted) }

// NoteWriting notes that the keeper is writing the state of a slot.
func (o *Offer) NoteWriting(slot paxos.Slot) { *o = Offer{phase: OfferWriting, slot: slot} }

// NoteWritten ends the writing, which may have failed.
func (o *Offer) NoteWritten(ok bool, now int) {
	if o.phase, o.until = OfferReady, now+offerLife; !ok {
		o.phase, o.until = OfferFailed, now+offerRetry
	}
}

// NoteRead notes a request for a part. A learner for which the offer is too old must not keep it alive.
func (o *Offer) NoteRead(m paxos.SnapshotAsk, now int) {
	if m.Slot == o.slot {
		o.until = now + offerLife
	}
}

// Expire reports whether the keeper is to remove the offer: if nobody has asked for a while, or if the slots after it
// lie below available. A change of members can make them unavailable. The receiver would fetch all of this offer, and
// then need another.
func (o *Offer) Expire(available paxos.Slot, now int) bool {
	if isStale := o.phase == OfferReady && o.slot+1 < available; o.phase < OfferReady || now < o.until && !isStale {
		return false
	}
	*o = Offer{}
	return true
}
