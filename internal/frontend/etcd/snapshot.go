package etcd

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"io"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"paxos/internal/base/budget"
	"paxos/internal/disk/etcddb"
	"paxos/internal/disk/scratch"
	"paxos/internal/store"
)

// blobBytes is how many bytes of a snapshot one message carries.
const blobBytes = 32 << 10

// Snapshot implements pb.MaintenanceServer. It sends one learner's state as a database that etcdutl and paxosctl
// restore. The database is made in temporary files.
func (s *maintenanceService) Snapshot(_ *pb.SnapshotRequest, stream pb.Maintenance_SnapshotServer) error {
	call := s.newCall(stream.Context())
	var source store.Source
	for call.Next(stream.Context()) {
		source, call.Err = s.store.FindExport(stream.Context(), call.By)
	}
	if errors.Is(call.Err, store.ErrNoState) {
		return status.Error(codes.FailedPrecondition, call.Err.Error())
	} else if call.Err != nil {
		return errorOf(&call)
	}
	if err := s.snapshotting.Acquire(stream.Context(), 1); err != nil {
		return statusOf(err)
	}
	defer s.snapshotting.Release(1)
	limits, _ := s.fetchLimits(stream.Context()) // after an error the size is 0, which means unknown
	db, err := etcddb.Create(stream.Context(), int64(limits.DiskUsedBytes))
	if err != nil {
		return status.Errorf(codes.FailedPrecondition, "%v; at the client service, %s", err, scratch.Hint)
	}
	if err = statusOf(s.fillSnapshot(stream.Context(), db, call.By, source)); err == nil {
		err = sendSnapshot(stream, db)
	}
	return cmp.Or(err, db.Close())
}

// fillSnapshot reads the state from source, a learner, into db. It reserves memory for one batch of keys meanwhile.
func (s *maintenanceService) fillSnapshot(ctx context.Context, db *etcddb.Writer, by store.Caller,
	source store.Source) error {
	t := budget.TicketOf(ctx)
	// WholeAnswer reserves the memory, Fit waits and repeats that while there is no room, and DropAnswer releases it.
	if err := t.Fit(ctx, func() error { return t.WholeAnswer(etcddb.BatchBytes) }); err != nil {
		return err
	}
	defer t.DropAnswer()
	state, err := s.store.Reads.OpenState(ctx, by, source)
	if err != nil {
		return err
	}
	return cmp.Or(db.Fill(state, source.Consistency == store.Linearizable), state.Close())
}

// sendSnapshot sends the database, and then its SHA-256.
func sendSnapshot(stream pb.Maintenance_SnapshotServer, db *etcddb.Writer) error {
	sum := sha256.New()
	err := db.Copy(func(size int64) io.Writer { return io.MultiWriter(sum, &blobWriter{stream, uint64(size)}) })
	if err != nil {
		return err
	}
	return stream.Send(&pb.SnapshotResponse{Blob: sum.Sum(nil), Version: minorVersion})
}

// blobWriter sends what is written to it as the messages of a snapshot.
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
