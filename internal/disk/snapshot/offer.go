package snapshot

import (
	"cmp"
	"errors"
	"fmt"
	"syscall"

	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// An offer is a snapshot that is written only so that another learner can fetch it (see paxos.SaveOffer). It is not one
// of the kept snapshots, and its name makes the next start remove it.
const offerName = "offer" + tempSuffix

const (
	// offerReserveBytes is the space that an offer must leave free, or three quarters of the free space if that is
	// less. It is twice the free space at which an acceptor stops, because the state machine needs some too.
	offerReserveBytes = 512 << 20
	// offerSkips is how many offers are refused without an attempt after one did not fit, unless the room has grown.
	offerSkips = 30
)

// offerRefusal remembers an offer that did not fit.
type offerRefusal struct {
	room  int64 // the free space before that offer
	skips int   // how many more offers to refuse without an attempt
}

// saveOffer writes the offer, or removes it if m has no state. A failure for lack of room is reported in the reply.
func (k *Keeper) saveOffer(m paxos.SaveOffer) (_ []paxos.Message, err error) {
	if k.offer = (fileID{}); m.State == nil {
		return nil, k.remove([]string{offerName})
	}
	k.offer, err = k.writeOffer(m)
	switch {
	case err == nil:
		return []paxos.Message{paxos.OfferSaved{}}, nil
	case wal.NoSpace(err) || errors.Is(err, paxos.ErrNoView):
		return []paxos.Message{paxos.OfferSaved{Why: err.Error()}}, k.remove([]string{offerName})
	}
	return nil, cmp.Or(err, k.remove([]string{offerName}))
}

// writeOffer writes the offer, and fails as soon as too little room is left. After such a failure it refuses the next
// offerSkips offers without trying, unless the free space has grown by more than an eighth. Unlike a save, it does not
// pause between chunks (betweenSteps), because the cluster lacks a copy of its state until another learner has the
// offer.
func (k *Keeper) writeOffer(m paxos.SaveOffer) (fileID, error) {
	before, err := k.room()
	if err != nil {
		return fileID{}, err
	}
	noRoom := fmt.Errorf("%s has too little room for a copy of the state: %w", k.opts.Dir, syscall.ENOSPC)
	if r := &k.lastRefusal; r.skips > 0 && before-r.room <= r.room/8 {
		r.skips--
		return fileID{}, noRoom
	}
	paced := k.betweenSteps
	defer func() { k.betweenSteps = paced }()
	k.betweenSteps = func() error {
		room, err := k.room()
		if err == nil && room < min(offerReserveBytes, before/4*3) {
			k.lastRefusal, err = offerRefusal{before, offerSkips}, noRoom
		}
		return cmp.Or(err, k.yield())
	}
	return k.writeTemp(offerName, Header{m.Cluster, m.Config, m.State.Applied() - 1}, m.State)
}

// readOffer reads a part of the offer for another learner.
func (k *Keeper) readOffer(m paxos.ReadPart) (_ []paxos.Message, err error) {
	w := k.offer
	part := paxos.SnapshotPart{Slot: w.slot, Size: paxos.Number(w.size), Digest: w.digest}
	if m.Ask.Slot == w.slot {
		part.Offset = min(m.Ask.Offset, part.Size)
	}
	if rest := int64(part.Size - part.Offset); rest > 0 {
		part.Bytes, err = k.readAt(offerName, int64(part.Offset), min(PartBytes, rest))
	}
	k.stats.partsRead.Add(1)
	return []paxos.Message{paxos.PartRead{To: m.To, Part: part}}, err
}
