package etcd

import (
	"bytes"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"paxos/internal/kv"
	"paxos/internal/store"
)

func TestEventEncodingMatchesProtobuf(t *testing.T) {
	keyValues := rapid.Custom(func(t *rapid.T) kv.KeyValue {
		return kv.KeyValue{Key: rapid.StringN(1, 300, -1).Draw(t, "key"), Value: rapid.String().Draw(t, "value"),
			Create: kv.Revision(rapid.Uint64().Draw(t, "create")), Mod: kv.Revision(rapid.Uint64().Draw(t, "mod")),
			Version: rapid.Uint64().Draw(t, "version"), Lease: kv.LeaseID(rapid.Uint64().Draw(t, "lease"))}
	})
	rapid.Check(t, func(t *rapid.T) {
		r := eventResponse{header: rapid.Make[headerFields]().Draw(t, "header"), watchID: rapid.Int64().Draw(t, "id"),
			fragment: rapid.Bool().Draw(t, "fragment"), prev: rapid.Bool().Draw(t, "prev")}
		h := r.header
		message := &pb.WatchResponse{WatchId: r.watchID, Fragment: r.fragment,
			Header: &pb.ResponseHeader{ClusterId: h[0], MemberId: h[1], Revision: int64(h[2]), RaftTerm: h[3]}}
		for _, k := range rapid.SliceOfN(keyValues, 1, 4).Draw(t, "events") {
			event := kv.Event{Type: kv.PutEvent, KV: k, Prev: rapid.Ptr(keyValues, true).Draw(t, "previous")}
			pbEvent := &mvccpb.Event{Kv: setKeyValue(&mvccpb.KeyValue{}, &k)}
			if rapid.Bool().Draw(t, "deleted") {
				event.Type, pbEvent.Type = kv.DeleteEvent, mvccpb.Event_DELETE
			}
			if r.prev && event.Prev != nil {
				pbEvent.PrevKv = setKeyValue(&mvccpb.KeyValue{}, event.Prev)
			}
			r.events, message.Events = append(r.events, event), append(message.Events, pbEvent)
		}
		want, err := proto.Marshal(message)
		if got := encodeAll(&r); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("got %x, want %x (%v)", got, want, err)
		}
	})
}

func TestLeasesEncodingMatchesProtobuf(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := rapid.Make[headerFields]().Draw(t, "header")
		message := &pb.LeaseLeasesResponse{
			Header: &pb.ResponseHeader{ClusterId: h[0], MemberId: h[1], Revision: int64(h[2]), RaftTerm: h[3]}}
		var leases []store.Lease
		for _, id := range rapid.SliceOf(rapid.Uint64Min(1)).Draw(t, "ids") {
			leases = append(leases, store.Lease{LeaseInfo: kv.LeaseInfo{ID: kv.LeaseID(id)}})
			message.Leases = append(message.Leases, &pb.LeaseStatus{ID: int64(id)})
		}
		want, err := proto.Marshal(message)
		if got := encodeLeases(h, leases); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("got %x, want %x (%v)", got, want, err)
		}
	})
}
