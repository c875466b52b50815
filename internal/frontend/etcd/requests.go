package etcd

import (
	"cmp"
	"math"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"paxos/internal/kv"
)

// spanOf converts etcd's key and range end to a span of stored keys. Like kv.FlatKey, it escapes the prefixes that the
// store reserves for itself.
func spanOf(key, end []byte) kv.Span { return kv.FlatSpan(kv.Span{Key: string(key), End: string(end)}) }

// revisionOf converts etcd's revision. A number below 1 becomes 0, which means the current revision, or no bound.
func revisionOf(n int64) kv.Revision { return kv.Revision(max(n, 0)) }

// upperBound converts an upper bound on revisions. A negative bound becomes 1, which matches no key: the empty store
// has the revision 1.
func upperBound(n int64) kv.Revision {
	if n < 0 {
		return 1
	}
	return kv.Revision(n)
}

var sortTargets = map[pb.RangeRequest_SortTarget]kv.SortTarget{
	pb.RangeRequest_KEY:     kv.SortByKey,
	pb.RangeRequest_VERSION: kv.SortByVersion,
	pb.RangeRequest_CREATE:  kv.SortByCreate,
	pb.RangeRequest_MOD:     kv.SortByMod,
	pb.RangeRequest_VALUE:   kv.SortByValue,
}

func rangeOf(r *pb.RangeRequest) (*kv.Range, error) {
	by, known := sortTargets[r.GetSortTarget()]
	switch {
	case len(r.GetKey()) == 0:
		return nil, rpctypes.ErrGRPCEmptyKey
	case !known || r.SortOrder < pb.RangeRequest_NONE || r.SortOrder > pb.RangeRequest_DESCEND:
		return nil, rpctypes.ErrGRPCInvalidSortOption
	}
	return &kv.Range{
		Span:      spanOf(r.Key, r.RangeEnd),
		Limit:     int(max(r.Limit, 0)),
		Revision:  revisionOf(r.Revision),
		KeysOnly:  r.KeysOnly,
		CountOnly: r.CountOnly,
		Sort:      kv.Sort{By: by, Descending: r.SortOrder == pb.RangeRequest_DESCEND},
		Filter: kv.Filter{
			MinMod:    revisionOf(r.MinModRevision),
			MaxMod:    upperBound(r.MaxModRevision),
			MinCreate: revisionOf(r.MinCreateRevision),
			MaxCreate: upperBound(r.MaxCreateRevision),
		},
	}, nil
}

func putOf(r *pb.PutRequest) (*kv.Put, error) {
	switch {
	case len(r.GetKey()) == 0:
		return nil, rpctypes.ErrGRPCEmptyKey
	case r.IgnoreValue && len(r.Value) > 0:
		return nil, rpctypes.ErrGRPCValueProvided
	case r.IgnoreLease && r.Lease != 0:
		return nil, rpctypes.ErrGRPCLeaseProvided
	}
	return &kv.Put{
		Key:       kv.FlatKey(string(r.Key)),
		Value:     textOf(r.Value),
		Lease:     kv.LeaseID(r.Lease),
		KeepValue: r.IgnoreValue,
		KeepLease: r.IgnoreLease,
		Prev:      r.PrevKv,
	}, nil
}

func deleteOf(r *pb.DeleteRangeRequest) (*kv.Delete, error) {
	if len(r.GetKey()) == 0 {
		return nil, rpctypes.ErrGRPCEmptyKey
	}
	return &kv.Delete{Span: spanOf(r.Key, r.RangeEnd), Prev: r.PrevKv}, nil
}

var relations = map[pb.Compare_CompareResult]kv.Relation{
	pb.Compare_EQUAL:     kv.Equal,
	pb.Compare_NOT_EQUAL: kv.NotEqual,
	pb.Compare_GREATER:   kv.Greater,
	pb.Compare_LESS:      kv.Less,
}

