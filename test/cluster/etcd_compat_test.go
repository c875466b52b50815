//go:build full

package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"paxos/internal/frontend/etcd"
	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

func TestEtcdTakesLargerValuesWhenTheLimitIsRaised(t *testing.T) {
	o := testcluster.Options{Nodes: testcluster.OneOfEach(), Flags: []string{"--max-value-bytes=4194304"}}
	testcluster.Run(t, o, func(t *testing.T, c *testcluster.Cluster) {
		at, large := c.Host("client1"), grpc.MaxCallRecvMsgSize(16<<20)
		put := &pb.PutRequest{Key: []byte("k"), Value: make([]byte, 4<<20-33)}
		body, err := json.Marshal(put)
		testutil.Must(t, err, at.Request(testcluster.EtcdPort, "POST /v3/kv/put", string(body)).Err())
		watch, err := pb.NewWatchClient(at.Etcd()).Watch(t.Context(), large)
		testutil.Must(t, err)
		testutil.Must(t, watch.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
			CreateRequest: &pb.WatchCreateRequest{Key: put.Key, PrevKv: true}}}))
		_, err = watch.Recv()
		testutil.Must(t, err)
		put.PrevKv = true
		written, err := pb.NewKVClient(at.Etcd()).Put(t.Context(), put, large)
		testutil.Must(t, err)
		seen, err := watch.Recv()
		testutil.Must(t, err)
		for _, value := range [][]byte{written.PrevKv.Value, seen.Events[0].Kv.Value, seen.Events[0].PrevKv.Value} {
			if len(value) != len(put.Value) {
				t.Errorf("a value has %d bytes, want %d", len(value), len(put.Value))
			}
		}
	})
}

func TestEtcdTakesTheLargestValueThatRestoreAccepts(t *testing.T) {
	for _, limit := range []int{1 << 20, 5 << 19} {
		o := testcluster.Options{Machines: 1, Flags: []string{fmt.Sprint("--max-value-bytes=", limit)}}
		testcluster.Run(t, o, func(t *testing.T, c *testcluster.Cluster) {
			k := kv.KeyValue{Key: strings.Repeat("k", 4096), Value: strings.Repeat("v", limit)}
			largest := etcd.MaxValueBytes(k, limit)
			for n, want := range map[int]error{largest: nil, largest + 1: rpctypes.ErrGRPCRequestTooLarge} {
				put := &pb.PutRequest{Key: []byte(k.Key), Value: make([]byte, n)}
				if _, err := pb.NewKVClient(c.Hosts[0].Etcd()).Put(t.Context(), put); !errors.Is(err, want) {
					t.Errorf("%d bytes with the limit %d: %v", n, limit, err)
				}
			}
		})
	}
}

func TestEtcdTakesAsManyOperationsAsTheFlagSays(t *testing.T) {
	limits := map[int][]string{128: nil, 256: {"--max-operations=256"}, 1024: {"--max-operations=1024"}}
	for limit, flags := range limits {
		testcluster.Run(t, testcluster.Options{Machines: 1, Flags: flags}, func(t *testing.T, c *testcluster.Cluster) {
			for n, want := range map[int]error{limit: nil, limit + 1: rpctypes.ErrGRPCTooManyOps} {
				var txn pb.TxnRequest
				for i := range n {
					key := fmt.Append(nil, n, i)
					txn.Compare = append(txn.Compare, &pb.Compare{Key: key})
					txn.Success = append(txn.Success,
						&pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key}}})
				}
				if _, err := pb.NewKVClient(c.Hosts[0].Etcd()).Txn(t.Context(), &txn); !errors.Is(err, want) {
					t.Errorf("%d puts with %v: %v", n, flags, err)
				}
				reads := strings.Repeat(`,{"request_range":{"key":"aw=="}}`, n)[1:]
				got := c.Hosts[0].Request(testcluster.EtcdPort, "POST /v3/kv/txn",
					`{"success":[`+reads+`],"failure":[`+reads+`]}`)
				if (got.Err() == nil) != (want == nil) {
					t.Errorf("%d reads at the gateway with %v: %.200v", n, flags, got)
				}
			}
		})
	}
}

func TestEtcdMoveLeaderHandsOver(t *testing.T) {
	for _, o := range []testcluster.Options{{Machines: 3}, {TLS: true}} {
		testcluster.Run(t, o, testMoveLeader)
	}
}

func testMoveLeader(t *testing.T, c *testcluster.Cluster) {
	members := c.With(paxos.ClientRole)
	status := func(h *testcluster.Host) *pb.StatusResponse {
		s, err := pb.NewMaintenanceClient(h.Etcd()).Status(t.Context(), &pb.StatusRequest{})
		testutil.Must(t, err)
		return s
	}
	move := func(from *testcluster.Host, to uint64) error {
		_, err := pb.NewMaintenanceClient(from.Etcd()).MoveLeader(t.Context(), &pb.MoveLeaderRequest{TargetID: to})
		return err
	}
	c.Sleep(testcluster.SettleTime) // gossip spreads the members
	hosts := map[uint64]*testcluster.Host{}
	for _, h := range members {
		hosts[status(h).Header.MemberId] = h
	}
	for _, target := range append(members, members[1], members[0]) {
		before, proposer := status(target), c.Leader()
		id := before.Header.MemberId
		testutil.Must(t, move(hosts[before.Leader], id))
		for _, h := range members {
			if got := status(h).Leader; got != id {
				t.Fatalf("after a move to %s, %s reports the leader %v", target, h, hosts[got])
			}
			page := h.Request(testcluster.EtcdPort, "GET /metrics", "")
			if leads := page.Want(http.StatusOK, "\netcd_server_is_leader 1") == nil; leads != (h == target) {
				t.Errorf("after a move to %s, etcd_server_is_leader is %v at %s", target, leads, h)
			}
		}
		if now := c.Leader(); (now == proposer) != (before.Leader == id) || target.Role == "" && now != target {
			t.Errorf("%s led before a move to %s, and now %s leads", proposer, target, now)
		}
		testutil.Must(t, target.Put("k", "v").Err())
	}
	other := status(members[1]).Header.MemberId
	if err := move(members[1], other); !errors.Is(err, rpctypes.ErrGRPCNotLeader) {
		t.Errorf("MoveLeader at a member that does not lead = %v, want ErrGRPCNotLeader", err)
	}
	members[1].Stop()
	c.Sleep(testcluster.SettleTime)
	for _, id := range []uint64{7, other} {
		if err := move(members[0], id); !errors.Is(err, rpctypes.ErrGRPCBadLeaderTransferee) {
			t.Errorf("MoveLeader to a member that does not run = %v, want ErrGRPCBadLeaderTransferee", err)
		}
	}
}
