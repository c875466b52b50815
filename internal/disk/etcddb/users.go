package etcddb

import (
	"bytes"
	"cmp"
	"fmt"

	"go.etcd.io/etcd/api/v3/authpb"
	"google.golang.org/protobuf/proto"

	"paxos/internal/base/codec"
	"paxos/internal/kv"
)

var accessOfPermission = map[authpb.Permission_Type]kv.Access{
	authpb.Permission_READ:      kv.MayRead,
	authpb.Permission_WRITE:     kv.MayWrite,
	authpb.Permission_READWRITE: kv.MayReadWrite,
}

func (r *reader) readUsers() error {
	if err := cmp.Or(r.forEachRecord(rolesBucket, r.readRole), r.forEachRecord(usersBucket, r.readUser)); err != nil {
		return err
	}
	if !bytes.Equal(r.get(authBucket, authEnabled), []byte{1}) {
		return nil
	}
	// Enabling users needs a key that signs login tokens. A repeated restore must install the same state, so the key is
	// derived from the file, and is not random. As with the key in a backup, anyone who has the file knows the key. The
	// file's checksum alone does not reveal it.
	key, err := r.hash("the key of tokens")
	if err == nil {
		r.changeUsers("authentication", kv.EnableUsers{TokenKey: string(key[:])})
	}
	return err
}

// changeUsers applies commands until one fails, and reports that failure under the name subject, as something that
// cannot be imported.
func (r *reader) changeUsers(subject string, commands ...any) {
	for _, command := range commands {
		if err := r.importer.ChangeUsers(command); err != nil {
			r.Unimportable = append(r.Unimportable, fmt.Sprintf("%s: %v", subject, err))
			return
		}
	}
}

// readRole imports a role. It omits empty ranges, which older releases of etcd accept. If etcd lists a range twice, the
// role gets both kinds of access, as it does in etcd.
func (r *reader) readRole(name, value []byte) error {
	var role authpb.Role
	if err := proto.Unmarshal(value, &role); err != nil {
		return err
	}
	commands, allowed := []any{kv.AddRole{Name: string(name)}}, map[kv.Span]kv.Access{}
	for _, p := range role.KeyPermission {
		access, known := accessOfPermission[p.PermType]
		span := kv.FlatSpan(kv.Span{Key: string(p.Key), End: string(p.RangeEnd)})
		if !known || span.End != "" && span.End != "\x00" && span.End <= span.Key {
			r.note("role %q loses its permission from %.60q to %.60q, which allows nothing", name, p.Key, p.RangeEnd)
			continue
		}
		allowed[span] |= access
		commands = append(commands,
			kv.GrantPermission{Role: string(name), Permission: kv.Permission{Span: span, Access: allowed[span]}})
	}
	r.changeUsers(fmt.Sprintf("role %.60q", name), commands...)
	return nil
}

// readUser imports a user. It keeps the password's hash, because both stores use bcrypt.
func (r *reader) readUser(name, value []byte) error {
	var user authpb.User
	if err := proto.Unmarshal(value, &user); err != nil {
		return err
	}
	if user.Options.GetNoPassword() {
		user.Password = nil
	}
	commands := []any{kv.AddUser{Name: string(name), Hash: string(user.Password)}}
	for _, role := range user.Roles {
		if role == kv.Root || r.get(rolesBucket, role) != nil {
			commands = append(commands, kv.GrantRole{User: string(name), Role: role})
		}
	}
	r.changeUsers(fmt.Sprintf("user %.60q", name), commands...)
	return nil
}

func (w *Writer) writeUsers(users *kv.Users) error {
	for _, name := range users.Roles() {
		permissions, _ := users.PermissionsOf(name)
		if err := w.putMessage(rolesBucket, []byte(name), roleRecord(name, permissions)); err != nil {
			return err
		}
	}
	for _, name := range users.Names() {
		_, hash, _ := users.Login(name)
		roles, _ := users.RolesOf(name)
		user := &authpb.User{Name: []byte(name), Password: []byte(hash), Roles: roles,
			Options: &authpb.UserAddOptions{NoPassword: hash == ""}}
		if err := w.putMessage(usersBucket, user.Name, user); err != nil {
			return err
		}
	}
	return cmp.Or(w.put(authBucket, []byte(authEnabled), codec.PutBool(nil, users.Enabled())),
		w.put(authBucket, []byte("authRevision"), bigEndian(users.Revision()+1))) // etcd counts from 1
}

// roleRecord converts a role to etcd's form. It omits permissions for this store's own keys, such as locks, because
// etcd would apply them to ordinary keys with the same bytes.
func roleRecord(name string, permissions []kv.Permission) *authpb.Role {
	role := &authpb.Role{Name: []byte(name)}
	for _, p := range permissions {
		names, hasNames := kv.NamesIn(p.Span)
		for kind, access := range accessOfPermission {
			if hasNames && access == p.Access {
				role.KeyPermission = append(role.KeyPermission,
					&authpb.Permission{PermType: kind, Key: []byte(names.Key), RangeEnd: []byte(names.End)})
			}
		}
	}
	return role
}
