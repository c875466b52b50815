package etcd_test

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"paxos/internal/frontend/etcd"
	"paxos/internal/security/tlsnet"
	"paxos/test/support/authority"
	"paxos/test/support/testutil"
)

// enableUsers creates the users root and ann, and enables authentication. ann may read and write the keys below locks/.
func enableUsers(ctx context.Context, auth pb.AuthClient) {
	for _, name := range []string{"root", "ann"} {
		must(auth.UserAdd(ctx, &pb.AuthUserAddRequest{Name: name, Password: "secret"}))
		must(auth.RoleAdd(ctx, &pb.AuthRoleAddRequest{Name: name}))
		must(auth.UserGrantRole(ctx, &pb.AuthUserGrantRoleRequest{User: name, Role: name}))
	}
	must(auth.RoleGrantPermission(ctx, &pb.AuthRoleGrantPermissionRequest{Name: "ann", Perm: &authpb.Permission{
		PermType: authpb.Permission_READWRITE, Key: []byte("locks/"), RangeEnd: []byte("locks0")}}))
	must(auth.AuthEnable(ctx, &pb.AuthEnableRequest{}))
}

func TestAuthEnforcesRightsWithEtcdsErrors(t *testing.T) {
	m := newMember(t)
	auth := pb.NewAuthClient(m.conn)
	login := func(name, password string) (*pb.AuthenticateResponse, error) {
		return auth.Authenticate(m.ctx, &pb.AuthenticateRequest{Name: name, Password: password})
	}
	withToken := func(token string) context.Context { return metadata.AppendToOutgoingContext(m.ctx, "token", token) }
	put := func(ctx context.Context, key string) error {
		return errorOf(m.Put(ctx, &pb.PutRequest{Key: []byte(key)}))
	}
	loginBeforeEnable, enableWithoutRoot := errorOf(login("ann", "secret")),
		errorOf(auth.AuthEnable(m.ctx, &pb.AuthEnableRequest{}))
	anonymousWatch := m.watch(m.ctx)
	anonymousWatch.create(&pb.WatchCreateRequest{RangeEnd: []byte{0}})
	enableUsers(m.ctx, auth)
	token := must(login("ann", "secret")).Token
	ann, root := withToken(token), withToken(must(login("root", "secret")).Token)
	maintenance := pb.NewMaintenanceClient(m.conn)
	for i, c := range [][2]error{
		{loginBeforeEnable, rpctypes.ErrGRPCAuthNotEnabled},
		{enableWithoutRoot, rpctypes.ErrGRPCRootUserNotExist},
		{errorOf(login("ann", "wrong")), rpctypes.ErrGRPCAuthFailed},
		{put(m.ctx, "locks/a"), rpctypes.ErrGRPCUserEmpty},
		{put(withToken("forged"), "locks/a"), rpctypes.ErrGRPCInvalidAuthToken},
		{put(ann, "locks/a"), nil},
		{put(ann, "other"), rpctypes.ErrGRPCPermissionDenied},
		{errorOf(m.Range(ann, allKeysRequest())), rpctypes.ErrGRPCPermissionDenied},
		{errorOf(maintenance.HashKV(ann, &pb.HashKVRequest{})), rpctypes.ErrGRPCPermissionDenied},
		{errorOf(must(maintenance.Snapshot(ann, &pb.SnapshotRequest{})).Recv()), rpctypes.ErrGRPCPermissionDenied},
		{errorOf(auth.UserList(ann, &pb.AuthUserListRequest{})), rpctypes.ErrGRPCPermissionDenied},
		{errorOf(auth.UserDelete(root, &pb.AuthUserDeleteRequest{Name: "root"})), rpctypes.ErrGRPCInvalidAuthMgmt},
	} {
		if !errors.Is(c[0], c[1]) {
			t.Errorf("case %d: %v, want %v", i, c[0], c[1])
		}
	}
	if r, err := anonymousWatch.Recv(); status.Code(err) != codes.Unavailable {
		t.Errorf("an anonymous watch is still open: %v, %v", r, err)
	}
	if p := must(auth.RoleGet(ann, &pb.AuthRoleGetRequest{Role: "ann"})).Perm[0]; string(p.RangeEnd) != "locks0" {
		t.Errorf("permission = %v, want the range end locks0", p)
	}
	// Watch responses are written as "WATCHID@REVISION flags". A refusal has the id -1.
	w := m.watch(ann)
	w.expect(w.create(&pb.WatchCreateRequest{Key: []byte("other")}),
		"-1@2 created canceled "+rpctypes.ErrGRPCPermissionDenied.Error())
	const body = `{"key":"bG9ja3MvYg=="}`
	if code, _ := m.request("POST", "/v3/kv/put", body, "Authorization", token); code != http.StatusOK {
		t.Errorf("ann's put through the gateway got status %d", code)
	}
	if code, _ := m.request("POST", "/v3/kv/put", body, "Grpc-Metadata-Paxos-Peer-Bin", "cm9vdA"); code != 400 {
		t.Errorf("a request with a forged peer header got status %d", code)
	}
	w.expect(w.create(&pb.WatchCreateRequest{Key: []byte("locks/c")}), "0@3 created")
	testutil.Must(t, w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{}}))
	w.expect(w.next(), "0@3 canceled")
	must(auth.UserChangePassword(root, &pb.AuthUserChangePasswordRequest{Name: "ann", Password: "other"}))
	if err := put(ann, "locks/a"); !errors.Is(err, rpctypes.ErrGRPCInvalidAuthToken) {
		t.Errorf("put with an old token = %v, want ErrGRPCInvalidAuthToken", err)
	}
	_ = w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{}}) // the stream may have ended already
	if r, err := w.Recv(); status.Code(err) != codes.Unavailable {
		t.Errorf("a stream with an old token got %v, %v; want Unavailable, so that the client reopens it", r, err)
	}
}

