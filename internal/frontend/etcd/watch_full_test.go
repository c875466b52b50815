//go:build full

package etcd_test

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"paxos/test/support/testutil"
)

// Responses are written as "WATCHID@REVISION events" (see watchClient.next).
func TestTenThousandWatchersOnOneStreamCostNoGoroutines(t *testing.T) {
	const watchers = 10_000
	m := newMember(t)
	w := m.watch(m.ctx)
	w.create(&pb.WatchCreateRequest{Key: []byte("none")})
	goroutines, before := runtime.NumGoroutine(), liveBytes()
	for i := range watchers {
		w.create(&pb.WatchCreateRequest{Key: fmt.Append(nil, "k", i)})
	}
	more, each := runtime.NumGoroutine()-goroutines, (liveBytes()-before)/watchers
	t.Logf("%d goroutines more, %d bytes for each watcher", more, each)
	if more > 10 || each > 1000 {
		t.Error("the memory in use exceeds the limit")
	}
	m.put("k4711", "")
	w.expect(w.next(), "4712@2 PUT:k4711")
	w.expect(w.progress(), "-1@2")
}

func TestWatcherThatNeverReadsUsesBoundedMemoryAndBlocksNoOthers(t *testing.T) {
	m, value := newMember(t), strings.Repeat("v", 256<<10)
	stalled, other := watchClient{must(pb.NewWatchClient(m.dialStalled()).Watch(m.ctx)), t}, m.watch(m.ctx)
	stalled.create(&pb.WatchCreateRequest{Key: []byte("k")})
	other.create(&pb.WatchCreateRequest{Key: []byte("k")})
	before := liveBytes()
	for range 300 {
		revision := m.put("k", value)
		other.expect(other.next(), fmt.Sprintf("0@%d PUT:k", revision))
		must(m.Compact(m.ctx, &pb.CompactionRequest{Revision: revision}))
	}
	held := (liveBytes() - before) >> 20
	if t.Logf("%d MiB are held after 75 MiB of events", held); held > 16 {
		t.Error("the memory in use exceeds the limit")
	}
	for !strings.Contains(stalled.next(), "canceled compacted 301") {
	}
}

func TestStreamsThatAreNeverReadUseBoundedMemoryAndBlockNoOthers(t *testing.T) {
	m := newMember(t)
	m.put("k", strings.Repeat("v", 1<<20))
	stalled, before := m.dialStalled(), liveBytes()
	history := &pb.WatchCreateRequest{Key: []byte("k"), StartRevision: 2}
	for range 300 {
		must(pb.NewKVClient(stalled).RangeStream(m.ctx, allKeysRequest()))
		testutil.Must(t, must(pb.NewWatchClient(stalled).Watch(m.ctx)).Send(
			&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: history}}))
	}
	testutil.Until(t, "the streams have used up their memory share", m.Store.Budget.Memory.HasWaiters)
	for range 50 {
		other := m.watch(m.ctx)
		other.create(history)
		other.expect(other.next(), "0@2 PUT:k")
	}
	held := (liveBytes() - before) >> 20
	if t.Logf("%d MiB are held of 600 MiB of messages", held); held > 170 {
		t.Error("the memory in use exceeds the limit")
	}
}

func TestAnswersReleaseMemoryWhenReadOrCanceled(t *testing.T) {
	m := newMember(t)
	m.put("k", strings.Repeat("v", 1<<20))
	for i := range 200 {
		must(m.Range(m.ctx, &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("z")[:i%2]}))
	}
	// Cancelled calls must release the memory of their answers too.
	stalled := m.dialStalled()
	for range 100 {
		ctx, cancel := context.WithCancel(m.ctx)
		stream := must(stalled.NewStream(ctx, &grpc.StreamDesc{}, pb.KV_Range_FullMethodName))
		testutil.Must(t, stream.SendMsg(allKeysRequest()), errorOf(stream.Header()))
		cancel()
	}
	must(pb.NewKVClient(stalled).Range(m.ctx, allKeysRequest()))
}