// compareOf converts a condition. As in etcd, an unknown target counts as equal to the operand, and a condition with an
// unknown relation (etcd's Result) holds. The store has neither of these, and no negative numbers. So compareOf
// replaces such a condition with one that has the same outcome: "less than 0" never holds, and "less than
// math.MaxUint64" always does.
func compareOf(c *pb.Compare) (kv.Compare, error) {
	if len(c.GetKey()) == 0 {
		return kv.Compare{}, rpctypes.ErrGRPCEmptyKey
	}
	relation, known := relations[c.Result]
	out := kv.Compare{Span: spanOf(c.Key, c.RangeEnd), Relation: relation}
	var number int64
	switch c.Target {
	case pb.Compare_VERSION:
		out.Target, number = kv.TargetVersion, c.GetVersion()
	case pb.Compare_CREATE:
		out.Target, number = kv.TargetCreate, c.GetCreateRevision()
	case pb.Compare_MOD:
		out.Target, number = kv.TargetMod, c.GetModRevision()
	case pb.Compare_LEASE:
		out.Target, number = kv.TargetLease, c.GetLease()
	case pb.Compare_VALUE:
		out.Target, out.Value = kv.TargetValue, textOf(c.GetValue())
	default:
		out.Target = kv.TargetVersion
		if known && relation != kv.Equal {
			out.Relation = kv.Less // less than 0 is never true
			return out, nil
		}
		known = false
	}
	out.Number = uint64(number)
	switch { // the store's numbers are unsigned
	case !known && c.Target == pb.Compare_VALUE: // holds unless the key is missing
		return kv.Compare{Span: out.Span, Target: kv.TargetVersion, Relation: kv.Greater}, nil
	case !known:
		out.Target, out.Relation, out.Number = kv.TargetVersion, kv.Less, math.MaxUint64
	case number < 0 && relation == kv.Greater:
		out.Relation, out.Number = kv.Less, math.MaxUint64
	case number < 0 && relation == kv.Less:
		out.Number = 0
	}
	return out, nil
}

// txnOf converts a transaction that is nested depth levels deep. limit bounds its operations, counted as etcd counts
// them: the longest of its three lists counts, and a nested transaction may use what is left.
func txnOf(r *pb.TxnRequest, depth, limit int) (*kv.Txn, error) {
	count := max(len(r.GetCompare()), len(r.GetSuccess()), len(r.GetFailure()))
	if count > limit || depth > kv.MaxDepth {
		return nil, rpctypes.ErrGRPCTooManyOps
	}
	t := &kv.Txn{If: make([]kv.Compare, len(r.GetCompare()))}
	for i, c := range r.GetCompare() {
		var err error
		if t.If[i], err = compareOf(c); err != nil {
			return nil, err
		}
	}
	var thenErr, elseErr error
	t.Then, thenErr = opsOf(r.GetSuccess(), depth, limit-count)
	t.Else, elseErr = opsOf(r.GetFailure(), depth, limit-count)
	return t, cmp.Or(thenErr, elseErr)
}

func opsOf(list []*pb.RequestOp, depth, limit int) (_ []kv.Op, err error) {
	ops := make([]kv.Op, len(list))
	for i, op := range list {
		switch r := op.GetRequest().(type) {
		case *pb.RequestOp_RequestRange:
			ops[i].Range, err = rangeOf(r.RequestRange)
		case *pb.RequestOp_RequestPut:
			ops[i].Put, err = putOf(r.RequestPut)
		case *pb.RequestOp_RequestDeleteRange:
			ops[i].Delete, err = deleteOf(r.RequestDeleteRange)
		case *pb.RequestOp_RequestTxn:
			ops[i].Txn, err = txnOf(r.RequestTxn, depth+1, limit)
		default:
			err = rpctypes.ErrGRPCKeyNotFound
		}
		if err != nil {
			return nil, err
		}
	}
	return ops, nil
}

// isSerializable reports whether a transaction has nothing but serializable ranges.
func isSerializable(r *pb.TxnRequest) bool {
	for _, ops := range [][]*pb.RequestOp{r.Success, r.Failure} {
		for _, op := range ops {
			if !op.GetRequestRange().GetSerializable() {
				return false
			}
		}
	}
	return len(r.Success)+len(r.Failure) > 0
}
