package etcd_test

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"paxos/internal/frontend/etcd"
	"paxos/test/support/testutil"
)

// watchClient is a watch stream whose methods return each response as text (see next). A refusal, and a progress
// response for all watchers, have the watch id -1.
type watchClient struct {
	pb.Watch_WatchClient
	t *testing.T
}

func (m *member) watch(ctx context.Context) watchClient {
	return watchClient{must(pb.NewWatchClient(m.conn).Watch(ctx)), m.t}
}

func (w watchClient) create(r *pb.WatchCreateRequest) string {
	testutil.Must(w.t, w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: r}}))
	return w.next()
}

func (w watchClient) progress() string {
	testutil.Must(w.t, w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{}}))
	return w.next()
}

// next receives the next response, and describes it as "WATCHID@REVISION", followed by its flags and by each event as
// "TYPE:key<previous value".
func (w watchClient) next() string {
	r := must(w.Recv())
	text := fmt.Sprintf("%d@%d", r.WatchId, r.Header.Revision)
	for _, part := range []struct {
		has  bool
		text string
	}{{r.Created, "created"}, {r.Canceled, "canceled"}, {r.Fragment, "fragment"},
		{r.CancelReason != "", r.CancelReason}, {r.CompactRevision != 0, fmt.Sprint("compacted ", r.CompactRevision)}} {
		if part.has {
			text += " " + part.text
		}
	}
	for _, e := range r.Events {
		if text += fmt.Sprintf(" %v:%s", e.Type, e.Kv.Key); e.PrevKv != nil {
			text += "<" + string(e.PrevKv.Value)
		}
	}
	return text
}

func (w watchClient) expect(got, want string) {
	w.t.Helper()
	if got != want {
		w.t.Fatalf("got %q, want %q", got, want)
	}
}

func TestWatchStreamSendsEtcdsExactResponses(t *testing.T) {
	m, k := newMember(t), []byte("locks/k")
	w := m.watch(m.ctx)
	w.expect(w.create(&pb.WatchCreateRequest{Key: k, PrevKv: true}), "0@1 created")
	w.expect(w.create(&pb.WatchCreateRequest{Key: k, WatchId: 1,
		Filters: []pb.WatchCreateRequest_FilterType{pb.WatchCreateRequest_NOPUT}}), "1@1 created")
	w.expect(w.create(&pb.WatchCreateRequest{Key: k, WatchId: 1}),
		"-1@1 created canceled mvcc: duplicate watch ID provided on the WatchStream")
	w.expect(w.create(&pb.WatchCreateRequest{Key: k, RangeEnd: []byte("a")}),
		"-1@1 created canceled mvcc: watcher range is empty")
	w.expect(w.create(&pb.WatchCreateRequest{Key: k, StartRevision: -1}),
		"-1@1 created canceled etcdserver: mvcc: required revision has been compacted")
	m.put("locks/k", "1")
	w.expect(w.next(), "0@2 PUT:locks/k")
	m.put("locks/k", "2")
	w.expect(w.next(), "0@3 PUT:locks/k<1")
	m.put("other", "")
	w.expect(w.progress(), "-1@4")
	testutil.Must(t, w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{
		CancelRequest: &pb.WatchCancelRequest{}}}))
	w.expect(w.next(), "0@4 canceled")
	must(m.DeleteRange(m.ctx, &pb.DeleteRangeRequest{Key: k}))
	w.expect(w.next(), "1@5 DELETE:locks/k")
	must(m.Compact(m.ctx, &pb.CompactionRequest{Revision: 3}))
	w.expect(w.create(&pb.WatchCreateRequest{Key: k, StartRevision: 2}), "2@5 created")
	w.expect(w.next(), "2@5 canceled compacted 3")
	w.expect(w.create(&pb.WatchCreateRequest{Key: k, StartRevision: 3, PrevKv: true, WatchId: 9}), "9@5 created")
	w.expect(w.next(), "9@5 PUT:locks/k DELETE:locks/k<2") // the put's previous value is compacted
	w.expect(w.create(&pb.WatchCreateRequest{Key: []byte("f"), StartRevision: 7}), "3@5 created")
	testutil.Must(t, w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{}}))
	w.expect(w.create(&pb.WatchCreateRequest{}), "4@5 created") // no progress response comes first
	m.put("f", "")
	m.put("f", "")
	w.expect(w.next(), "3@7 PUT:f")
}

func TestIdleWatcherGetsProgressNotifications(t *testing.T) {
	m := newMember(t, func(s *etcd.Server) { s.ProgressEvery = 20 * time.Millisecond })
	w := m.watch(m.ctx)
	w.create(&pb.WatchCreateRequest{Key: []byte("k")})
	w.create(&pb.WatchCreateRequest{Key: []byte("k"), ProgressNotify: true})
	m.put("other", "")
	for got := w.next(); got != "1@2"; got = w.next() {
		w.expect(got, "1@1")
	}
}

func TestRevisionIsFragmentedOnlyOnRequest(t *testing.T) {
	m := newMember(t)
	m.put("a", strings.Repeat("v", 1<<20))
	m.put("b", strings.Repeat("v", 1<<20))
	must(m.DeleteRange(m.ctx, &pb.DeleteRangeRequest{Key: []byte{0}, RangeEnd: []byte{0}}))
	for fragment, want := range map[bool][]int{false: {2}, true: {1, 1}} {
		w := m.watch(m.ctx)
		w.create(&pb.WatchCreateRequest{RangeEnd: []byte{0}, StartRevision: 4, PrevKv: true, Fragment: fragment})
		for i, events := range want {
			if r := must(w.Recv()); len(r.Events) != events || r.Fragment != (i+1 < len(want)) {
				t.Errorf("fragment %v: response %d has %d events", fragment, i, len(r.Events))
			}
		}
	}
}

// liveBytes returns the live heap of the test and its server.
func liveBytes() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // the second collection empties the sync.Pools
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// dialStalled returns a connection whose streams buffer 64 KiB each, and then block the server until they are read.
func (m *member) dialStalled() *grpc.ClientConn {
	return m.dial(grpc.WithStaticStreamWindowSize(64<<10), grpc.WithStaticConnWindowSize(1<<30))
}
