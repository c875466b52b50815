package etcd

import (
	"bytes"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"paxos/internal/kv"
	"paxos/test/support/testutil"
)

// A large response is encoded in parts of partBytes. Together they must equal protobuf's encoding, wherever a part
// ends.
func TestPartEncodingMatchesProtobuf(t *testing.T) {
	for shift := range 80 { // the end of a part falls on each byte of the second key
		r := &kv.Response{Count: 300, More: true, KVs: []kv.KeyValue{
			{Key: "a", Value: strings.Repeat("v", partBytes-shift), Create: 1, Mod: 2, Version: 3},
			{Key: "b", Create: 1 << 40, Mod: 1 << 41, Version: 1, Lease: 1 << 63},
			{Key: "c", Value: strings.Repeat("0123456", partBytes/2)}}}
		want, err := proto.Marshal(rangeResponse(&pb.ResponseHeader{ClusterId: 1, Revision: 3}, &kv.Range{}, r))
		testutil.Must(t, err)
		parts, freed := splitMessage(&keysResponse{Response: r, header: headerFields{1, 0, 3, 0}}, nil)
		first, again := parts.Materialize(), parts.Materialize()
		if !bytes.Equal(first, want) || !bytes.Equal(again, want) {
			t.Fatalf("the bytes differ at a shift of %d", shift)
		}
		parts.Free()
		<-freed
	}
}
