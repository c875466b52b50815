package etcd

import (
	"context"
	"errors"
	"net"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"paxos/internal/kv"
	"paxos/internal/store"
)

// authService implements etcd's Auth service with the store's own users and roles.
type authService struct {
	*Server
	pb.UnimplementedAuthServer
}

// change submits a command that changes users, and returns the header for the response.
func (s *authService) change(ctx context.Context, command any) (*pb.ResponseHeader, error) {
	prepared, err := s.store.PrepareChange(command)
	if err != nil {
		return nil, statusOf(err)
	}
	result, err := s.submit(ctx, prepared)
	if err == nil {
		s.store.Logins.ForgetChanged(command)
	}
	return s.header(result.Revision), err
}

// read asks a learner about users or roles.
func (s *authService) read(ctx context.Context, kind store.QueryKind, name string) (store.Answer, error) {
	return s.askLearner(ctx, store.Latest, &store.Query{Kind: kind, Name: name})
}

func (s *authService) Authenticate(ctx context.Context, r *pb.AuthenticateRequest) (*pb.AuthenticateResponse, error) {
	origin, _ := credentials(ctx)
	host, _, _ := net.SplitHostPort(origin.Address)
	login, err := s.store.Login(ctx, origin, store.Credentials{Name: r.Name, Password: r.Password, Host: host})
	switch {
	case store.IsUnauthenticated(err):
		return nil, rpctypes.ErrGRPCAuthFailed
	case err != nil:
		return nil, statusOf(err)
	case login.User == "":
		return nil, rpctypes.ErrGRPCAuthNotEnabled
	}
	return &pb.AuthenticateResponse{Header: s.header(s.store.Revision()), Token: login.Token}, nil
}

// AuthStatus implements pb.AuthServer. A caller who is not a user is told only that users are enabled.
func (s *authService) AuthStatus(ctx context.Context, _ *pb.AuthStatusRequest) (*pb.AuthStatusResponse, error) {
	a, err := s.read(ctx, store.QueryStatus, "")
	if errors.Is(err, rpctypes.ErrGRPCUserEmpty) || errors.Is(err, rpctypes.ErrGRPCPermissionDenied) {
		return &pb.AuthStatusResponse{Header: s.header(s.store.Revision()), Enabled: true}, nil
	}
	// etcd counts from 1.
	return &pb.AuthStatusResponse{Header: s.header(a.Revision), Enabled: a.UsersEnabled,
		AuthRevision: a.UsersRevision + 1}, err
}

func (s *authService) AuthEnable(ctx context.Context, _ *pb.AuthEnableRequest) (*pb.AuthEnableResponse, error) {
	header, err := s.change(ctx, store.EnableUsers())
	// The store has one failure for a missing user root and for a root without its role. etcd has an error for each.
	if errors.Is(err, rpctypes.ErrGRPCInvalidAuthMgmt) {
		if _, err := s.read(ctx, store.QueryUser, kv.Root); err != nil {
			return nil, rpctypes.ErrGRPCRootUserNotExist
		}
		return nil, rpctypes.ErrGRPCRootRoleNotExist
	}
	return &pb.AuthEnableResponse{Header: header}, err
}

func (s *authService) AuthDisable(ctx context.Context, _ *pb.AuthDisableRequest) (*pb.AuthDisableResponse, error) {
	header, err := s.change(ctx, kv.DisableUsers{})
	return &pb.AuthDisableResponse{Header: header}, err
}

// hash returns the hash to store for a password. It first checks that the caller is root, because hashing is expensive.
// An empty password has no hash, so nobody can log in with it.
func (s *authService) hash(ctx context.Context, password string) (string, error) {
	if err := s.requireRoot(ctx); err != nil || password == "" {
		return "", err
	}
	hash, err := store.HashPassword(ctx, password)
	if err != nil {
		return "", statusOf(err)
	}
	return hash, nil
}

func (s *authService) UserAdd(ctx context.Context, r *pb.AuthUserAddRequest) (_ *pb.AuthUserAddResponse, err error) {
	user := kv.AddUser{Name: r.Name}
	if r.Name == "" {
		return nil, rpctypes.ErrGRPCUserEmpty
	}
	if !r.Options.GetNoPassword() {
		if user.Hash, err = s.hash(ctx, r.Password); err != nil {
			return nil, err
		}
	}
	header, err := s.change(ctx, user)
	return &pb.AuthUserAddResponse{Header: header}, err
}

func (s *authService) UserChangePassword(ctx context.Context,
	r *pb.AuthUserChangePasswordRequest) (*pb.AuthUserChangePasswordResponse, error) {
	hash, err := s.hash(ctx, r.Password)
	if err != nil {
		return nil, err
	}
	header, err := s.change(ctx, kv.ChangePassword{Name: r.Name, Hash: hash})
	return &pb.AuthUserChangePasswordResponse{Header: header}, err
}

func (s *authService) UserDelete(ctx context.Context, r *pb.AuthUserDeleteRequest) (*pb.AuthUserDeleteResponse, error) {
	header, err := s.change(ctx, kv.DeleteUser{Name: r.Name})
	return &pb.AuthUserDeleteResponse{Header: header}, err
}

