package etcddb

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"google.golang.org/protobuf/proto"

	"paxos/internal/kv"
	"paxos/paxos"
)

// readLeases gives each lease its full time to live, or the time that remained at its last checkpoint. etcd does the
// same when it starts.
func (r *reader) readLeases() error {
	const maxTTL = kv.MaxTTL / millisPerSecond
	logTime := func(seconds int64) paxos.LogTime {
		return paxos.LogTime(min(max(seconds, 1), maxTTL) * millisPerSecond)
	}
	shortened := 0
	err := r.forEachRecord(leaseBucket, func(key, value []byte) error {
		var l leasepb.Lease
		if err := proto.Unmarshal(value, &l); err != nil {
			return err
		}
		if l.ID == 0 || len(key) != 8 || binary.BigEndian.Uint64(key) != uint64(l.ID) {
			return fmt.Errorf("it holds the lease %016x", uint64(l.ID))
		}
		if l.TTL > maxTTL {
			shortened++
		}
		return r.importer.Grant(kv.LeaseID(l.ID), logTime(l.TTL), logTime(cmp.Or(l.RemainingTTL, l.TTL)))
	})
	if shortened > 0 {
		r.note("leases whose time to live is cut to a year: %d", shortened)
	}
	return err
}

// readKeys replays the changes in the order of their revisions. The store gets the revision of the last change, or the
// revision of the last compaction if that is higher.
func (r *reader) readKeys() error {
	r.revision, r.importer.Spill = 1, r.spill
	for _, name := range []string{finishedCompact, scheduledCompact} {
		if value := r.get(metaBucket, name); len(value) >= revisionBytes {
			r.revision = max(r.revision, kv.Revision(binary.BigEndian.Uint64(value)))
		}
	}
	err := r.forEachRecord(keyBucket, r.readChange)
	if r.gaps > 0 && !r.hasChecksum() {
		r.note("gaps between revisions: %d. Unless etcdctl migrate has made them, the file has lost changes", r.gaps)
	}
	return err
}

// readChange imports one record of etcd's bucket "key". The record's key is a revision, followed by "t" (tombstone) if
// the change is a deletion.
func (r *reader) readChange(key, value []byte) error {
	r.changes++
	r.progress(r.Bytes, r.Bytes, r.changes)
	if len(key) < revisionBytes || key[8] != '_' {
		return errors.New("it is not a revision")
	}
	revision, suffix := kv.Revision(binary.BigEndian.Uint64(key)), string(key[revisionBytes:])
	var k mvccpb.KeyValue
	if err := proto.Unmarshal(value, &k); err != nil {
		return err
	}
	// In a file without a checksum, a gap between revisions may mean lost changes. But etcdctl migrate leaves gaps too:
	// it writes each key of the v2 API at its old index, with version 1.
	if revision > r.revision+1 {
		if r.gaps++; k.Version != 1 && !r.hasChecksum() {
			return fmt.Errorf("revision %d is missing before it", r.revision+1)
		}
	}
	r.revision = max(r.revision, revision)
	if len(value) == 0 { // an empty change only sets the revision: see etcdutl's --bump-revision, and Writer.Fill
		return nil
	}
	if !r.keepsValues {
		k.Value = nil
	}
	switch storeKey := kv.FlatKey(string(k.Key)); {
	case storeKey != "" && suffix == "t":
		r.importer.Delete(storeKey)
		return nil
	case storeKey != "" && suffix == "" && kv.Revision(k.ModRevision) == revision:
		return r.importer.Put(kv.KeyValue{Key: storeKey, Value: string(k.Value), Create: kv.Revision(k.CreateRevision),
			Mod: revision, Version: uint64(k.Version), Lease: kv.LeaseID(k.Lease)})
	}
	return fmt.Errorf("it is not a change of revision %d", revision)
}

// readAlarms reports etcd's alarm CORRUPT as a reason not to import the file.
func (r *reader) readAlarms() error {
	return r.forEachRecord(alarmBucket, func(key, _ []byte) error {
		var a pb.AlarmMember
		err := proto.Unmarshal(key, &a)
		if a.Alarm == pb.AlarmType_CORRUPT {
			r.Unimportable = append(r.Unimportable, fmt.Sprintf("the alarm CORRUPT of etcd's member %x: "+
				"run etcdctl alarm disarm, and take the snapshot from another member", a.MemberID))
		}
		return err
	})
}
