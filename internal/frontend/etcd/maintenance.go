package etcd

import (
	"cmp"
	"context"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/sync/semaphore"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/store"
	"paxos/paxos"
)

// minReportedSize is the smallest size of the state that is reported, in bytes. It must not be 0, because etcdctl
// divides by the size.
const minReportedSize = 4096

type maintenanceService struct {
	*Server
	pb.UnimplementedMaintenanceServer
	snapshotting *semaphore.Weighted // one snapshot at a time: each needs more disk space than the state
}

// requireRoot fails unless the caller has all rights. It checks that by listing the roles, which only such a caller may
// do.
func (s *Server) requireRoot(ctx context.Context) error {
	_, err := s.askLearner(ctx, store.Serializable, &store.Query{Kind: store.QueryRoles})
	return err
}

// askStatus asks a learner for the revision and size of the state. As in etcd, any caller with a valid certificate may
// read them. Learners answer only users, so if the certificate names no user, this node asks as root.
func (s *Server) askStatus(ctx context.Context, fresh store.Freshness) (a store.Answer, _ error) {
	call := s.newCall(ctx)
	ask := func() {
		for call.Next(ctx) {
			a, call.Err = s.store.Ask(ctx, call.By, fresh, &store.Query{})
		}
	}
	if ask(); namesNoUser(&call) {
		call = s.store.NewAttempts(store.Caller{Unaudited: true}, store.Credentials{Certificate: kv.Root})
		ask()
	}
	return a, errorOf(&call)
}

func (s *maintenanceService) Status(ctx context.Context, _ *pb.StatusRequest) (*pb.StatusResponse, error) {
	a, err := s.askStatus(ctx, store.Serializable)
	if err != nil {
		return nil, err
	}
	header, size := s.header(a.Revision), int64(max(a.StateBytes, minReportedSize))
	limits := s.recentLimits(ctx, a.Applied)
	used, quota := limits.Tightest()
	if limits.DiskBytes > 0 {
		size = int64(max(used, minReportedSize))
	}
	out := &pb.StatusResponse{
		Header:           header,
		Version:          version,
		StorageVersion:   minorVersion,
		DbSize:           size,
		DbSizeInUse:      size,
		DbSizeQuota:      int64(quota),
		Leader:           s.leaderID(),
		RaftTerm:         header.RaftTerm,
		RaftIndex:        uint64(a.Applied - 1),
		RaftAppliedIndex: uint64(a.Applied - 1),
		DowngradeInfo:    &pb.DowngradeInfo{},
	}
	if out.Leader == 0 {
		out.Errors = append(out.Errors, "etcdserver: no leader")
	}
	for _, alarm := range s.alarms() {
		out.Errors = append(out.Errors, alarm.String())
	}
	return out, nil
}

// fetchedLimits is a learner's report of its limits, with the time and the applied watermark at which it was fetched.
type fetchedLimits struct {
	api.Limits
	at      time.Time
	applied paxos.Slot
}

// recentLimits returns limits that are at most a second old, because fetching them costs more than the rest of Status.
// If values are on disk, the limits include the size that Status shows, so they are also fetched after each write.
// After an error they are zero, and so is the quota, as in etcd 3.5.
func (s *Server) recentLimits(ctx context.Context, applied paxos.Slot) api.Limits {
	last := s.lastLimits.Load()
	if last != nil && time.Since(last.at) < time.Second && (last.DiskBytes == 0 || last.applied == applied) {
		return last.Limits
	}
	limits, err := s.fetchLimits(ctx)
	if err == nil && limits.StateBytes > 0 {
		s.lastLimits.Store(&fetchedLimits{limits, time.Now(), applied})
	}
	return limits
}

func (s *Server) alarms() []*pb.AlarmMember {
	if !s.store.IsFull() {
		return nil
	}
	return []*pb.AlarmMember{{MemberID: s.memberID, Alarm: pb.AlarmType_NOSPACE}}
}

func (s *maintenanceService) Alarm(ctx context.Context, r *pb.AlarmRequest) (*pb.AlarmResponse, error) {
	a, err := s.askStatus(ctx, store.Serializable)
	if err != nil {
		return nil, err
	}
	out := &pb.AlarmResponse{Header: s.header(a.Revision), Alarms: s.alarms()}
	switch r.Action {
	case pb.AlarmRequest_GET:
	case pb.AlarmRequest_DEACTIVATE:
		if err := s.requireRoot(ctx); err != nil {
			return nil, err
		}
		s.store.ClearFull()
	default:
		return nil, unsupportedError("raising an alarm", "NOSPACE is raised while the acceptors' disks are almost full")
	}
	return out, nil
}

// Defragment implements pb.MaintenanceServer. There is nothing to do: compaction frees the space.
func (s *maintenanceService) Defragment(ctx context.Context, _ *pb.DefragmentRequest) (*pb.DefragmentResponse, error) {
	return &pb.DefragmentResponse{}, s.requireRoot(ctx)
}

// HashKV implements pb.MaintenanceServer. The learner returns the hash in Answer.Number.
func (s *maintenanceService) HashKV(ctx context.Context, r *pb.HashKVRequest) (*pb.HashKVResponse, error) {
	a, err := s.askLearner(ctx, store.Latest, &store.Query{Kind: store.QueryHash, Revision: revisionOf(r.Revision)})
	if err != nil {
		return nil, err
	}
	return &pb.HashKVResponse{
		Header:          s.header(a.Revision),
		Hash:            uint32(a.Checksum),
		HashRevision:    int64(cmp.Or(revisionOf(r.Revision), a.Revision)),
		CompactRevision: cmp.Or(int64(a.Compacted), -1),
	}, nil
}

func (s *maintenanceService) Hash(ctx context.Context, _ *pb.HashRequest) (*pb.HashResponse, error) {
	r, err := s.HashKV(ctx, &pb.HashKVRequest{})
	return &pb.HashResponse{Header: r.GetHeader(), Hash: r.GetHash()}, err
}

func (*maintenanceService) Downgrade(context.Context, *pb.DowngradeRequest) (*pb.DowngradeResponse, error) {
	return nil, unsupportedError("Downgrade", "the cluster has its own versions; see paxosctl version")
}
