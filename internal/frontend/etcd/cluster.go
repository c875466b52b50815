package etcd

import (
	"context"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"paxos/internal/frontend/edge"
	"paxos/internal/store"
)

// clusterService implements etcd's Cluster service. Its members are the client services that offer etcd's API. A member
// that is not running stays listed, with the field Away set.
type clusterService struct {
	*Server
	pb.UnimplementedClusterServer
}

// MemberList implements pb.ClusterServer. Unless --etcd-advertise is given, this member's URL is the one under which
// the caller has reached it.
func (s *clusterService) MemberList(ctx context.Context, r *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	if _, err := s.askStatus(ctx, freshnessIf(!r.Linearizable, store.Serializable)); err != nil {
		return nil, err
	}
	out := &pb.MemberListResponse{Header: s.header(0)}
	for _, m := range s.Status().Members {
		if peer, host := peerAndAuthority(ctx); m.ID == s.Settings.ID && s.Settings.EtcdAdvertise == "" &&
			isHostPort(host) {
			if m.URL = "http://" + host; peer.Secure {
				m.URL = "https://" + host
			}
		}
		urls := []string{m.URL}
		out.Members = append(out.Members,
			&pb.Member{ID: memberID(m.ID), Name: string(m.ID), ClientURLs: urls, PeerURLs: urls})
	}
	return out, nil
}

// isHostPort reports whether a request's authority is a host:port. Some clients send other strings there.
func isHostPort(host string) bool {
	return strings.Contains(host, ":") && !strings.ContainsAny(host, "/#;,% ")
}

const membersHint = "a member is a client service with --etcd-listen, which joins by gossip when it starts and " +
	"can be removed when it has stopped; paxosctl member changes acceptors and learners"

func (*clusterService) MemberAdd(context.Context, *pb.MemberAddRequest) (*pb.MemberAddResponse, error) {
	return nil, unsupportedError("MemberAdd", membersHint)
}

// MemberRemove implements pb.ClusterServer. It removes only a member that is not running.
func (s *clusterService) MemberRemove(ctx context.Context,
	r *pb.MemberRemoveRequest) (*pb.MemberRemoveResponse, error) {
	if err := s.requireRoot(ctx); err != nil {
		return nil, err
	}
	members := s.Status().Members
	at := slices.IndexFunc(members, func(m edge.Member) bool { return memberID(m.ID) == r.ID })
	switch {
	case at < 0:
		return nil, rpctypes.ErrGRPCMemberNotFound
	case !members[at].Away:
		return nil, unsupportedError("MemberRemove of a member that runs", membersHint)
	}
	s.RemoveMember(members[at].ID)
	remaining, err := s.MemberList(ctx, &pb.MemberListRequest{})
	return &pb.MemberRemoveResponse{Header: remaining.GetHeader(), Members: remaining.GetMembers()}, err
}

func (*clusterService) MemberUpdate(context.Context, *pb.MemberUpdateRequest) (*pb.MemberUpdateResponse, error) {
	return nil, unsupportedError("MemberUpdate", "a member's URL is the --etcd-advertise of its client service")
}

func (*clusterService) MemberPromote(context.Context, *pb.MemberPromoteRequest) (*pb.MemberPromoteResponse, error) {
	return nil, unsupportedError("MemberPromote", membersHint)
}
