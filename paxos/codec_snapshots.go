package paxos

import "paxos/internal/base/codec"

// This file encodes the messages of messages_snapshots.go, which explains their fields. A field that a later cluster
// version added is written only if it is not zero, after a marker (codec.PutMark). Decoding rejects a marker that is
// followed by zero, so that each message has only one encoding.

func (m Kept) append(b []byte) []byte {
	if b = putSlot(putSlot(codec.PutID(b, m.Store), m.Last), m.Previous); m.Spare != 0 {
		b = codec.PutUint(codec.PutMark(b), m.Spare)
	}
	return putFlag(b, m.Full)
}

func readKept(r *reader) Message {
	m := Kept{Store: StoreID(r.ID("store")), Last: readSlot(r), Previous: readSlot(r)}
	if r.Mark() {
		if m.Spare = Number(r.Uint("spare")); m.Spare == 0 {
			r.Fail("spare")
		}
	}
	m.Full = readFlag(r, "full")
	return m
}

func (m StateIs) append(b []byte) []byte {
	if b = putFlag(append(putSlot(b, m.Slot), m.Digest[:]...), m.Short); m.Era != 0 {
		b = codec.PutID(codec.PutMark(b), m.Era)
	}
	return b
}

func readStateIs(r *reader) Message {
	m := StateIs{Slot: readSlot(r), Digest: readDigest(r), Short: readFlag(r, "short")}
	if r.Mark() {
		if m.Era = Number(r.ID("era")); m.Era == 0 {
			r.Fail("era")
		}
	}
	return m
}

func (m SnapshotAsk) append(b []byte) []byte { return codec.PutUint(putSlot(b, m.Slot), m.Offset) }

func (m SnapshotPart) append(b []byte) []byte {
	b = append(codec.PutUint(putSlot(b, m.Slot), m.Size), m.Digest[:]...)
	return m.History.append(codec.PutBytes(codec.PutUint(b, m.Offset), m.Bytes))
}
