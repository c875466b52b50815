package etcd

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store/storeconfig"
)

const (
	// The defaults of etcd's --max-request-bytes and --max-txn-ops.
	defaultRequestBytes = 3 << 19 // 1.5 MiB
	defaultOperations   = 128
	// grpcMargin is how many bytes etcd receives beyond its limit on requests, so that it can refuse a large request
	// with its own error instead of gRPC's.
	grpcMargin = 512 << 10
	// commandMargin is the bytes that a command may need besides its request, such as for the user's name.
	commandMargin = 1 << 10
)

// requestLimits are etcd's limits on a request, as they follow from the store's settings.
type requestLimits struct {
	bytes         int   // etcd's --max-request-bytes
	receivedBytes int64 // of a gRPC message
	operations    int   // etcd's --max-txn-ops, which bounds each list of a transaction
	allOperations int   // of all its lists together
}

func newRequestLimits(s *storeconfig.Settings) requestLimits {
	l := requestLimits{bytes: requestBytes(s.MaxValueBytes), operations: defaultOperations,
		allOperations: kv.FlatOperations * s.MaxOperations}
	l.receivedBytes = int64(l.bytes + grpcMargin)
	if s.HasMaxOperations() {
		l.operations = s.MaxOperations
	}
	return l
}

// requestBytes returns 1.5 times --max-value-bytes, as far as that fits into a command, and at least etcd's default.
func requestBytes(maxValueBytes int) int {
	return max(defaultRequestBytes, maxValueBytes+min(maxValueBytes/2, serve.BodyMargin-commandMargin))
}

// MaxValueBytes returns the largest size that k's value may have in a put, at nodes with this --max-value-bytes.
func MaxValueBytes(k kv.KeyValue, maxValueBytes int) int {
	put := &pb.PutRequest{Key: bytesOf(kv.FlatName(k.Key)), Value: bytesOf(k.Value), Lease: int64(k.Lease)}
	rest := proto.Size(put) - len(k.Value)
	return min(kv.Limits{ValueBytes: maxValueBytes}.FlatValueBytes(), requestBytes(maxValueBytes)-rest)
}
