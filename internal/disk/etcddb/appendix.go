package etcddb

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"paxos/internal/kv"
	"paxos/paxos"
)

// appendix describes the bytes that this store appends to an etcd database that it exports. They follow the database's
// last page, and hold the part of the state that etcd cannot store, such as locks (see kv.Split).
type appendix struct {
	Bytes     int64 `json:"bytes"`
	Confirmed bool  `json:"confirmed"` // a quorum has confirmed that the state is current
}

func (a appendix) paddedBytes() int64 { return (a.Bytes + pageBytes - 1) / pageBytes * pageBytes }

// isWrittenByThisStore reports whether a Writer created the database, and no etcd has used it since. It can tell
// because etcdutl adds members when it restores a database.
func (r *reader) isWrittenByThisStore() bool {
	members := r.tx.Bucket([]byte(membersBucket))
	if members == nil {
		return false
	}
	first, _ := members.Cursor().First()
	return first == nil && string(r.get(metaBucket, confState)) == emptyConfState
}

// readAllButKeys reads the appendix if the file has a valid one. Otherwise it reads etcd's leases and users.
func (r *reader) readAllButKeys() error {
	record := r.get(metaBucket, appendixKey)
	switch r.IsOurs = r.isWrittenByThisStore(); {
	case r.IsOurs && record != nil:
		return r.readAppendix(record)
	case r.IsOurs:
		r.note("WARNING: an earlier release of this store wrote the file, with only keys and their leases. " +
			"It has NO USERS, so anybody may read a cluster that is restored from it")
	}
	r.importer = kv.NewImporter()
	if err := r.readLeases(); err != nil {
		return err
	}
	return r.readUsers()
}

func (r *reader) readAppendix(record []byte) (err error) {
	var a appendix
	if err := json.Unmarshal(record, &a); err != nil {
		return damagef("the record %q: %v", appendixKey, err)
	}
	if !r.hasChecksum() {
		return &DamageError{Cut: true, Reason: fmt.Sprintf("the file ends at byte %d", r.Bytes)}
	}
	if r.HasFullState = true; !a.Confirmed {
		r.note("the snapshot was taken without a quorum, so the last writes may be missing")
	}
	r.importer, err = kv.ResumeImport(io.NewSectionReader(r.file, r.tx.Size(), a.Bytes))
	if errors.Is(err, kv.ErrFormat) && !errors.As(err, new(*paxos.NewerError)) {
		return damagef("its appendix: %v", err)
	}
	return err
}
