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
	"time"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"go.etcd.io/etcd/api/v3/etcdserverpb/gw"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	electiongw "go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb/gw"
	lockgw "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb/gw"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/encoding/protojson"

	"paxos/internal/certs"
	"paxos/internal/edge"
)

const (
	// gatewayBytes bounds the body of a request to the gateway: the largest message in base64, and as much again.
	gatewayBytes = 3 * receivedBytes
	probeLimit   = 2 * time.Second
)

func (s *Server) newHTTPHandler() (http.Handler, error) {
	gateway, err := s.newGateway()
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	for _, root := range []string{"/v3/", "/v3beta/", "/v3alpha/"} {
		mux.HandleFunc(root, func(w http.ResponseWriter, r *http.Request) {
			_ = http.NewResponseController(w).EnableFullDuplex() // for streams; HTTP/1 always has it
			r.URL.Path = "/v3/" + strings.TrimPrefix(r.URL.Path, root)
			r.Body = http.MaxBytesReader(w, r.Body, gatewayBytes)
			gateway.ServeHTTP(w, r)
		})
	}
	mux.Handle("GET /metrics", s.Metrics)
	mux.HandleFunc("GET /health", s.getHealth)
	mux.HandleFunc("GET /readyz", s.getReadyz)
	mux.HandleFunc("GET /livez", func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "ok", http.StatusOK) })
	mux.HandleFunc("GET /version", func(w http.ResponseWriter, _ *http.Request) {
		writeJSON(w, http.StatusOK, struct {
			Server  string `json:"etcdserver"`
			Cluster string `json:"etcdcluster"`
			Storage string `json:"storage"`
		}{version, minorVersion, minorVersion})
	})
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "this port answers etcd's v3 API: gRPC, POST /v3/…, GET /health, /version and /metrics; "+
			"the store's own REST API, which paxosctl speaks, is at "+s.Settings.Advertise, http.StatusNotFound)
	})
	return mux, nil
}

func writeJSON(w http.ResponseWriter, code int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(v) // or the caller is gone
}

// whyUnhealthy gives a reason in etcd's words, "" if there is none.
func (s *Server) whyUnhealthy(r *http.Request) string {
	if s.Status().Leader == "" {
		return "RAFT NO LEADER"
	}
	ctx, cancel := context.WithTimeout(r.Context(), probeLimit)
	defer cancel()
	if err := s.store.Probe(ctx); err != nil {
		return "RANGE ERROR:" + err.Error()
	}
	return ""
}

func (s *Server) getHealth(w http.ResponseWriter, r *http.Request) {
	reason, code := s.whyUnhealthy(r), http.StatusOK
	if reason == "" && s.store.IsFull() && r.URL.Query().Get("exclude") != "NOSPACE" {
		reason = "ALARM NOSPACE"
	}
	if reason != "" {
		code = http.StatusServiceUnavailable
	}
	writeJSON(w, code, map[string]string{"health": strconv.FormatBool(reason == ""), "reason": reason})
}

func (s *Server) getReadyz(w http.ResponseWriter, r *http.Request) {
	if reason := s.whyUnhealthy(r); reason != "" {
		http.Error(w, reason, http.StatusServiceUnavailable)
		return
	}
	http.Error(w, "ok", http.StatusOK)
}

// newGateway makes etcd's own handlers of JSON. They call the gRPC server through a pipe.
func (s *Server) newGateway() (_ http.Handler, err error) {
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
		runtime.WithMarshalerOption(runtime.MIMEWildcard, &runtime.JSONPb{
			MarshalOptions:   protojson.MarshalOptions{UseProtoNames: true},
			UnmarshalOptions: protojson.UnmarshalOptions{DiscardUnknown: true},
		}),
		runtime.WithIncomingHeaderMatcher(passHeader),
		runtime.WithMetadata(describePeer))
	for _, register := range []func(context.Context, *runtime.ServeMux, *grpc.ClientConn) error{
		gw.RegisterKVHandler, gw.RegisterWatchHandler, gw.RegisterLeaseHandler, gw.RegisterClusterHandler,
		gw.RegisterMaintenanceHandler, gw.RegisterAuthHandler, lockgw.RegisterLockHandler,
		electiongw.RegisterElectionHandler,
	} {
		err = errors.Join(err, register(s.life, mux, s.gateway))
	}
	return mux, err
}

// passHeader lets no header pass that could stand for peerKey. Authorization passes in any case.
func passHeader(name string) (key string, passes bool) {
	key, has := strings.CutPrefix(strings.ToLower(name), "grpc-metadata-")
	return key, has && (key == rpctypes.MetadataRequireLeaderKey || key == rpctypes.TokenFieldNameGRPC)
}

// peerKey is the metadata by which the gateway tells who asks it. It counts only on the gateway's connection.
const peerKey = "paxos-peer-bin"

func describePeer(_ context.Context, r *http.Request) metadata.MD {
	p := edge.PeerOf(r)
	return metadata.MD{peerKey: {p.Address, p.Names.User, p.Names.Operator, strconv.FormatBool(p.Secure), r.Host}}
}

// reachedAs gives who makes a call, and the host and port that they asked for.
func reachedAs(ctx context.Context) (*edge.Peer, string) {
	if p := connectionOf(ctx).peer; p != nil {
		return p, valueOf(ctx, ":authority")
	}
	told := metadata.ValueFromIncomingContext(ctx, peerKey)
	names := certs.Names{User: told[1], Operator: told[2]}
	return &edge.Peer{Address: told[0], Names: names, Secure: told[3] == "true"}, told[4]
}
