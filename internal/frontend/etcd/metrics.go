package etcd

import (
	"context"
	"net/http"
	"sync/atomic"

	"google.golang.org/grpc"

	"paxos/client/api"
	"paxos/internal/base/metrics"
)

// aliases maps metrics of this process to the etcd metrics with the same meaning. The journal's metric exists only in a
// machine, whose process also runs an acceptor.
var aliases = map[string]string{
	"paxos_journal_sync_seconds": "etcd_disk_wal_fsync_duration_seconds",
	"paxos_commands_pending":     "etcd_server_proposals_pending",
}

// meters holds the metrics that etcd's alerts and dashboard need (docs/guides/from-etcd.md).
type meters struct {
	page                          http.Handler
	calls                         *metrics.Calls
	leaderChanges, received, sent *metrics.Count
}

// methodMeter counts the calls of one method, under our names and under etcd's.
type methodMeter struct {
	*metrics.Method
	route *metrics.Route
}

func (s *Server) newMeters() meters {
	set := metrics.NewUnlabelled()
	set.Gauge("etcd_server_has_leader", "1 while this member reaches a leader with a quorum.",
		func() float64 { return metrics.Bool(s.Status().Leader != "") })
	set.Gauge("etcd_server_is_leader", "1 while Status names this member as the leader.",
		func() float64 { return metrics.Bool(s.leaderID() == s.memberID) })
	s.addSizes(set)
	m := meters{
		calls:         set.Calls(),
		leaderChanges: set.Count("etcd_server_leader_changes_seen_total", "New leaders that this member has seen."),
		received:      set.Count("etcd_network_client_grpc_received_bytes_total", "Bytes of messages from clients."),
		sent:          set.Count("etcd_network_client_grpc_sent_bytes_total", "Bytes of messages to clients."),
	}
	m.page = s.Metrics.With(set.Handler(), aliases)
	return m
}

// addSizes adds gauges for the state's size and its limit. They are omitted while no learner reports them.
func (s *Server) addSizes(set *metrics.Set) {
	var size, quota atomic.Uint64
	sizes := set.Group(func(read func()) error {
		limits, err := s.fetchLimits(s.lifetime)
		if err == nil && limits.StateBytes > 0 {
			used, limit := limits.Tightest()
			size.Store(uint64(used))
			quota.Store(uint64(limit))
			read()
		}
		return err
	})
	used := func() float64 { return float64(max(size.Load(), minReportedSize)) }
	sizes.Gauge("etcd_mvcc_db_total_size_in_bytes", "Bytes of the state that count towards its limit.", used)
	sizes.Gauge("etcd_mvcc_db_total_size_in_use_in_bytes", "The same, because the state has no fragments.", used)
	sizes.Gauge("etcd_server_quota_backend_bytes", "The limit on the state.",
		func() float64 { return float64(quota.Load()) })
}

// fetchLimits asks a learner for its limits, and waits for at most probeTimeout.
func (s *Server) fetchLimits(ctx context.Context) (api.Limits, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return s.Limits(ctx)
}

// methodMeters returns a meter for each method of a server, by its path.
func (s *Server) methodMeters(server *grpc.Server) map[string]methodMeter {
	kinds := map[[2]bool]string{{}: "unary", {true, false}: "client_stream", {false, true}: "server_stream",
		{true, true}: "bidi_stream"}
	all := map[string]methodMeter{}
	for service, info := range server.GetServiceInfo() {
		for _, m := range info.Methods {
			path, kind := "/"+service+"/"+m.Name, kinds[[2]bool{m.IsClientStream, m.IsServerStream}]
			all[path] = methodMeter{s.meters.calls.Method(kind, service, m.Name), s.Requests.Route("GRPC", path)}
		}
	}
	return all
}
