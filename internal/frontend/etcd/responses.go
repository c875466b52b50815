package etcd

import (
	"encoding/binary"
	"hash/fnv"
	"unsafe"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"paxos/internal/kv"
	"paxos/paxos"
)

// Keys and values are converted between messages and the store's types without a copy. So nothing may write to a
// message's bytes.

func bytesOf(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) } // #nosec G103 -- see above

func textOf(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) } // #nosec G103 -- see above

// memberID hashes a node's id to an etcd member id, which is never 0.
func memberID(id paxos.NodeID) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(id)) // never fails (hash.Hash)
	return max(h.Sum64(), 1)
}

// headerFields are the fields of a pb.ResponseHeader: cluster id, member id, revision, and Raft term, for which the
// leader's ballot stands in.
type headerFields [4]uint64

func (s *Server) headerFields(revision kv.Revision) headerFields {
	now := s.Status()
	return headerFields{max(binary.BigEndian.Uint64(now.Cluster[:]), 1), s.memberID, uint64(revision),
		max(uint64(now.Ballot), 1)}
}

func (s *Server) header(revision kv.Revision) *pb.ResponseHeader {
	h := s.headerFields(revision)
	return &pb.ResponseHeader{ClusterId: h[0], MemberId: h[1], Revision: int64(h[2]), RaftTerm: h[3]}
}

func setKeyValue(to *mvccpb.KeyValue, from *kv.KeyValue) *mvccpb.KeyValue {
	to.Key, to.Value = bytesOf(kv.FlatName(from.Key)), bytesOf(from.Value)
	to.CreateRevision, to.ModRevision = int64(from.Create), int64(from.Mod)
	to.Version, to.Lease = int64(from.Version), int64(from.Lease)
	return to
}

func keyValues(list []kv.KeyValue) []*mvccpb.KeyValue {
	storage, out := make([]mvccpb.KeyValue, len(list)), make([]*mvccpb.KeyValue, len(list))
	for i := range list {
		out[i] = setKeyValue(&storage[i], &list[i])
	}
	return out
}

// hidesLeases reports whether a range's keys are returned without their leases. etcd answers such a range from its
// index, which has no leases.
func hidesLeases(keyRange *kv.Range) bool {
	return keyRange.KeysOnly && keyRange.Sort.By != kv.SortByValue
}

func rangeResponse(header *pb.ResponseHeader, keyRange *kv.Range, r *kv.Response) *pb.RangeResponse {
	out := &pb.RangeResponse{Header: header, Kvs: keyValues(r.KVs), More: r.More, Count: int64(r.Count)}
	if hidesLeases(keyRange) {
		for _, item := range out.Kvs {
			item.Lease = 0
		}
	}
	return out
}

func putResponse(header *pb.ResponseHeader, r *kv.Response) *pb.PutResponse {
	out := &pb.PutResponse{Header: header}
	if len(r.KVs) > 0 {
		out.PrevKv = setKeyValue(&mvccpb.KeyValue{}, &r.KVs[0])
	}
	return out
}

func deleteResponse(header *pb.ResponseHeader, r *kv.Response) *pb.DeleteRangeResponse {
	return &pb.DeleteRangeResponse{Header: header, Deleted: int64(r.Count), PrevKvs: keyValues(r.KVs)}
}

// txnResponse converts the result of a transaction. The header of each operation has the revision after that operation:
// the previous revision up to the first operation that changes a key, and the new revision from there on.
func txnResponse(header *pb.ResponseHeader, t *kv.Txn, r *kv.Result) *pb.TxnResponse {
	var w txnConverter
	out := w.response(t, &kv.TxnResponse{Succeeded: r.Succeeded, Responses: r.Responses})
	out.Header = header
	for i, h := range w.headers {
		if h.Revision = header.Revision; w.wrote && i < w.opsBeforeWrite {
			h.Revision--
		}
	}
	return out
}

// txnConverter collects the headers of a transaction's operations, in their order.
type txnConverter struct {
	headers        []*pb.ResponseHeader
	wrote          bool
	opsBeforeWrite int // operations before the first that changed a key
}

func (w *txnConverter) header(writes bool) *pb.ResponseHeader {
	if w.wrote = w.wrote || writes; !w.wrote {
		w.opsBeforeWrite++
	}
	w.headers = append(w.headers, &pb.ResponseHeader{})
	return w.headers[len(w.headers)-1]
}

func (w *txnConverter) response(t *kv.Txn, r *kv.TxnResponse) *pb.TxnResponse {
	ops := t.Else
	if r.Succeeded {
		ops = t.Then
	}
	out := &pb.TxnResponse{Header: &pb.ResponseHeader{}, Succeeded: r.Succeeded}
	for i, op := range ops {
		item, got := &pb.ResponseOp{}, &r.Responses[i]
		switch {
		case op.Range != nil:
			item.Response = &pb.ResponseOp_ResponseRange{ResponseRange: rangeResponse(w.header(false), op.Range, got)}
		case op.Put != nil:
			item.Response = &pb.ResponseOp_ResponsePut{ResponsePut: putResponse(w.header(true), got)}
		case op.Delete != nil:
			deleted := deleteResponse(w.header(got.Count > 0), got)
			item.Response = &pb.ResponseOp_ResponseDeleteRange{ResponseDeleteRange: deleted}
		default:
			item.Response = &pb.ResponseOp_ResponseTxn{ResponseTxn: w.response(op.Txn, got.Txn)}
		}
		out.Responses = append(out.Responses, item)
	}
	return out
}