func TestCertificatesIdentifyUsersAndTLSIsRequired(t *testing.T) {
	a, dir := authority.New(t), t.TempDir()
	m := newMember(t, func(s *etcd.Server) {
		a.Write(t, dir, a.Node(t, s.Settings.Owner().Node))
		s.Settings.TLS.Require, s.Settings.TLS.Files = tlsnet.RequireAll, tlsnet.Files{
			Certificate: filepath.Join(dir, "cert.pem"),
			Key:         filepath.Join(dir, "key.pem"),
			Authorities: filepath.Join(dir, "ca.pem"),
		}
		s.Identity = must(tlsnet.Open(s.Settings.TLS.Files, s.Settings.Owner(), func(err error) { t.Error(err) }))
	})
	dialAs := func(own ...tls.Certificate) *grpc.ClientConn {
		return m.dial(grpc.WithTransportCredentials(credentials.NewTLS(a.Client(own...))))
	}
	if _, err := m.Range(m.ctx, allKeysRequest()); status.Code(err) != codes.Unavailable {
		t.Errorf("gRPC without TLS = %v, want Unavailable", err)
	}
	if code, body := m.request("GET", "/version", ""); code != http.StatusBadRequest || !strings.Contains(body, "TLS") {
		t.Errorf("HTTP without TLS = %d %s, want 400 with a hint about TLS", code, body)
	}
	enableUsers(m.ctx, pb.NewAuthClient(dialAs()))
	ann := pb.NewKVClient(dialAs(a.User(t, "ann")))
	must(ann.Put(m.ctx, &pb.PutRequest{Key: []byte("locks/a")}))
	if _, err := ann.Range(m.ctx, allKeysRequest()); !errors.Is(err, rpctypes.ErrGRPCPermissionDenied) {
		t.Error(err)
	}
	must(pb.NewKVClient(dialAs(a.Operator(t, "olga"))).Range(m.ctx, allKeysRequest()))
	browser := &http.Transport{TLSClientConfig: a.Client(a.User(t, "ann")), ForceAttemptHTTP2: true}
	defer browser.CloseIdleConnections()
	answer := must((&http.Client{Transport: browser}).Post("https://"+m.address+"/v3/kv/range", "",
		strings.NewReader(`{"key":"bG9ja3MvYQ=="}`)))
	if body := must(io.ReadAll(answer.Body)); !strings.Contains(string(body), `"count":"1"`) {
		t.Errorf("a request with a certificate got %s", body)
	}
	testutil.Must(t, answer.Body.Close())
}