func (s *authService) UserGet(ctx context.Context, r *pb.AuthUserGetRequest) (*pb.AuthUserGetResponse, error) {
	a, err := s.read(ctx, store.QueryUser, r.Name)
	return &pb.AuthUserGetResponse{Header: s.header(a.Revision), Roles: a.Names}, err
}

func (s *authService) UserList(ctx context.Context, _ *pb.AuthUserListRequest) (*pb.AuthUserListResponse, error) {
	a, err := s.read(ctx, store.QueryUsers, "")
	return &pb.AuthUserListResponse{Header: s.header(a.Revision), Users: a.Names}, err
}

func (s *authService) UserGrantRole(ctx context.Context,
	r *pb.AuthUserGrantRoleRequest) (*pb.AuthUserGrantRoleResponse, error) {
	header, err := s.change(ctx, kv.GrantRole{User: r.User, Role: r.Role})
	return &pb.AuthUserGrantRoleResponse{Header: header}, err
}

func (s *authService) UserRevokeRole(ctx context.Context,
	r *pb.AuthUserRevokeRoleRequest) (*pb.AuthUserRevokeRoleResponse, error) {
	header, err := s.change(ctx, kv.RevokeRole{User: r.Name, Role: r.Role})
	// The store has one failure for a permission or a role that was not granted. etcd has an error for each.
	if errors.Is(err, rpctypes.ErrGRPCPermissionNotGranted) {
		return nil, rpctypes.ErrGRPCRoleNotGranted
	}
	return &pb.AuthUserRevokeRoleResponse{Header: header}, err
}

func (s *authService) RoleAdd(ctx context.Context, r *pb.AuthRoleAddRequest) (*pb.AuthRoleAddResponse, error) {
	if r.Name == "" {
		return nil, rpctypes.ErrGRPCRoleEmpty
	}
	header, err := s.change(ctx, kv.AddRole{Name: r.Name})
	return &pb.AuthRoleAddResponse{Header: header}, err
}

func (s *authService) RoleDelete(ctx context.Context, r *pb.AuthRoleDeleteRequest) (*pb.AuthRoleDeleteResponse, error) {
	header, err := s.change(ctx, kv.DeleteRole{Name: r.Role})
	return &pb.AuthRoleDeleteResponse{Header: header}, err
}

func (s *authService) RoleList(ctx context.Context, _ *pb.AuthRoleListRequest) (*pb.AuthRoleListResponse, error) {
	a, err := s.read(ctx, store.QueryRoles, "")
	return &pb.AuthRoleListResponse{Header: s.header(a.Revision), Roles: a.Names}, err
}

// accessOffset is the difference between a kv.Access and etcd's permission type for read, write or both.
const accessOffset = 1

func (s *authService) RoleGet(ctx context.Context, r *pb.AuthRoleGetRequest) (*pb.AuthRoleGetResponse, error) {
	a, err := s.read(ctx, store.QueryRole, r.Role)
	if r.Role == kv.Root {
		a.Permissions = []kv.Permission{{Span: kv.Span{End: "\x00"}, Access: kv.MayReadWrite}}
	}
	out := &pb.AuthRoleGetResponse{Header: s.header(a.Revision)}
	for _, p := range a.Permissions {
		// FlatNames converts stored keys to the keys that etcd's clients use.
		names := kv.FlatNames(p.Span)
		out.Perm = append(out.Perm, &authpb.Permission{PermType: authpb.Permission_Type(p.Access - accessOffset),
			Key: []byte(names.Key), RangeEnd: []byte(names.End)})
	}
	return out, err
}

func (s *authService) RoleGrantPermission(ctx context.Context,
	r *pb.AuthRoleGrantPermissionRequest) (*pb.AuthRoleGrantPermissionResponse, error) {
	if r.Perm == nil {
		return nil, rpctypes.ErrGRPCPermissionNotGiven
	}
	span := spanOf(r.Perm.Key, r.Perm.RangeEnd)
	if _, known := authpb.Permission_Type_name[int32(r.Perm.PermType)]; !known || span.Key == "" ||
		span.End != "" && span.End != "\x00" && span.End <= span.Key {
		return nil, rpctypes.ErrGRPCInvalidAuthMgmt
	}
	permission := kv.Permission{Span: span, Access: kv.Access(r.Perm.PermType) + accessOffset}
	header, err := s.change(ctx, kv.GrantPermission{Role: r.Name, Permission: permission})
	return &pb.AuthRoleGrantPermissionResponse{Header: header}, err
}

func (s *authService) RoleRevokePermission(ctx context.Context,
	r *pb.AuthRoleRevokePermissionRequest) (*pb.AuthRoleRevokePermissionResponse, error) {
	header, err := s.change(ctx, kv.RevokePermission{Role: r.Role, Span: spanOf(r.Key, r.RangeEnd)})
	return &pb.AuthRoleRevokePermissionResponse{Header: header}, err
}
