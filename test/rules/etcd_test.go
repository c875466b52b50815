//go:build full

package rules

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"paxos/client"
	"paxos/internal/kv"
	"paxos/test/support/testcluster"
)

// flatSpan returns a span as a key and an end, which is the form of etcd and of the state machine.
func flatSpan(span client.KeySpan) kv.Span {
	if span.Prefix {
		return kv.Prefix(span.Key)
	}
	return kv.Span{Key: cmp.Or(span.Key, "\x00"), End: span.End}
}

func etcdRange(span client.KeySpan) *pb.RangeRequest {
	return &pb.RangeRequest{Key: []byte(flatSpan(span).Key), RangeEnd: []byte(flatSpan(span).End)}
}

func etcdPut(key, value string) *pb.PutRequest {
	return &pb.PutRequest{Key: []byte(key), Value: []byte(value)}
}

func etcdDelete(span client.KeySpan) *pb.DeleteRangeRequest {
	r := etcdRange(span)
	return &pb.DeleteRangeRequest{Key: r.Key, RangeEnd: r.RangeEnd}
}

func etcdWatch(span client.KeySpan, from int64) *pb.WatchRequest {
	r := etcdRange(span)
	return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: r.Key, RangeEnd: r.RangeEnd, StartRevision: from}}}
}

// canceled returns the answer of a watch that the server has canceled. Its reason is the text of a gRPC error.
func canceled(r *pb.WatchResponse) answer {
	_, reason, _ := strings.Cut(r.CancelReason, "desc = ")
	return newAnswer(reason, r)
}

// A watchStream passes on the responses to one request, until received returns false.
type watchStream func(ctx context.Context, request *pb.WatchRequest, received func(*pb.WatchResponse) bool) answer

// watch continues on a new stream if an established one ends, as etcd's client does.
func (open watchStream) watch(ctx context.Context, span client.KeySpan, received func(string)) answer {
	for next := int64(0); ; {
		established := false
		got := open(ctx, etcdWatch(span, next), func(r *pb.WatchResponse) bool {
			if established = true; next == 0 || !r.Created {
				next = r.Header.Revision + 1
			}
			received(r.String())
			return true
		})
		if !established || etcdAPI.means(got, denied) {
			return got
		}
	}
}

// etcd calls etcd's API by gRPC. Like etcd's client, it exchanges a password for a token, and does so again if the
// token is refused.
type etcd struct {
	*connection
	grpc  *grpc.ClientConn
	login string // the token
}

func dialEtcd(c *connection) *etcd {
	conn, err := grpc.NewClient("passthrough:///"+c.node.Address(testcluster.EtcdPort),
		grpc.WithTransportCredentials(credentials.NewTLS(c.tls())),
		grpc.WithContextDialer(func(ctx context.Context, to string) (net.Conn, error) { return c.dial(ctx, "", to) }))
	c.must(err)
	context.AfterFunc(c.ctx, func() { _ = conn.Close() })
	return &etcd{c, conn, c.token}
}

// withLogin calls f with the token in its context, and converts the result.
func (e *etcd) withLogin(ctx context.Context, f func(context.Context) (any, error)) answer {
	result, err := any(nil), rpctypes.ErrGRPCInvalidAuthToken
	if e.login != "" || e.password == "" {
		result, err = f(metadata.AppendToOutgoingContext(ctx, "token", e.login))
	}
	if e.password != "" && errors.Is(err, rpctypes.ErrGRPCInvalidAuthToken) {
		var login *pb.AuthenticateResponse
		login, err = pb.NewAuthClient(e.grpc).Authenticate(ctx,
			&pb.AuthenticateRequest{Name: e.user, Password: e.password})
		if err == nil {
			e.login = login.Token
			result, err = f(metadata.AppendToOutgoingContext(ctx, "token", e.login))
		}
	}
	if refusal, is := result.(answer); is {
		return refusal
	} else if err != nil {
		return newAnswer(status.Convert(err).Message(), status.Convert(err).Details())
	}
	return newAnswer(nil, result)
}

func (e *etcd) call(method string, request, response proto.Message) answer {
	return e.withLogin(e.ctx, func(ctx context.Context) (any, error) {
		return response, e.grpc.Invoke(ctx, "/etcdserverpb.KV/"+method, request, response)
	})
}

// stream is a watchStream.
func (e *etcd) stream(ctx context.Context, request *pb.WatchRequest, received func(*pb.WatchResponse) bool) answer {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return e.withLogin(ctx, func(ctx context.Context) (any, error) {
		watch, err := pb.NewWatchClient(e.grpc).Watch(ctx)
		if err != nil {
			return nil, err
		}
		_ = watch.Send(request) // Recv returns the error
		for {
			response, err := watch.Recv()
			if response.GetCanceled() {
				return canceled(response), nil
			} else if err != nil || !received(response) {
				return nil, err
			}
		}
	})
}

