package wire

import (
	"paxos/internal/base/codec"
	"paxos/paxos"
)

// HeaderReads is in the answer that opens a stream of commands, if the service also takes reads on that stream.
const HeaderReads = "Paxos-Reads"

// KindFound is a client service's answer to a Read of a key that exists.
const KindFound Kind = 9

// Found is a key's value and metadata, and the state that it was read from.
type Found struct {
	// ID is that of the Read that this frame answers.
	ID uint64

	// These fields describe the learner's state: the store's revision, the applied watermark, and how old the state may
	// be.
	Revision uint64
	Applied  paxos.Slot
	Age      int64 // in ms, or -1 if the learner has not caught up
	Learner  paxos.NodeID

	// These fields describe the key. Create and Mod are the revisions of its creation and of its last change.
	Create, Mod, Version, Lease uint64
	Value                       string
}

// AppendFound appends the KindFound frame of f to b.
func AppendFound(b []byte, f *Found) []byte {
	start := len(b)
	b = codec.PutUint(codec.PutUint(codec.PutUint(beginFrame(b, KindFound), f.ID), f.Revision), f.Applied)
	b = codec.PutBytes(codec.PutUint(b, int(f.Age+1)), f.Learner)
	b = codec.PutID(codec.PutUint(codec.PutUint(codec.PutUint(b, f.Create), f.Mod), f.Version), f.Lease)
	return endFrame(append(b, f.Value...), start)
}

// DecodeFound decodes the content of a KindFound frame, which follows the byte of the kind.
func DecodeFound(b []byte) (f Found, err error) {
	r := codec.NewReader(b)
	f.ID, f.Revision, f.Applied = r.Uint("id"), r.Uint("revision"), paxos.Slot(r.Uint("applied"))
	f.Age, f.Learner = int64(r.Int("age"))-1, paxos.NodeID(r.Bytes("learner"))
	f.Create, f.Mod, f.Version, f.Lease = r.Uint("create"), r.Uint("mod"), r.Uint("version"), r.ID("lease")
	f.Value = string(r.Rest())
	return f, r.Err(ErrFrame)
}
