package etcd_test

import (
	"context"
	"io"
	"math"
	"net/http"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"paxos/internal/frontend/edge/edgetest"
	"paxos/internal/frontend/etcd"
	"paxos/test/support/testutil"
)

// member is an etcd server over a store in memory, and a connection to it.
type member struct {
	*edgetest.ClientService
	pb.KVClient
	t       *testing.T
	ctx     context.Context
	address string
	conn    *grpc.ClientConn
}

func newMember(t *testing.T, prepare ...func(*etcd.Server)) *member {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	m := &member{ClientService: edgetest.New(t), t: t, ctx: ctx}
	s, err := etcd.New(m.Parts)
	testutil.Must(t, err)
	for _, p := range prepare {
		p(s)
	}
	m.address = edgetest.Serve(t, s)
	m.conn = m.dial()
	m.KVClient = pb.NewKVClient(m.conn)
	return m
}

func (m *member) dial(options ...grpc.DialOption) *grpc.ClientConn {
	usual := []grpc.DialOption{grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32))}
	conn, err := grpc.NewClient(m.address, append(usual, options...)...)
	testutil.Must(m.t, err)
	m.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// must returns result, or panics if err is not nil. The panic's stack shows the line of the call.
func must[T any](result T, err error) T {
	if err != nil {
		panic(err)
	}
	return result
}

// errorOf returns only the error of a call with two results.
func errorOf[T any](_ T, err error) error { return err }

func (m *member) put(key, value string) int64 {
	return must(m.Put(m.ctx, &pb.PutRequest{Key: []byte(key), Value: []byte(value)})).Header.Revision
}

func putOp(key string) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte(key)}}}
}

func rangeOp(r *pb.RangeRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: r}}
}

func allKeysRequest() *pb.RangeRequest { return &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}} }

// request sends an HTTP request. header alternates between names and values.
func (m *member) request(method, path, body string, header ...string) (int, string) {
	r := must(http.NewRequestWithContext(m.ctx, method, "http://"+m.address+path, strings.NewReader(body)))
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	answer := must(http.DefaultClient.Do(r))
	defer answer.Body.Close()
	return answer.StatusCode, strings.ReplaceAll(string(must(io.ReadAll(answer.Body))), `, "`, `,"`)
}