func newEtcd(c *connection) adapter {
	e := dialEtcd(c)
	a := etcdKeys(e.call)
	a.peek = func(span client.KeySpan) []answer {
		count := etcdRange(span)
		count.CountOnly = true
		streamed := e.withLogin(c.ctx, func(ctx context.Context) (any, error) {
			parts, err := pb.NewKVClient(e.grpc).RangeStream(ctx, count)
			if err != nil {
				return nil, err
			}
			return parts.Recv()
		})
		history := e.stream(c.ctx, etcdWatch(span, 1), func(*pb.WatchResponse) bool { return false })
		return []answer{e.call("Range", count, &pb.RangeResponse{}), streamed, history}
	}
	a.watch = watchStream(e.stream).watch
	return a
}

// etcdKeys returns an adapter with the methods of etcd's service KV.
func etcdKeys(call func(method string, request, response proto.Message) answer) adapter {
	return adapter{
		read:  func(span client.KeySpan) answer { return call("Range", etcdRange(span), &pb.RangeResponse{}) },
		write: func(key, value string) answer { return call("Put", etcdPut(key, value), &pb.PutResponse{}) },
		remove: func(span client.KeySpan, _ bool) answer {
			return call("DeleteRange", etcdDelete(span), &pb.DeleteRangeResponse{})
		},
	}
}

func etcdOperations(request proto.Message) []*pb.RequestOp {
	op := &pb.RequestOp{}
	switch r := request.(type) {
	case *pb.RangeRequest:
		op.Request = &pb.RequestOp_RequestRange{RequestRange: r}
	case *pb.PutRequest:
		op.Request = &pb.RequestOp_RequestPut{RequestPut: r}
	case *pb.DeleteRangeRequest:
		op.Request = &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: r}
	}
	return []*pb.RequestOp{op}
}

func newEtcdTxn(c *connection) adapter {
	e := dialEtcd(c)
	send := func(txn *pb.TxnRequest) answer { return e.call("Txn", txn, &pb.TxnResponse{}) }
	a := etcdKeys(func(_ string, request, _ proto.Message) answer {
		return send(&pb.TxnRequest{Success: etcdOperations(request)})
	})
	a.peek = func(span client.KeySpan) []answer {
		r, unusedPut := etcdRange(span), etcdOperations(etcdPut(c.home+"k", ""))
		return []answer{
			send(&pb.TxnRequest{Compare: []*pb.Compare{{Key: r.Key, RangeEnd: r.RangeEnd}}}),
			send(&pb.TxnRequest{Failure: etcdOperations(etcdDelete(span))}),
			send(&pb.TxnRequest{Failure: append(unusedPut, etcdOperations(r)...)}), // goes through the log
		}
	}
	return a
}

// gatewayAnswer converts an HTTP answer to the gRPC error that it stands for.
func gatewayAnswer(got answer) answer {
	if restAPI.means(got, ok) {
		return newAnswer(nil, got.text)
	}
	var failure struct{ Message string }
	_ = json.Unmarshal([]byte(got.text), &failure)
	return newAnswer(cmp.Or(failure.Message, got.code), got.text)
}

func newGateway(c *connection) adapter {
	a := etcdKeys(func(method string, request, _ proto.Message) answer {
		path := "/v3/kv/" + strings.ToLower(method)
		return gatewayAnswer(c.request(testcluster.EtcdPort, "POST "+path, protojson.Format(request)))
	})
	a.watch = watchStream(c.gatewayStream).watch
	return a
}

// gatewayStream is a watchStream.
func (c *connection) gatewayStream(ctx context.Context, request *pb.WatchRequest,
	received func(*pb.WatchResponse) bool) answer {
	body := strings.NewReader(protojson.Format(request))
	response, refusal := c.open(ctx, testcluster.EtcdPort, "POST /v3/watch", body)
	if response == nil {
		return gatewayAnswer(refusal)
	}
	defer response.Body.Close()
	for lines := json.NewDecoder(response.Body); ; {
		var line struct{ Result, Error json.RawMessage }
		var result pb.WatchResponse
		switch {
		case lines.Decode(&line) != nil || protojson.Unmarshal(line.Result, &result) != nil:
			return gatewayAnswer(newAnswer("ended", string(line.Error)))
		case result.Canceled:
			return canceled(&result)
		case !received(&result):
			return newAnswer(nil, "")
		}
	}
}
