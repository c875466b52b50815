package kv

import (
	"io"

	"paxos/internal/base/codec"
	"paxos/internal/base/trees"
	"paxos/internal/rsm"
	"paxos/paxos"
)

// The binary form of a state is magic bytes, followed by records (see rsm.RecordWriter). It omits what can be computed.
//
//	| "kv" | format | header | leases… | changes… | sessions, idempotency keys | roles… | users… | quotas… |
//
// The header counts the other records. The third byte is the number of the format. A cluster of the first version
// writes format 3, which has no roles and no users. Later versions write format 4, whose header begins with the cluster
// version and the users' settings, and ends with the members. From paxos.LimitVersion on, the learners' size limits may
// follow the members, and from paxos.UndoVersion on, the revisions that imports skipped (skip.go) and the number of
// quotas. From paxos.QuotaVersion on, a lease may end with its owner. Format 5 has the records of format 4, and says
// that the values are kept on disk. From paxos.CredentialsVersion on, a user's record ends with its ended credentials,
// and the revoked certificates and the deleted users follow the users (user_records.go). From paxos.AncestorsVersion
// on, the header may end with the cluster's ancestors (ancestors.go).
const (
	snapshotMagic = "kv"
	magicBytes    = len(snapshotMagic) + 1
	firstFormat   = 3
	usualFormat   = 4
	onDiskFormat  = 5
	maxBuffered   = 64 << 10 // bytes
)

func (v *View) format() byte {
	if v.Version() == paxos.FirstVersion {
		return firstFormat
	}
	if v.onDisk {
		return onDiskFormat
	}
	return usualFormat
}

// The flags in the first byte of the record of a change, which is one put or deletion of one key.
const (
	changeDeleted = 1 << iota
	changeSameKey // the key is that of the previous change
	changeSwept   // the change is compacted and has left the queue of history, but reads still need it
	changeHole    // the size and the hash of the value take its place; only WriteWithHoles writes this
)

// WriteTo implements io.WriterTo and paxos.State. It writes the whole state, and equal states have equal bytes. The
// error comes from w, or is a *MissingError.
func (v *View) WriteTo(w io.Writer) (int64, error) {
	return v.write(w, func(out *rsm.RecordWriter) error { return v.writeHistory(out, false) })
}

// WriteWithHoles is like WriteTo, but writes a hole (size and hash) for each value that cannot be repaired. Only
// ReadSpilling can read the output.
func (v *View) WriteWithHoles(w io.Writer) (int64, error) {
	return v.write(w, func(out *rsm.RecordWriter) error { return v.writeHistory(out, true) })
}

func (v *View) write(w io.Writer, writeChanges func(*rsm.RecordWriter) error) (int64, error) {
	out := rsm.NewRecordWriter(w, snapshotMagic+string(v.format()))
	out.Write(v.appendHeader(out.Buffer()))
	trees.Of(v.leases).Scan(func(l *lease) bool {
		b := codec.PutUint(codec.PutUint(codec.PutUint(codec.PutID(out.Buffer(), l.id), l.ttl), l.due), l.renewal)
		if b = append(b, byte(l.origin)); l.owner != nil {
			b = codec.PutBytes(b, *l.owner)
		}
		return out.Write(b)
	})
	if err := writeChanges(out); err != nil {
		written, _ := out.Flush()
		return written, err
	}
	v.log.WriteTable(out)
	if v.format() > firstFormat {
		v.users.write(out, v.Version())
	}
	v.writeQuotas(out)
	return out.Flush()
}

// appendHeader appends the header record. From package rsm, it has Horizons, the slots up to which idempotency keys
// may be forgotten; FreshBytes, the bytes of log since the last snapshot; and Notes, the number of stored outcomes.
func (v *View) appendHeader(b []byte) []byte {
	h := v.log.Header()
	if v.format() > firstFormat {
		b = v.users.putHeaderFields(codec.PutUint(b, h.Version), h.Version)
	}
	for _, n := range []uint64{uint64(h.Applied), uint64(h.Time), uint64(h.Horizons[0]), uint64(h.Horizons[1]),
		uint64(v.revision), uint64(v.compacted), uint64(v.lastLease), h.FreshBytes} {
		b = codec.PutUint(b, n)
	}
	leases, changes := trees.Of(v.leases).Len(), trees.Of(v.keys).Len()+v.oldChanges
	for _, n := range []int{len(v.limits), leases, changes, h.Sessions, h.Notes, h.Keys} {
		b = codec.PutUint(b, n)
	}
	if b = v.appendLimits(h.AppendLists(b)); len(v.gaps) > 0 || v.HasQuotas() || len(v.ancestors) > 0 {
		b = v.gaps.append(b)
	}
	if v.HasQuotas() || len(v.ancestors) > 0 {
		b = codec.PutUint(b, len(v.quotas))
	}
	if len(v.ancestors) > 0 {
		b = paxos.AppendClusters(b, v.ancestors)
	}
	return b
}

func (v *View) writeHistory(w *rsm.RecordWriter, withHoles bool) (failure error) {
	var before *change
	v.eachChange(func(c *change) bool {
		flags := byte(0)
		value, err := c.Read()
		if err != nil && !withHoles {
			failure = err
			return false
		} else if err != nil {
			flags |= changeHole
		}
		if c.deleted() {
			flags |= changeDeleted
		}
		if before != nil && before.key() == c.key() {
			flags |= changeSameKey
		}
		swept := !v.changes.has(c)
		if swept {
			flags |= changeSwept
		}
		b := append(w.Buffer(), flags)
		if flags&changeSameKey == 0 {
			b = codec.PutBytes(b, c.key())
		}
		b = codec.PutUint(b, c.mod)
		if !swept {
			b = codec.PutUint(b, c.sub)
		}
		if flags&changeHole != 0 {
			b = codec.PutID(codec.PutUint(b, c.valueSize), c.Location().Hash)
		} else if !c.deleted() {
			b = codec.PutBytes(b, value)
		}
		if !c.deleted() {
			b = codec.PutID(codec.PutUint(codec.PutUint(b, c.create), c.version), c.lease)
		}
		before = c
		return w.Write(b)
	})
	return failure
}
