//go:build full

package etcd_test

import (
	"context"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"paxos/test/support/testutil"
)

// The stalled connection asks for 600 answers of 1 MiB, and reads none of them.
func TestClientThatNeverReadsUsesBoundedMemoryAndBlocksNoOthers(t *testing.T) {
	m := newMember(t)
	m.put("k", strings.Repeat("v", 1<<20))
	stalled, before := m.dialStalled(), liveBytes()
	// These calls have no deadline. grpc-go's timer for a deadline refers to the whole connection, and Go may keep a
	// stopped timer until it would have fired.
	ctx, cancel := context.WithCancel(t.Context())
	defer context.AfterFunc(m.ctx, cancel)()
	for i := range 600 {
		keyRange := &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("z")[:i%2]}
		testutil.Must(t, must(stalled.NewStream(ctx, &grpc.StreamDesc{}, pb.KV_Range_FullMethodName)).SendMsg(keyRange))
	}
	memory := m.Store.Budget.Memory
	testutil.Until(t, "further calls wait", memory.HasWaiters)
	must(m.Range(m.ctx, allKeysRequest()))
	held := (liveBytes() - before) >> 20
	if t.Logf("%d MiB are held of 600 MiB of answers", held); held > 200 {
		t.Error("the memory in use exceeds the limit")
	}
	testutil.Must(t, stalled.Close())
	testutil.Until(t, "the answers are freed", func() bool { return liveBytes()-before < 16<<20 })
	testutil.Until(t, "the budget is free", func() bool { return memory.Status().Held == 0 })
}
