//go:build full

package etcd_test

import (
	"errors"
	"slices"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"paxos/test/support/testutil"
)

// For each path, the test has two JSON templates, which ExtremeJSON fills with huge lists and strings.
func TestDecodersRefuseExtremeInputWithLittleMemory(t *testing.T) {
	m := newMember(t)
	for path, forms := range map[string][2]string{
		"/v3/kv/txn":             {`{"success":%s}`, `{"success":[{"request_put":{"key":%s}}]}`},
		"/v3/kv/put":             {`{"key":%s}`, `{"key":"aw==","value":%s}`},
		"/v3/cluster/member/add": {`{"peerURLs":%s}`, `{"peerURLs":[%s]}`},
		"/v3/watch":              {`{"create_request":{"filters":%s}}`, `{"create_request":{"key":%s}}`},
		"/v3/lease/keepalive":    {`{"ID":%s}`, `{"ID":%s}`},
	} {
		for name, body := range testutil.ExtremeJSON(forms[0], forms[1], 3<<20) {
			testutil.CheckAllocationBound(t, path+" with "+name, len(body), func() {
				if code, answer := m.request("POST", path, body); code/100 != 4 {
					t.Errorf("%s with %s = %d %.200s, want a 4xx status", path, name, code, answer)
				}
			})
		}
	}
	deep := &pb.TxnRequest{}
	for range 3000 {
		deep = &pb.TxnRequest{Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestTxn{RequestTxn: deep}}}}
	}
	wide := &pb.TxnRequest{Success: slices.Repeat([]*pb.RequestOp{{}}, 700_000)}
	nested := &pb.TxnRequest{Failure: []*pb.RequestOp{{Request: &pb.RequestOp_RequestTxn{RequestTxn: wide}}}}
	for name, txn := range map[string]*pb.TxnRequest{"deep": deep, "wide": wide, "nested": nested} {
		testutil.CheckAllocationBound(t, name, 2*len(wide.Success), func() {
			if _, err := m.Txn(m.ctx, txn); !errors.Is(err, rpctypes.ErrGRPCTooManyOps) {
				t.Errorf("%s transaction = %v, want ErrGRPCTooManyOps", name, err)
			}
		})
	}
}
