package etcd_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	"paxos/internal/base/budget"
	"paxos/test/support/testutil"
)

func TestOversizedAnswerIsRefusedWithAHintToPage(t *testing.T) {
	m := newMember(t)
	memory := m.Store.Budget.Memory
	for i := range 10 {
		m.put(fmt.Sprint(i), strings.Repeat("v", 100<<10))
	}
	m.Store.Budget.Resize(budget.Limits{Memory: 4 << 20})
	if _, err := m.Range(m.ctx, allKeysRequest()); !strings.Contains(fmt.Sprint(err), "in pages") {
		t.Errorf("Range = %v, want a hint to read in pages", err)
	}
	code, answer := m.request("POST", "/v3/kv/range", `{"key":"MA==","range_end":"NQ=="}`)
	if code != 400 || !strings.Contains(answer, "in pages") {
		t.Errorf("range through the gateway = %d %.200s, want 400 with a hint to read in pages", code, answer)
	}
	must(m.Range(m.ctx, &pb.RangeRequest{Key: []byte("0"), RangeEnd: []byte("z"), Limit: 5}))
	for stream, keys := must(m.RangeStream(m.ctx, allKeysRequest())), 0; keys < 10; {
		keys += len(must(stream.Recv()).RangeResponse.Kvs)
	}
	testutil.Until(t, "all memory is released", func() bool { return memory.Status().Held == 0 })
}

// blocker takes all of the memory budget, so that every call that needs a reservation waits.
func TestLargeCallsWaitForRoomAndSmallOnesDoNot(t *testing.T) {
	m, value := newMember(t), strings.Repeat("v", 300<<10)
	m.put("k", value)
	w := m.watch(m.ctx)
	blocker := &budget.Hold{Account: m.Store.Budget.Memory}
	blocker.Force(1 << 30)
	w.create(&pb.WatchCreateRequest{Key: []byte("k"), StartRevision: 2})
	var calls sync.WaitGroup
	calls.Go(func() { m.put("large", value) })
	calls.Go(func() { must(m.Range(m.ctx, allKeysRequest())) })
	calls.Go(func() {
		if code, answer := m.request("POST", "/v3/kv/range", `{"key":"aw=="}`); code != 200 {
			t.Error(code, answer)
		}
	})
	testutil.Until(t, "four calls wait", func() bool { return blocker.Account.Status().Waiters == 4 })
	revision := m.put("small", "v")
	must(m.Range(m.ctx, &pb.RangeRequest{Key: []byte("small"), RangeEnd: []byte("t")}))
	blocker.Release()
	if calls.Wait(); revision != 3 || !strings.HasSuffix(w.next(), "PUT:k") {
		t.Errorf("the small put has revision %d, or the watcher got another event", revision)
	}
	testutil.Until(t, "all memory is released", func() bool { return blocker.Account.Status().Held == 0 })
}

// The budget's account for open calls is exhausted. A connection may still renew leases and make one unary call, but
// may not open a watch.
func TestConnectionKeepsRoomForACallAndForRenewals(t *testing.T) {
	m := newMember(t)
	leases := pb.NewLeaseClient(m.conn)
	id := must(leases.LeaseGrant(m.ctx, &pb.LeaseGrantRequest{TTL: 600})).ID
	(&budget.Hold{Account: m.Store.Budget.Open}).Force(1 << 30)
	renewals := must(leases.LeaseKeepAlive(m.ctx))
	testutil.Must(t, renewals.Send(&pb.LeaseKeepAliveRequest{ID: id}), errorOf(renewals.Recv()))
	m.put("k", "v")
	if _, err := m.watch(m.ctx).Recv(); !strings.Contains(fmt.Sprint(err), "too many requests") {
		t.Errorf("a new watch got %v, want too many requests", err)
	}
}

func TestLargeMetadataIsRefused(t *testing.T) {
	m := newMember(t)
	if _, err := m.Range(metadata.AppendToOutgoingContext(m.ctx, "a", strings.Repeat("v", 100<<10)),
		allKeysRequest()); err == nil {
		t.Error("a call with 100 KiB of metadata was accepted")
	}
}
