package etcd

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"path/filepath"

	"go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"paxos/internal/store/flat"
	"paxos/internal/store/query"
	"paxos/kv"
)

// blobBytes is how much of a snapshot one message has.
const blobBytes = 32 << 10

// buckets are those that etcd expects in its database.
var buckets = []string{"key", "meta", "lease", "alarm", "cluster", "members", "members_removed", "auth", "authUsers",
	"authRoles"}

// Snapshot implements pb.MaintenanceServer. It sends a database that etcdutl restores: all names at one revision, at
// which it is compacted, and their leases. It has no users. The database is made in a temporary file.
func (s *maintenanceService) Snapshot(_ *pb.SnapshotRequest, stream pb.Maintenance_SnapshotServer) error {
	if err := s.requireRoot(stream.Context()); err != nil {
		return err
	}
	if err := s.snapshotting.Acquire(stream.Context(), 1); err != nil {
		return statusOf(err)
	}
	defer s.snapshotting.Release(1)
	dir, err := os.MkdirTemp("", "paxos-snapshot-")
	if err != nil {
		return status.Errorf(codes.FailedPrecondition, "a snapshot needs a temporary file; set TMPDIR: %v", err)
	}
	defer os.RemoveAll(dir)
	db, err := bbolt.Open(filepath.Join(dir, "db"), 0o600, &bbolt.Options{NoSync: true})
	if err != nil {
		return err
	}
	w := snapshotWriter{maintenanceService: s, stream: stream, db: db, leases: map[kv.LeaseID]bool{}}
	if err = w.fill(); err == nil {
		err = db.View(w.send)
	}
	if closing := db.Close(); err == nil {
		return closing
	}
	return err
}

type snapshotWriter struct {
	*maintenanceService
	stream pb.Maintenance_SnapshotServer
	db     *bbolt.DB
	keys   uint64
	leases map[kv.LeaseID]bool // that were written
}

// revisionKey is a revision and a place in it, as etcd's database has them.
func revisionKey(revision kv.Revision, place uint64) []byte {
	return binary.BigEndian.AppendUint64(append(binary.BigEndian.AppendUint64(nil, uint64(revision)), '_'), place)
}

func (w *snapshotWriter) fill() error {
	return w.eachPage(w.stream.Context(), flat.Linearizable, kv.Range{Span: kv.Prefix("")}, func(p *page) error {
		return w.db.Update(func(tx *bbolt.Tx) error {
			for _, name := range buckets {
				if _, err := tx.CreateBucketIfNotExists([]byte(name)); err != nil {
					return err
				}
			}
			return errors.Join(w.putKeys(tx, p), putMeta(tx.Bucket([]byte("meta")), p.revision))
		})
	})
}

func putMeta(meta *bbolt.Bucket, revision kv.Revision) error {
	one, compacted := binary.BigEndian.AppendUint64(nil, 1), revisionKey(revision, 0)
	return errors.Join(
		meta.Put([]byte("consistent_index"), one),
		meta.Put([]byte("term"), one),
		meta.Put([]byte("confState"), []byte(`{"auto_leave":false}`)),
		meta.Put([]byte("storageVersion"), []byte(minorVersion)),
		meta.Put([]byte("scheduledCompactRev"), compacted),
		meta.Put([]byte("finishedCompactRev"), compacted),
	)
}

func putMessage(tx *bbolt.Tx, bucket string, key []byte, m proto.Message) error {
	value, err := proto.Marshal(m)
	if err != nil {
		return err
	}
	return tx.Bucket([]byte(bucket)).Put(key, value)
}

func (w *snapshotWriter) putKeys(tx *bbolt.Tx, p *page) error {
	for i, one := range keyValues(p.KVs) {
		w.keys++ // places need only differ
		if err := putMessage(tx, "key", revisionKey(p.KVs[i].Mod, w.keys), one); err != nil {
			return err
		}
		if id := p.KVs[i].Lease; id != 0 && !w.leases[id] {
			if err := w.putLease(tx, id); err != nil {
				return err
			}
		}
	}
	return nil
}

// putLease gives a lease that has ended since the snapshot's revision the least time to live.
func (w *snapshotWriter) putLease(tx *bbolt.Tx, id kv.LeaseID) error {
	a, err := w.ask(w.stream.Context(), flat.Serializable, &query.Query{Kind: query.Lease, Lease: id})
	if err != nil {
		return err
	}
	lease := &leasepb.Lease{ID: int64(id), TTL: leastTTL}
	for _, l := range a.Leases {
		lease.TTL = int64(l.TTL / second)
	}
	w.leases[id] = true
	return putMessage(tx, "lease", binary.BigEndian.AppendUint64(nil, uint64(id)), lease)
}

// send sends the database, and then its SHA-256.
func (w *snapshotWriter) send(tx *bbolt.Tx) error {
	sum, blobs := sha256.New(), &blobWriter{w.stream, uint64(tx.Size())}
	if _, err := tx.WriteTo(io.MultiWriter(sum, blobs)); err != nil {
		return err
	}
	return w.stream.Send(&pb.SnapshotResponse{Blob: sum.Sum(nil), Version: minorVersion})
}

type blobWriter struct {
	stream    pb.Maintenance_SnapshotServer
	remaining uint64
}

func (w *blobWriter) Write(b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		blob := b[n:min(len(b), n+blobBytes)]
		n, w.remaining = n+len(blob), w.remaining-uint64(len(blob))
		err = w.stream.Send(&pb.SnapshotResponse{RemainingBytes: w.remaining, Blob: blob, Version: minorVersion})
	}
	return n, err
}
