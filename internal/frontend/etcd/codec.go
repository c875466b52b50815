package etcd

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/encoding"
	protocodec "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"paxos/internal/kv"
)

// codec is the protobuf codec with two changes. It passes on answers that are already encoded. And it does not decode a
// transaction with too many operations, because an empty operation grows from 2 bytes to 70 when it is decoded.
type codec struct {
	encoding.CodecV2
	limits requestLimits
	meters *meters // counts the bytes that are sent and received
}

func newCodec(limits requestLimits, m *meters) codec {
	return codec{encoding.GetCodecV2(protocodec.Name), limits, m}
}

func (c codec) Marshal(v any) (mem.BufferSlice, error) {
	if encoded, is := v.(mem.BufferSlice); is {
		c.meters.sent.Add(encoded.Len())
		return encoded, nil
	}
	return c.CodecV2.Marshal(v)
}

func (c codec) Unmarshal(data mem.BufferSlice, v any) error {
	c.meters.received.Add(data.Len())
	txn, is := v.(*pb.TxnRequest)
	if !is {
		return c.CodecV2.Unmarshal(data, v)
	}
	buffer := data.MaterializeToBuffer(mem.DefaultBufferPool())
	defer buffer.Free()
	if operationsLeft(buffer.ReadOnlyData(), 1, c.limits.allOperations) < 0 {
		// An error here would reach the client as Internal. This oversized list makes Txn fail as in etcd.
		txn.Compare = make([]*pb.Compare, c.limits.operations+1)
		return nil
	}
	return proto.Unmarshal(buffer.ReadOnlyData(), txn)
}

// The numbers of fields in etcd's rpc.proto.
const (
	compareField    = 1 // of TxnRequest, like the next two
	successField    = 2
	failureField    = 3
	requestTxnField = 4 // of RequestOp
)

// operationsLeft subtracts the comparisons and operations of an encoded TxnRequest from left. It stops when the result
// is negative, which it also is if the transaction is nested too deep.
func operationsLeft(txn []byte, depth, left int) int {
	if depth > kv.MaxDepth {
		return -1
	}
	eachMessage(txn, func(field protowire.Number, op []byte) bool {
		if field == compareField || field == successField || field == failureField {
			left--
		}
		if field == successField || field == failureField {
			eachMessage(op, func(field protowire.Number, nested []byte) bool {
				if field == requestTxnField {
					left = operationsLeft(nested, depth+1, left)
				}
				return left >= 0
			})
		}
		return left >= 0
	})
	return left
}

// eachMessage calls f for the length-delimited fields of a message, until f returns false or the message is malformed.
func eachMessage(b []byte, f func(protowire.Number, []byte) bool) {
	for len(b) > 0 {
		field, kind, size := protowire.ConsumeField(b)
		if size < 0 {
			return
		}
		if kind == protowire.BytesType {
			_, _, tag := protowire.ConsumeTag(b)
			if content, _ := protowire.ConsumeBytes(b[tag:]); !f(field, content) {
				return
			}
		}
		b = b[size:]
	}
}
