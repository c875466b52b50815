package etcd_test

import (
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"paxos/internal/frontend/edge"
	"paxos/internal/frontend/edge/edgetest"
	"paxos/test/support/testutil"
)

func TestMetricsHaveEtcdsNames(t *testing.T) {
	m := newMember(t)
	awaitMetrics := func(lines ...string) {
		t.Helper()
		for _, line := range lines {
			testutil.Until(t, line, func() bool {
				_, page := m.request("GET", "/metrics", "")
				return strings.Contains(page, "\n"+line+"\n")
			})
		}
	}
	m.put("k", "v")
	if _, err := m.Put(m.ctx, &pb.PutRequest{}); err == nil {
		t.Error("an empty key is accepted")
	}
	const put = `grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"}`
	awaitMetrics("etcd_server_has_leader 1", "etcd_server_leader_changes_seen_total 1",
		"etcd_server_quota_backend_bytes 1.073741824e+09", "etcd_network_client_grpc_received_bytes_total 6",
		"grpc_server_started_total{"+put+" 2", `grpc_server_handled_total{grpc_code="InvalidArgument",`+put+" 1")
	if status := must(pb.NewMaintenanceClient(m.conn).Status(m.ctx, nil)); status.DbSizeQuota != edgetest.StateLimit {
		t.Errorf("DbSizeQuota = %d, want %d", status.DbSizeQuota, edgetest.StateLimit)
	}
	m.CurrentStatus.Store(&edge.Status{})
	awaitMetrics("etcd_server_has_leader 0")
	m.CurrentStatus.Store(&edge.Status{Leader: "127.0.0.1:3002", Ballot: 99})
	awaitMetrics("etcd_server_has_leader 1", "etcd_server_leader_changes_seen_total 2")
}
