package paxos

import (
	"fmt"

	"paxos/internal/base/codec"
)

// AppendRecord appends the binary form of r to b. The journal stores the kind separately.
func AppendRecord(b []byte, r Record) []byte { return r.append(b) }

// DecodeRecord is the inverse of AppendRecord, and also reads older formats. For an unknown kind it
// returns a *NewerError, and the node must stop: the record may be a promise.
func DecodeRecord(kind RecordKind, b []byte) (Record, error) {
	r := newReader(b)
	var rec Record
	switch kind {
	case PromisedKind:
		rec = PromisedRecord{readBallot(r)}
	case AcceptedKind:
		rec = AcceptedRecord{readBallot(r), readSlot(r), codec.ReadList(r, 3, "proposals", readProposal)}
	case FloorKind:
		rec = FloorRecord{readSlot(r), LogTime(r.Uint("log time")), readBallot(r), Number(r.Uint("position")),
			readHistory(r)}
	case HistoryKind:
		rec = HistoryRecord{History{readSlot(r), readEras(r)}}
	case floorWithoutPosition:
		rec = FloorRecord{Floor: readSlot(r), Time: LogTime(r.Uint("log time")), Promise: readBallot(r)}
	case IdentityKind:
		rec = IdentityRecord{readIdentity(r)}
	case 0:
		return nil, fmt.Errorf("%w: invalid record kind 0", ErrFormat)
	default:
		return nil, &NewerError{What: fmt.Sprintf("a record of kind %d", kind)}
	}
	if err := r.End(ErrFormat); err != nil {
		return nil, fmt.Errorf("record of kind %d: %w", kind, err)
	}
	return rec, nil
}

func (p PromisedRecord) append(b []byte) []byte { return p.Ballot.append(b) }

func (a AcceptedRecord) append(b []byte) []byte {
	return Accept(a).append(b)
}

func (f FloorRecord) append(b []byte) []byte {
	return f.History.append(codec.PutUint(f.Promise.append(codec.PutUint(putSlot(b, f.Floor), f.Time)), f.Position))
}

func (h HistoryRecord) append(b []byte) []byte {
	return AppendEras(putSlot(b, h.History.Next), h.History.Eras)
}

func (i IdentityRecord) append(b []byte) []byte {
	id := i.Identity
	b = append(append(b, byte(id.Standing)), id.Cluster[:]...)
	b = codec.PutID(codec.PutBytes(b, id.Node), id.Store)
	return id.Configuration.appendOptional(codec.PutList(id.Config.append(b), id.Stores, putStore))
}

func readIdentity(r *reader) Identity {
	id := Identity{Standing: Standing(r.Enum(len(standings)-1, "standing"))}
	r.Fixed(id.Cluster[:], "cluster id")
	id.Node = r.node("node id")
	id.Store = StoreID(r.ID("store id"))
	id.Config = readSeeds(r)
	id.Stores = codec.ReadList(r, 9, "stores", readStore)
	id.Configuration = readOptionalConfiguration(r)
	return id
}
