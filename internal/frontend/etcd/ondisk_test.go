package etcd_test

import (
	"fmt"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"paxos/internal/base/budget"
	"paxos/internal/store/storetest"
	"paxos/test/support/testutil"
)

const diskKeys, diskValueBytes = 20, 300 << 10

// newLargeMember returns a member with the keys k00 to k19.
func newLargeMember(t *testing.T) *member {
	m := newMember(t)
	for i := range diskKeys {
		m.put(fmt.Sprintf("k%02d", i), strings.Repeat("v", diskValueBytes))
	}
	return m
}

// storetest.MoveValues moves the values to a fake disk that counts each read of a value, a load. With
// RequireReservations, it fails the test if a load is not covered by the memory budget.
func TestRangeReservesBeforeItLoads(t *testing.T) {
	m := newLargeMember(t)
	disk, memory := storetest.MoveValues(t, m.Reader), m.Store.Budget.Memory
	k, end := []byte("k"), []byte("l")
	sorted := &pb.RangeRequest{Key: k, RangeEnd: end, Limit: 1, SortTarget: pb.RangeRequest_VALUE}
	for r, want := range map[*pb.RangeRequest]int{
		{Key: []byte("k00")}:                    1,
		{Key: k, RangeEnd: end, Limit: 7}:       7,
		{Key: k, RangeEnd: end, KeysOnly: true}: 0,
		sorted:                                  diskKeys,
	} {
		testutil.Until(t, "all memory is released", func() bool { return memory.Status().Held == 0 })
		disk.RequireReservations(t, memory)
		size := len(must(m.Range(m.ctx, r)).Kvs[0].Value)
		if loads := disk.Loads(); loads != want || size != min(want, 1)*diskValueBytes {
			t.Errorf("%v: %d loads, and a value of %d bytes; want %d loads", r, loads, size, want)
		}
	}
	m.Store.Budget.Resize(budget.Limits{Memory: 24 << 20})
	for _, r := range []*pb.RangeRequest{allKeysRequest(), sorted} {
		if _, err := m.Range(m.ctx, r); status.Code(err) != codes.InvalidArgument || disk.Loads() > 0 {
			t.Errorf("%v, which exceeds the budget, got %v; want InvalidArgument and no loads", r, err)
		}
	}
}

func TestSortOfTooManyValuesOnDiskNamesTheBound(t *testing.T) {
	m := newLargeMember(t)
	storetest.MoveValues(t, m.Reader)
	sorted, txn := allKeysRequest(), &pb.TxnRequest{}
	sorted.SortTarget, sorted.KeysOnly = pb.RangeRequest_VALUE, true
	for range 64<<20/(diskKeys*diskValueBytes) + 1 {
		txn.Success = append(txn.Success, rangeOp(sorted))
	}
	_, err := m.Txn(m.ctx, txn)
	if status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), "64 MiB") {
		t.Error(err)
	}
}

func TestHashIsTheSameOnDisk(t *testing.T) {
	m := newLargeMember(t)
	hash := func() uint32 { return must(pb.NewMaintenanceClient(m.conn).HashKV(m.ctx, &pb.HashKVRequest{})).Hash }
	before := hash()
	disk := storetest.MoveValues(t, m.Reader)
	if after, loads := hash(), disk.Loads(); after != before || loads != diskKeys {
		t.Errorf("hash in memory = %x, on disk = %x with %d loads; want equal hashes and a load for each key",
			before, after, loads)
	}
}

// prevBytes joins the fragments of the next response, and returns its watcher and the bytes of its previous values.
func (w watchClient) prevBytes() (id int64, bytes int) {
	r := must(w.Recv())
	for id = r.WatchId; ; r = must(w.Recv()) {
		if r.WatchId != id {
			w.t.Fatalf("a response for %d is among the fragments for %d", r.WatchId, id)
		}
		for _, e := range r.Events {
			bytes += len(e.PrevKv.GetValue())
		}
		if !r.Fragment {
			return id, bytes
		}
	}
}

func TestWatchOfARevisionLargerThanMemory(t *testing.T) {
	m := newLargeMember(t)
	for i := range diskKeys { // make the deletion too large for the node's buffer of recent events
		m.put(fmt.Sprint("kk", i), strings.Repeat("v", diskValueBytes))
	}
	const allBytes = 2 * diskKeys * diskValueBytes
	storetest.MoveValues(t, m.Reader)
	memory, w := m.Store.Budget.Memory, m.watch(m.ctx)
	memory.Resize(4 << 20)
	r := &pb.WatchCreateRequest{Key: []byte("k"), RangeEnd: []byte("l"), PrevKv: true, Fragment: true}
	w.create(r)
	w.create(r)
	revision := must(m.DeleteRange(m.ctx, &pb.DeleteRangeRequest{Key: r.Key, RangeEnd: r.RangeEnd})).Header.Revision
	for range 2 {
		if id, bytes := w.prevBytes(); bytes != allBytes {
			t.Errorf("watcher %d got %d bytes in fragments", id, bytes)
		}
	}
	r.Fragment, r.StartRevision = false, revision
	w.create(r)
	if got := must(w.Recv()); got.CompactRevision != revision+1 || !strings.Contains(got.CancelReason, "fragment") {
		t.Fatalf("without fragments: got %d events and the reason %q, want a cancellation",
			len(got.Events), got.CancelReason)
	}
	memory.Resize(32 << 20)
	w.create(r)
	if got := must(w.Recv()); got.Fragment || len(got.Events) != 2*diskKeys ||
		len(got.Events[2*diskKeys-1].PrevKv.Value) != diskValueBytes {
		t.Errorf("with enough memory: got %d events, want all in one response", len(got.Events))
	}
}
