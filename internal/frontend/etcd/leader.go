package etcd

import (
	"context"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"paxos/internal/frontend/edge"
	"paxos/internal/store"
	"paxos/paxos"
)

// Proposers gives an etcd member access to the cluster's proposers.
type Proposers interface {
	// Running returns the leader or "", and the sorted ids of all proposers that run.
	Running() (leader paxos.NodeID, all []paxos.NodeID)
	// HandOver moves the leadership to successor, and waits until the members have had time to notice.
	HandOver(ctx context.Context, leader, successor paxos.NodeID) error
}

// leaderMapping maps proposers to members, because etcd's clients expect the leader to be a member. Here a member is a
// client service with etcd's API, and the leader is a proposer. A member is Away while it is not running.
type leaderMapping struct {
	leader    paxos.NodeID
	proposers []paxos.NodeID
	members   []edge.Member
}

func (s *Server) leaderMapping() leaderMapping {
	l := leaderMapping{members: s.Status().Members}
	if s.Proposers != nil {
		l.leader, l.proposers = s.Proposers.Running()
	}
	return l
}

// memberOf returns the id of the running member that represents a proposer, or 0. That is the member of the same
// machine. If there is none, the nth member represents the nth proposer. If that member is not running, the next one
// does.
func (l leaderMapping) memberOf(proposer paxos.NodeID) uint64 {
	at := slices.IndexFunc(l.members, func(m edge.Member) bool { return shareMachine(m.ID, proposer) })
	if at < 0 {
		at, _ = slices.BinarySearch(l.proposers, proposer)
	}
	for i := range l.members {
		if m := l.members[(at+i)%len(l.members)]; !m.Away {
			return memberID(m.ID)
		}
	}
	return 0
}

// proposerOf returns a proposer that a member represents, or "". It prefers the proposer of the member's machine.
func (l leaderMapping) proposerOf(member paxos.NodeID) (found paxos.NodeID) {
	for _, id := range l.proposers {
		if shareMachine(member, id) || found == "" && l.memberOf(id) == memberID(member) {
			found = id
		}
	}
	return found
}

func shareMachine(a, b paxos.NodeID) bool { return a.Machine() != "" && a.Machine() == b.Machine() }

// mappedLeader is a result of leaderID. It is valid until the status is replaced, which follows each change of the
// leader or of gossip.
type mappedLeader struct {
	status *edge.Status
	id     uint64
}

// leaderID returns the id of the member that represents the leader, or 0 if no proposer leads.
func (s *Server) leaderID() uint64 {
	now := s.Status()
	if now.Leader == "" {
		return 0
	}
	last := s.lastLeader.Load()
	if last == nil || last.status != now {
		l := s.leaderMapping()
		last = &mappedLeader{now, l.memberOf(l.leader)}
		s.lastLeader.Store(last)
	}
	return last.id
}

// MoveLeader implements pb.MaintenanceServer.
func (s *maintenanceService) MoveLeader(ctx context.Context, r *pb.MoveLeaderRequest) (*pb.MoveLeaderResponse, error) {
	if err := s.requireRoot(ctx); err != nil {
		return nil, err
	}
	l := s.leaderMapping()
	at := slices.IndexFunc(l.members, func(m edge.Member) bool { return memberID(m.ID) == r.TargetID && !m.Away })
	switch {
	case s.leaderID() != s.memberID:
		return nil, rpctypes.ErrGRPCNotLeader
	case at < 0:
		return nil, rpctypes.ErrGRPCBadLeaderTransferee
	case r.TargetID == s.memberID:
		return &pb.MoveLeaderResponse{}, nil
	}
	successor := l.proposerOf(l.members[at].ID)
	if successor == "" {
		return nil, status.Errorf(codes.FailedPrecondition, "%s stands for no running proposer: name another member, "+
			"or run as many proposers as members", l.members[at].ID)
	}
	ctx, cancel := context.WithTimeout(ctx, store.RetryLimit)
	defer cancel()
	if err := s.Proposers.HandOver(ctx, l.leader, successor); err != nil {
		// After Unavailable, clientv3 would repeat the call and hide the cause.
		return nil, status.Errorf(codes.Aborted, "hand over from %s to %s: %v", l.leader, successor, err)
	}
	return &pb.MoveLeaderResponse{}, nil
}
