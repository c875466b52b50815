package snapshots

import "paxos/paxos"

const (
	offerLifetime = 1500 // ticks for which an offer outlives the last request for it
	offerRetry    = 1000 // ticks after a failed offer until the next attempt
)

// OfferPhase is the progress of an Offer.
type OfferPhase int

// These are the phases, in their order.
const (
	NoOffer OfferPhase = iota
	OfferWanted
	OfferWriting
	OfferReady
	OfferFailed
)

// Offer is a complete state that is saved for other learners. If a program's state machine keeps its own disk, this
// learner's snapshots omit that data, and are useless to other learners. So when another learner asks, this learner
// saves an offer. Until the offer is written, it answers with parts of size 0.
type Offer struct {
	phase OfferPhase
	slot  paxos.Slot
	until int // the tick at which OfferReady or OfferFailed ends
}

// Phase returns the offer's phase.
func (o *Offer) Phase() OfferPhase { return o.phase }

// Want notes that a learner has asked for an offer.
func (o *Offer) Want() { o.phase = max(o.phase, OfferWanted) }

// NoteWriting notes that the keeper (paxos.Keeper) is writing the state of a slot.
func (o *Offer) NoteWriting(slot paxos.Slot) { *o = Offer{phase: OfferWriting, slot: slot} }

// NoteWritten notes that the writing has ended, successfully or not.
func (o *Offer) NoteWritten(ok bool, now int) {
	if o.phase, o.until = OfferReady, now+offerLifetime; !ok {
		o.phase, o.until = OfferFailed, now+offerRetry
	}
}

// NoteRead notes a request for a part, and extends the offer's lifetime if the request names the offer's slot. A
// learner for which the offer is too old must not keep it alive.
func (o *Offer) NoteRead(m paxos.SnapshotAsk, now int) {
	if m.Slot == o.slot {
		o.until = now + offerLifetime
	}
}

// Expire reports whether the keeper should remove the offer. That is the case if nobody has asked for it for a while,
// or if the slot after it lies below available, the first slot that a receiver could still get from the log. A change
// of members can cause that. A receiver would then fetch the whole offer, only to need a newer one.
func (o *Offer) Expire(available paxos.Slot, now int) bool {
	if isStale := o.phase == OfferReady && o.slot+1 < available; o.phase < OfferReady || now < o.until && !isStale {
		return false
	}
	*o = Offer{}
	return true
}
