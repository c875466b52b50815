package etcd_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// ann may read and write the keys from locks/ up to locks0.
func TestLeaseIsListedWithoutItsForeignKeys(t *testing.T) {
	m := newMember(t)
	leases, auth := pb.NewLeaseClient(m.conn), pb.NewAuthClient(m.conn)
	lease := must(leases.LeaseGrant(m.ctx, &pb.LeaseGrantRequest{TTL: 600})).ID
	must(m.Put(m.ctx, &pb.PutRequest{Key: []byte("locks0"), Lease: lease}))
	enableUsers(m.ctx, auth)
	token := must(auth.Authenticate(m.ctx, &pb.AuthenticateRequest{Name: "ann", Password: "secret"})).Token
	ann := metadata.AppendToOutgoingContext(m.ctx, "token", token)
	if list := must(leases.LeaseLeases(ann, &pb.LeaseLeasesRequest{})).Leases; len(list) != 1 {
		t.Errorf("leases = %v, want one: every user may list them", list)
	}
	if _, err := leases.LeaseTimeToLive(ann, &pb.LeaseTimeToLiveRequest{ID: lease, Keys: true}); err == nil {
		t.Error("ann can read the keys of a lease outside her rights")
	}
}

func TestRootCannotBeLockedOutWithoutTLS(t *testing.T) {
	m := newMember(t)
	auth := pb.NewAuthClient(m.conn)
	wantRefusal := func(step string, err error) {
		t.Helper()
		if status.Code(err) != codes.FailedPrecondition || !strings.Contains(err.Error(), "paxosctl user passwd root") {
			t.Fatalf("%s = %v, want FailedPrecondition with a hint", step, err)
		}
	}
	must(auth.UserAdd(m.ctx, &pb.AuthUserAddRequest{Name: "root", Options: &authpb.UserAddOptions{NoPassword: true}}))
	must(auth.UserGrantRole(m.ctx, &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"}))
	must(auth.UserAdd(m.ctx, &pb.AuthUserAddRequest{Name: "admin", Password: "secret"}))
	wantRefusal("enable", errorOf(auth.AuthEnable(m.ctx, &pb.AuthEnableRequest{})))
	must(auth.UserGrantRole(m.ctx, &pb.AuthUserGrantRoleRequest{User: "admin", Role: "root"}))
	must(auth.AuthEnable(m.ctx, &pb.AuthEnableRequest{}))
	token := must(auth.Authenticate(m.ctx, &pb.AuthenticateRequest{Name: "admin", Password: "secret"})).Token
	admin := metadata.AppendToOutgoingContext(m.ctx, "token", token)
	wantRefusal("no password",
		errorOf(auth.UserChangePassword(admin, &pb.AuthUserChangePasswordRequest{Name: "admin"})))
	wantRefusal("revoke",
		errorOf(auth.UserRevokeRole(admin, &pb.AuthUserRevokeRoleRequest{Name: "admin", Role: "root"})))
	wantRefusal("delete", errorOf(auth.UserDelete(admin, &pb.AuthUserDeleteRequest{Name: "admin"})))
	must(auth.UserChangePassword(admin, &pb.AuthUserChangePasswordRequest{Name: "root", Password: "secret"}))
	must(auth.UserDelete(admin, &pb.AuthUserDeleteRequest{Name: "admin"}))
}

func TestRateLimitedLoginReturnsUnavailable(t *testing.T) {
	m := newMember(t)
	auth := pb.NewAuthClient(m.conn)
	enableUsers(m.ctx, auth)
	validLogin := &pb.AuthenticateRequest{Name: "ann", Password: "secret"}
	must(auth.Authenticate(m.ctx, validLogin))
	var err error
	for tries := 0; tries == 0 || errors.Is(err, rpctypes.ErrGRPCAuthFailed) && tries < 30; tries++ {
		_, err = auth.Authenticate(m.ctx, &pb.AuthenticateRequest{Name: "ann", Password: "wrong"})
	}
	if status.Code(err) != codes.Unavailable {
		t.Errorf("clientv3 would not try again after %v", err)
	}
	must(auth.Authenticate(m.ctx, validLogin))
}

func TestEachKindOfRightWorksAlone(t *testing.T) {
	m := newMember(t)
	auth := pb.NewAuthClient(m.conn)
	enableUsers(m.ctx, auth)
	loginAs := func(name string) context.Context {
		token := must(auth.Authenticate(m.ctx, &pb.AuthenticateRequest{Name: name, Password: "secret"})).Token
		return metadata.AppendToOutgoingContext(m.ctx, "token", token)
	}
	root, ann, key := loginAs("root"), loginAs("ann"), []byte("a")
	for kind, want := range map[authpb.Permission_Type][2]bool{authpb.Permission_READ: {true, false},
		authpb.Permission_WRITE: {false, true}, authpb.Permission_READWRITE: {true, true}} {
		must(auth.RoleGrantPermission(root, &pb.AuthRoleGrantPermissionRequest{Name: "ann",
			Perm: &authpb.Permission{PermType: kind, Key: key}}))
		got := [2]bool{errorOf(m.Range(ann, &pb.RangeRequest{Key: key})) == nil,
			errorOf(m.Put(ann, &pb.PutRequest{Key: key})) == nil}
		shown := must(auth.RoleGet(ann, &pb.AuthRoleGetRequest{Role: "ann"})).Perm[0].PermType
		if got != want || shown != kind {
			t.Errorf("%v is shown as %v, and allows to read and to write: %v", kind, shown, got)
		}
	}
}
