package etcd

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"net"
	"net/http"
	"strconv"
	"strings"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"go.etcd.io/etcd/api/v3/etcdserverpb/gw"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	electiongw "go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb/gw"
	lockgw "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb/gw"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"paxos/internal/frontend/edge"
	"paxos/internal/security/certs"
)

// newHTTPHandler returns the handler of etcd's routes other than gRPC: the JSON gateway, the metrics, the health checks
// and the version.
func (s *Server) newHTTPHandler() (http.Handler, error) {
	gateway, err := s.newGateway()
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	for _, root := range []string{"/v3/", "/v3beta/", "/v3alpha/"} {
		mux.HandleFunc(root, func(w http.ResponseWriter, r *http.Request) {
			r.URL.Path = "/v3/" + strings.TrimPrefix(r.URL.Path, root)
			if isWebSocket(r) {
				s.serveWebSocket(gateway, w, r)
			} else {
				s.serveGateway(gateway, w, r)
			}
		})
	}
	mux.Handle("GET /metrics", s.meters.page)
	s.addHealthRoutes(mux)
	mux.HandleFunc("GET /version", func(w http.ResponseWriter, _ *http.Request) {
		writeJSON(w, http.StatusOK, struct {
			Server  string `json:"etcdserver"`
			Cluster string `json:"etcdcluster"`
			Storage string `json:"storage"`
		}{version, minorVersion, minorVersion})
	})
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "this port answers etcd's v3 API: gRPC, POST /v3/…, GET /health, /version and /metrics; "+
			"the store's own REST API, which paxosctl uses, is at "+s.Settings.Advertise, http.StatusNotFound)
	})
	return mux, nil
}

// newHTTPServer returns the server for all connections except those that offer only HTTP/2, as gRPC clients do. A
// client that also offers HTTP/1.1, such as a proxy, may mix gRPC with other requests, so the content type selects the
// handler.
func (s *Server) newHTTPServer(h http.Handler) *http.Server {
	server := s.NewHTTPServer(h)
	server.Protocols = new(http.Protocols)
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true) // edge.Conn has done TLS, so net/http sees plain text
	server.HTTP2 = &http.HTTP2Config{MaxConcurrentStreams: maxStreams}
	guarded, withPeer := server.Handler, server.ConnContext
	server.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		return context.WithValue(withPeer(ctx, c), connectionKey{}, newConnection(c, c.RemoteAddr().(*edge.Peer)))
	}
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor == 2 && strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") {
			s.grpcOverHTTP.ServeHTTP(w, r)
		} else {
			guarded.ServeHTTP(w, r)
		}
	})
	return server
}

func writeJSON(w http.ResponseWriter, code int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(v) // an error means that the caller is gone
}

// newGateway returns etcd's own JSON handlers. They call the gRPC server through a pipe.
func (s *Server) newGateway() (_ *runtime.ServeMux, err error) {
	s.gateway, err = grpc.NewClient("passthrough:///gateway",
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)),
		grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) {
			near, far := net.Pipe()
			s.grpcConns.Put(newConnection(far, nil))
			return near, nil
		}))
	if err != nil {
		return nil, err
	}
	mux := runtime.NewServeMux(
		runtime.WithMarshalerOption(runtime.MIMEWildcard, gatewayJSON),
		runtime.WithStreamErrorHandler(streamStatus),
		runtime.WithIncomingHeaderMatcher(passHeader), runtime.WithMetadata(describePeer))
	for _, register := range []func(context.Context, *runtime.ServeMux, *grpc.ClientConn) error{
		gw.RegisterKVHandler, gw.RegisterWatchHandler, gw.RegisterLeaseHandler, gw.RegisterClusterHandler,
		gw.RegisterMaintenanceHandler, gw.RegisterAuthHandler, lockgw.RegisterLockHandler,
		electiongw.RegisterElectionHandler,
	} {
		err = errors.Join(err, register(s.lifetime, mux, s.gateway))
	}
	return mux, err
}

// passHeader selects the headers that become gRPC metadata. It rejects any header that could forge peerKey. The gateway
// always passes Authorization.
func passHeader(name string) (key string, passes bool) {
	key, has := strings.CutPrefix(strings.ToLower(name), "grpc-metadata-")
	return key, key == requestIDKey || key == traceparentKey ||
		has && (key == rpctypes.MetadataRequireLeaderKey || key == rpctypes.TokenFieldNameGRPC)
}

// peerKey is the metadata key under which the gateway describes its caller. It is trusted only on the gateway's
// connection.
const peerKey = "paxos-peer-bin"

// describePeer returns the metadata from which peerAndAuthority and gatewayRequestOf learn about the HTTP request.
func describePeer(_ context.Context, r *http.Request) metadata.MD {
	p := edge.PeerOf(r)
	fields := []string{p.Address, p.Names.User, p.Names.Operator, strconv.FormatBool(p.Secure), r.Host,
		p.Names.Stamp.String()}
	return metadata.MD{peerKey: fields, requestKey: {r.Header.Get(requestKey)}}
}

// peerAndAuthority returns the caller of a call, and the host and port that the caller addressed. For a call that came
// through the JSON gateway, it reads them from the metadata that describePeer has added.
func peerAndAuthority(ctx context.Context) (*edge.Peer, string) {
	if p := connectionOf(ctx).peer; p != nil {
		return p, metadataValue(ctx, ":authority")
	}
	fields := metadata.ValueFromIncomingContext(ctx, peerKey)
	names := certs.Names{User: fields[1], Operator: fields[2], Stamp: certs.ParseStamp(fields[5])}
	return &edge.Peer{Address: fields[0], Names: names, Secure: fields[3] == "true"}, fields[4]
}
