package etcd_test

import (
	"context"
	"errors"
	"regexp"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"paxos/test/support/authority"
	"paxos/test/support/testutil"
)

func TestCertificateOfAnUnknownUserGetsStatusButNoKeys(t *testing.T) {
	a := authority.New(t)
	m := newMemberWithOwnTLS(t, a, true)
	dialAs := func(name string) *grpc.ClientConn {
		return m.dial(grpc.WithTransportCredentials(credentials.NewTLS(a.Client(a.User(t, name)))))
	}
	enableUsers(m.ctx, pb.NewAuthClient(dialAs("root")))
	for _, name := range []string{"kube-etcd-healthcheck-client", ""} {
		conn := dialAs(name)
		maintenance, keys := pb.NewMaintenanceClient(conn), pb.NewKVClient(conn)
		testutil.Must(t, errorOf(maintenance.Status(m.ctx, nil)), errorOf(maintenance.Alarm(m.ctx, nil)),
			errorOf(pb.NewClusterClient(conn).MemberList(m.ctx, &pb.MemberListRequest{Linearizable: true})),
			errorOf(pb.NewAuthClient(conn).AuthStatus(m.ctx, nil)))
		for i, err := range []error{
			errorOf(keys.Range(m.ctx, allKeysRequest())), // etcdctl endpoint health counts this refusal as healthy
			errorOf(keys.Put(m.ctx, &pb.PutRequest{Key: []byte("k")})),
			errorOf(maintenance.Alarm(m.ctx, &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE})),
			errorOf(maintenance.MoveLeader(m.ctx, nil)),
			errorOf(must(maintenance.Snapshot(m.ctx, nil)).Recv()),
		} {
			if !errors.Is(err, rpctypes.ErrGRPCPermissionDenied) {
				t.Errorf("call %d as %q = %v, want permission denied", i, name, err)
			}
		}
	}
}

func TestCallsThatTheClientEndsCountAsCanceled(t *testing.T) {
	for _, hangsUp := range []bool{false, true} {
		m := newMember(t)
		ctx, cancel := context.WithCancel(m.ctx)
		defer cancel()
		renewals := must(pb.NewLeaseClient(m.conn).LeaseKeepAlive(ctx))
		testutil.Must(t, renewals.Send(&pb.LeaseKeepAliveRequest{ID: 1}), errorOf(renewals.Recv()))
		must(pb.NewWatchClient(m.conn).Watch(ctx))
		elections, name := v3electionpb.NewElectionClient(m.conn), []byte("e")
		must(elections.Observe(ctx, &v3electionpb.LeaderRequest{Name: name}))
		await := func(metric string) (lines [][]string) {
			pattern := regexp.MustCompile(metric + `.*grpc_method="(?:LeaseKeepAlive|Watch|Observe)".* 1\n`)
			testutil.Until(t, metric, func() bool {
				_, page := m.request("GET", "/metrics", "")
				lines = pattern.FindAllStringSubmatch(page, -1)
				return len(lines) == 3
			})
			return lines
		}
		if await("grpc_server_started_total"); hangsUp {
			testutil.Must(t, m.conn.Close())
		}
		cancel()
		for _, line := range await(`grpc_server_handled_total\{grpc_code="(\w+)"`) {
			if line[1] != "Canceled" {
				t.Errorf("metric = %s, want the code Canceled", line[0])
			}
		}
	}
}

// 9 is not a valid number of a comparison's result or target.
func TestUnknownComparisonsEvaluateAsInEtcd(t *testing.T) {
	m := newMember(t)
	m.put("k", "")
	k, none := []byte("k"), []byte("none")
	for c, want := range map[*pb.Compare]bool{
		{Key: k, Result: 9}:                               true,
		{Key: none, Result: 9}:                            true,
		{Key: k, Result: 9, Target: pb.Compare_VALUE}:     true,
		{Key: none, Result: 9, Target: pb.Compare_VALUE}:  false,
		{Key: k, Target: 9}:                               true,
		{Key: k, Target: 9, Result: pb.Compare_NOT_EQUAL}: false,
		{Key: none, Target: 9, Result: pb.Compare_LESS}:   false,
	} {
		if got, err := m.Txn(m.ctx, &pb.TxnRequest{Compare: []*pb.Compare{c}}); err != nil || got.Succeeded != want {
			t.Errorf("Txn with %v = %v, %v; want Succeeded %v", c, got, err, want)
		}
	}
}
