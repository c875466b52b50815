package integration

// This file replaces the one of the same name in etcd's test framework. It provides the names that etcd's tests of
// clientv3 use, but starts our front ends, over a store in memory, instead of etcd servers.

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/zap"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/testutil"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/config"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3rpc"

	"paxos/test/foreign/memory"
)

const RequestWaitTimeout = 5 * time.Second

// ClusterConfig has the fields of etcd's type that the tests set.
type ClusterConfig struct {
	Size                                               int
	WatchProgressNotifyInterval                        time.Duration
	ClientMaxCallSendMsgSize, ClientMaxCallRecvMsgSize int

	// These fields are ignored. Every member is behind a bridge, etcd's proxy with which tests drop connections.
	UseBridge, DisableStrictReconfigCheck bool
	MaxRequestBytes                       uint
	QuotaBackendBytes                     int64
}

type GRPCAPI struct {
	Cluster     pb.ClusterClient
	KV          pb.KVClient
	Lease       pb.LeaseClient
	Watch       pb.WatchClient
	Maintenance pb.MaintenanceClient
	Auth        pb.AuthClient
	Lock        v3lockpb.LockClient
	Election    v3electionpb.ElectionClient
}

type Cluster struct {
	Members []*Member
	ours    *memory.Cluster
}

type Member struct {
	config.ServerConfig // tests compute their timeouts from it
	GRPCURL             string
	Client              *clientv3.Client

	ours   *memory.Member
	bridge *bridge
}

// wholeTB turns etcd's smaller interface testutil.TB, which its examples use, into a testing.TB.
type wholeTB struct {
	testing.TB
	t testutil.TB
}

func (w wholeTB) Helper()                        {}
func (w wholeTB) Cleanup(f func())               { w.t.Cleanup(f) }
func (w wholeTB) Error(args ...any)              { w.t.Error(args...) }
func (w wholeTB) Errorf(text string, all ...any) { w.t.Errorf(text, all...) }
func (w wholeTB) Fatal(args ...any)              { w.t.Fatal(args...) }
func (w wholeTB) Fatalf(text string, all ...any) { w.t.Fatalf(text, all...) }

func NewCluster(t testutil.TB, cfg *ClusterConfig) *Cluster {
	progress := cmp.Or(cfg.WatchProgressNotifyInterval, v3rpc.GetProgressReportInterval())
	c := &Cluster{ours: memory.New(wholeTB{t: t}, cfg.Size, progress)}
	for _, ours := range c.ours.Members {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		m := &Member{GRPCURL: "http://" + l.Addr().String(), ours: ours}
		m.TickMs, m.ElectionTicks = 10, 10
		m.bridge = newBridge(m, l)
		m.Client, err = newClientV3(clientv3.Config{
			Endpoints:          []string{m.GRPCURL},
			DialTimeout:        RequestWaitTimeout,
			MaxCallSendMsgSize: cfg.ClientMaxCallSendMsgSize,
			MaxCallRecvMsgSize: cfg.ClientMaxCallRecvMsgSize,
			Logger:             zap.NewNop(),
		})
		require.NoError(t, err)
		c.Members = append(c.Members, m)
	}
	return c
}

func (c *Cluster) Terminate(testutil.TB) {
	for _, m := range c.Members {
		if m.Client != nil {
			_ = m.Client.Close() // some tests have closed it
		}
		m.bridge.Close()
	}
	c.ours.Stop()
	time.Sleep(300 * time.Millisecond) // a sleep.Lag probes once more, which the check for leaked goroutines may see
}

func (c *Cluster) Client(i int) *clientv3.Client { return c.Members[i].Client }
func (c *Cluster) RandClient() *clientv3.Client  { return c.Client(rand.N(len(c.Members))) }
func (c *Cluster) TakeClient(i int)              { c.Members[i].Client = nil }
func (c *Cluster) WaitLeader(testing.TB) int     { return c.ours.Leader() }

// Only the tests that left-out.txt excludes call these methods.
func (c *Cluster) AddAndLaunchLearnerMember(testutil.TB)    { panic("no member is a learner") }
func (c *Cluster) GetLearnerMembers() ([]*pb.Member, error) { panic("no member is a learner") }
func (m *Member) ReadyNotify() <-chan struct{}              { panic("no member is a learner") }
func (m *Member) StopNotify() <-chan struct{}               { panic("Stop returns when the member has stopped") }

// Dial connects the bridge to the member. While the member is stopped it returns a closed connection, because an error
// would stop the bridge permanently.
func (m *Member) Dial() (net.Conn, error) {
	if c, err := net.Dial("tcp", m.ours.Address); err == nil {
		return c, nil
	}
	c, other := net.Pipe()
	return c, other.Close()
}

func (m *Member) Bridge() Bridge            { return m.bridge }
func (m *Member) URL() string               { return m.GRPCURL }
func (m *Member) Stop(testutil.TB)          { m.ours.Stop() }
func (m *Member) Restart(testutil.TB) error { return m.ours.Start() }

func (m *Member) WaitOK(t testutil.TB) {
	c := connect(t, m)
	defer c.Close()
	WaitClientV3(t, c)
}

// Metric returns the front end's equivalent of one of etcd's metrics.
func (m *Member) Metric(name string, labels ...string) (string, error) {
	const keepAlive = "/LeaseKeepAlive"
	switch {
	case name == "etcd_debugging_mvcc_watcher_total":
		return strconv.Itoa(m.ours.Watchers()), nil
	case name == "etcd_server_client_requests_total" && slices.Contains(labels, `type="stream"`):
		open := min(1, m.ours.Watchers()) // we count a call when it ends, and etcd when it begins
		return strconv.Itoa(m.ours.Calls(".Watch/") + open), nil
	case name == "etcd_server_client_requests_total":
		return strconv.Itoa(m.ours.Calls(".KV/")), nil
	case name == "grpc_server_handled_total" && slices.Contains(labels, `grpc_code="Unavailable"`):
		return strconv.Itoa(m.ours.Calls(keepAlive, `"5xx"`)), nil
	case name == "grpc_server_handled_total" && slices.Contains(labels, `grpc_code="Canceled"`):
		return strconv.Itoa(m.ours.Calls(keepAlive, `"4xx"`)), nil
	}
	return "", fmt.Errorf("nothing stands for the metric %s%q", name, labels)
}

func WaitClientV3(t testutil.TB, kv clientv3.KV) {
	ctx, cancel := context.WithTimeout(context.Background(), 4*RequestWaitTimeout)
	defer cancel()
	_, err := kv.Get(ctx, "any")
	require.NoError(t, err)
}

func connect(t testutil.TB, m *Member) *clientv3.Client {
	c, err := newClientV3(clientv3.Config{Endpoints: []string{m.GRPCURL}, Logger: zap.NewNop()})
	require.NoError(t, err)
	return c
}

func MakeSingleNodeClients(t testutil.TB, c *Cluster, made *[]*clientv3.Client) func() *clientv3.Client {
	return MakeMultiNodeClients(t, &Cluster{Members: c.Members[:1]}, made)
}

func MakeMultiNodeClients(t testutil.TB, c *Cluster, made *[]*clientv3.Client) func() *clientv3.Client {
	var mu sync.Mutex
	return func() *clientv3.Client {
		one := connect(t, c.Members[rand.N(len(c.Members))])
		mu.Lock()
		defer mu.Unlock()
		*made = append(*made, one)
		return one
	}
}

func CloseClients(t testutil.TB, all []*clientv3.Client) {
	for _, one := range all {
		require.NoError(t, one.Close())
	}
}
