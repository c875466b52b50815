package greedy

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

const (
	largestPage       = 10_000    // keys
	windowBytes       = 256 << 10 // of a gRPC stream, and of one read
	maxErrorBodyBytes = 1 << 10
)

// transport returns a new pool of connections. It is used for gRPC too, because gRPC's own client keeps each response
// whole in memory, and cannot send or read one slowly.
func (t Target) transport(api API) *http.Transport {
	transport := &http.Transport{DialContext: t.Dial, DisableCompression: true}
	if api == Etcd {
		transport.Protocols, transport.MaxConnsPerHost = new(http.Protocols), 1
		transport.Protocols.SetUnencryptedHTTP2(true)
		transport.HTTP2 = &http.HTTP2Config{MaxReceiveBufferPerStream: windowBytes}
	}
	return transport
}

// route returns the method and the path of the caller's request.
func (c caller) route() string {
	return map[API]map[Call]string{
		REST: {
			List:  fmt.Sprintf("GET /kv/%s?prefix&limit=%d", fillPrefix, largestPage),
			Watch: fmt.Sprintf("GET /watch?prefix=%s&from=%d", prefix, c.watchFrom),
			Put:   "PUT /kv/" + c.key,
		},
		Consul: {
			List:  "GET /v1/kv/" + fillPrefix + "?recurse",
			Watch: "GET /v1/kv/" + prefix + "?recurse&index=1",
			Put:   "PUT /v1/kv/" + c.key,
		},
		Etcd: {
			List:  "POST /etcdserverpb.KV/Range",
			Watch: "POST /etcdserverpb.Watch/Watch",
			Put:   "POST /etcdserverpb.KV/Put",
		},
		Gateway: {List: "POST /v3/kv/range", Watch: "POST /v3/watch", Put: "POST /v3/kv/put"},
	}[c.API][c.Call]
}

func (c caller) etcdMessage() proto.Message {
	switch c.Call {
	case List:
		return &pb.RangeRequest{Key: []byte(fillPrefix), RangeEnd: []byte(fillPrefix + "~")}
	case Watch:
		create := &pb.WatchCreateRequest{Key: []byte(prefix), RangeEnd: []byte(prefix + "~"),
			StartRevision: c.watchFrom}
		return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}
	}
	return &pb.PutRequest{Key: []byte(c.key), Value: []byte(c.value)}
}

// body returns the request's body. A gRPC message is framed by a flag byte and its length.
func (c caller) body() ([]byte, error) {
	switch c.API {
	case Gateway:
		return protojson.Marshal(c.etcdMessage())
	case Etcd:
		m := c.etcdMessage()
		return proto.MarshalOptions{}.MarshalAppend(binary.BigEndian.AppendUint32([]byte{0}, uint32(proto.Size(m))), m)
	}
	return []byte(c.value), nil
}

func (c caller) request(ctx context.Context) (*http.Request, error) {
	body, err := c.body()
	if err != nil {
		return nil, err
	}
	method, path, _ := strings.Cut(c.route(), " ")
	request, err := http.NewRequestWithContext(ctx, method, "http://"+c.At.address(c.API)+path, nil)
	if err != nil || len(body) == 0 {
		return request, err
	}
	request.Body = io.NopCloser(pacedReader{bytes.NewReader(body), rateLimit{ctx, c.Rate}})
	if c.API == Etcd {
		request.Header = http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}}
	} else {
		request.ContentLength = int64(len(body))
	}
	return request, nil
}

// callHTTP makes one call over HTTP or gRPC, at the group's rate, and returns how many bytes it has read.
func (c caller) callHTTP(ctx context.Context) (int64, error) {
	request, err := c.request(ctx)
	if err != nil {
		return 0, err
	}
	response, err := c.http.RoundTrip(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(io.LimitReader(response.Body, maxErrorBodyBytes))
		return 0, fmt.Errorf("%s: %s", response.Status, text)
	}
	if response.Header.Get("Grpc-Status") != "" {
		return 0, grpcError(response.Header)
	}
	if err := c.stall(ctx); err != nil {
		return 0, err
	}
	// io.Discard by itself would read 8 KiB at a time, which is too little for the timers of a high rate.
	discard := struct{ io.Writer }{io.Discard}
	n, err := io.CopyBuffer(discard, pacedReader{response.Body, rateLimit{ctx, c.Rate}}, make([]byte, windowBytes))
	if err == nil && c.API == Etcd {
		err = grpcError(response.Trailer)
	}
	return n, err
}

func grpcError(h http.Header) error {
	if code := h.Get("Grpc-Status"); code != "0" {
		return fmt.Errorf("gRPC status %q: %s", code, h.Get("Grpc-Message"))
	}
	return nil
}

// oldestRevision returns the first revision that is not compacted, or 1 if the target reports no compaction.
func (t Target) oldestRevision(ctx context.Context) int64 {
	header, _ := t.send(ctx, http.MethodGet, t.REST+"/kv/absent?revision=1", "")
	compacted, _ := strconv.ParseInt(header.Get("Paxos-Compacted"), 10, 64)
	return compacted + 1
}

// send sends one request. Any status but 200 is an error, and the header is returned even then.
func (t Target) send(ctx context.Context, method, url, body string) (http.Header, error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+url, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Close = true
	response, err := t.transport(REST).RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s %s: %s", method, url, response.Status)
	}
	return response.Header, err
}
