package etcd_test

import (
	"context"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"

	"paxos/test/support/testutil"
)

func (m *member) awaitKeyCount(n int64) {
	has := func() bool { return must(m.Range(m.ctx, allKeysRequest())).Count == n }
	testutil.Until(m.t, "the queue has its length", has)
}

// The contenders have the leases 10 to 13, and each adds one key. The holder's key is locks/a, because 10 is a in hex.
func TestLockPassesToTheNextLiveWaiter(t *testing.T) {
	m := newMember(t)
	locks, leases := v3lockpb.NewLockClient(m.conn), pb.NewLeaseClient(m.conn)
	enqueue := func(ctx context.Context, lease int64) <-chan error {
		must(leases.LeaseGrant(m.ctx, &pb.LeaseGrantRequest{ID: lease, TTL: 100}))
		got := make(chan error, 1)
		go func() { got <- errorOf(locks.Lock(ctx, &v3lockpb.LockRequest{Name: []byte("locks"), Lease: lease})) }()
		m.awaitKeyCount(lease - 9)
		return got
	}
	waiterCtx, cancelWaiter := context.WithCancel(m.ctx)
	testutil.Must(t, <-enqueue(m.ctx, 10))
	canceled, expired, next := enqueue(waiterCtx, 11), enqueue(m.ctx, 12), enqueue(m.ctx, 13)
	cancelWaiter()
	must(leases.LeaseRevoke(m.ctx, &pb.LeaseRevokeRequest{ID: 12}))
	if err := <-expired; <-canceled == nil || err == nil || !strings.Contains(err.Error(), "session is expired") {
		t.Errorf("a waiter that left or expired did not get its error: %v", err)
	}
	if m.awaitKeyCount(2); len(next) > 0 {
		t.Fatal("two callers hold the lock")
	}
	must(locks.Unlock(m.ctx, &v3lockpb.UnlockRequest{Key: []byte("locks/a")}))
	testutil.Must(t, <-next)
}

func TestObserverReceivesEachLeaderAndValue(t *testing.T) {
	m, name := newMember(t), []byte("e")
	e := v3electionpb.NewElectionClient(m.conn)
	if _, err := e.Leader(m.ctx, &v3electionpb.LeaderRequest{Name: name}); err == nil {
		t.Error("an election without candidates has a leader")
	}
	first := must(e.Campaign(m.ctx, &v3electionpb.CampaignRequest{Name: name, Value: []byte("1")})).Leader
	observer := must(e.Observe(m.ctx, &v3electionpb.LeaderRequest{Name: name}))
	got, second := string(must(observer.Recv()).Kv.Value), make(chan error, 1)
	campaign := &v3electionpb.CampaignRequest{Name: name, Value: []byte("3")}
	go func() { second <- errorOf(e.Campaign(m.ctx, campaign)) }()
	m.awaitKeyCount(2)
	proclaim := &v3electionpb.ProclaimRequest{Leader: first, Value: []byte("2")}
	must(e.Proclaim(m.ctx, proclaim))
	must(e.Resign(m.ctx, &v3electionpb.ResignRequest{Leader: first}))
	testutil.Must(t, <-second)
	for range 2 {
		got += string(must(observer.Recv()).Kv.Value)
	}
	if _, err := e.Proclaim(m.ctx, proclaim); got != "123" || err == nil {
		t.Errorf("the observer received %q, want 123; Proclaim after Resign = %v, want an error", got, err)
	}
}

// The stalled connection never reads, so the server must hold its messages, but only up to the memory budget.
func TestObserversThatAreNeverReadUseBoundedMemory(t *testing.T) {
	m, request := newMember(t), &v3electionpb.LeaderRequest{Name: []byte("e")}
	e := v3electionpb.NewElectionClient(m.conn)
	must(e.Campaign(m.ctx, &v3electionpb.CampaignRequest{Name: request.Name, Value: make([]byte, 512<<10)}))
	stalled, before := v3electionpb.NewElectionClient(m.dialStalled()), liveBytes()
	for range 600 {
		must(stalled.Observe(m.ctx, request))
	}
	testutil.Until(t, "the observers have used up their memory share", m.Store.Budget.Memory.HasWaiters)
	for range 50 {
		must(must(e.Observe(m.ctx, request)).Recv())
	}
	held := (liveBytes() - before) >> 20
	if t.Logf("%d MiB are held of 300 MiB of messages", held); held > 170 {
		t.Error("the memory in use exceeds the limit")
	}
}
