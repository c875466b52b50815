package kv

import (
	"errors"
	"fmt"

	"paxos/internal/base/codec"
	"paxos/paxos"
)

// EnableUsers turns on authentication: every command and read then needs a user with the right to it. TokenKey is
// random, and signs the tokens of users who log in. Tokens of an earlier key become invalid.
type EnableUsers struct{ TokenKey string }

// DisableUsers lets everybody do everything again.
type DisableUsers struct{}

// AddUser adds a user, with the hash of a password or without one.
type AddUser struct{ Name, Hash string }

// DeleteUser deletes a user. A later user of that name accepts only certificates that were issued after Now. A Now
// other than 0 needs paxos.CredentialsVersion.
type DeleteUser struct {
	Name string
	Now  UnixMillis
}

// ChangePassword sets a user's password, and ends the user's logins. KeepOld and Proof need paxos.CredentialsVersion.
type ChangePassword struct {
	Name, Hash string
	// KeepOld is how long the present password and the present logins stay valid.
	KeepOld paxos.LogTime
	// Proof lets the user send the command without the role Root. It is the generation of the password that the user
	// has given, which must be the current one.
	Proof uint64
}

// GrantRole gives a user a role. The role Root need not be added first.
type GrantRole struct{ User, Role string }

// RevokeRole takes a role from a user.
type RevokeRole struct{ User, Role string }

// AddRole adds a role that may do nothing yet.
type AddRole struct{ Name string }

// DeleteRole deletes a role, also from all users.
type DeleteRole struct{ Name string }

// GrantPermission lets a role access a span. It replaces the role's permission for the same span.
type GrantPermission struct {
	Role string
	Permission
}

// RevokePermission removes a role's permission for exactly this span.
type RevokePermission struct {
	Role string
	Span
}

// userCommand is a command that changes users. op returns its operation code, put appends its encoded operands, check
// validates them, and change applies the command.
type userCommand interface {
	op() byte
	put(b []byte) []byte
	check() error
	change(usersDraft) *Failure
}

func (c EnableUsers) op() byte      { return opEnableUsers }
func (c DisableUsers) op() byte     { return opDisableUsers }
func (c AddUser) op() byte          { return opAddUser }
func (c GrantRole) op() byte        { return opGrantRole }
func (c RevokeRole) op() byte       { return opRevokeRole }
func (c AddRole) op() byte          { return opAddRole }
func (c DeleteRole) op() byte       { return opDeleteRole }
func (c GrantPermission) op() byte  { return opGrantPermission }
func (c RevokePermission) op() byte { return opRevokePermission }

func (c DeleteUser) op() byte {
	if c.Now == 0 {
		return opDeleteUser
	}
	return opDeleteUserAt
}

func (c ChangePassword) op() byte {
	if c.KeepOld == 0 && c.Proof == 0 {
		return opChangePassword
	}
	return opReplacePassword
}

func (c EnableUsers) put(b []byte) []byte  { return codec.PutBytes(b, c.TokenKey) }
func (c DisableUsers) put(b []byte) []byte { return b }
func (c AddUser) put(b []byte) []byte      { return codec.PutBytes(codec.PutBytes(b, c.Name), c.Hash) }
func (c DeleteUser) put(b []byte) []byte {
	if b = codec.PutBytes(b, c.Name); c.op() == opDeleteUser {
		return b
	}
	return codec.PutUint(b, c.Now)
}
func (c ChangePassword) put(b []byte) []byte {
	if b = codec.PutBytes(codec.PutBytes(b, c.Name), c.Hash); c.op() == opChangePassword {
		return b
	}
	return codec.PutUint(codec.PutUint(b, c.KeepOld), c.Proof)
}
func (c GrantRole) put(b []byte) []byte  { return codec.PutBytes(codec.PutBytes(b, c.User), c.Role) }
func (c RevokeRole) put(b []byte) []byte { return codec.PutBytes(codec.PutBytes(b, c.User), c.Role) }
func (c AddRole) put(b []byte) []byte    { return codec.PutBytes(b, c.Name) }
func (c DeleteRole) put(b []byte) []byte { return codec.PutBytes(b, c.Name) }
func (c GrantPermission) put(b []byte) []byte {
	return putPermission(codec.PutBytes(b, c.Role), c.Permission)
}
func (c RevokePermission) put(b []byte) []byte {
	return codec.PutBytes(codec.PutBytes(codec.PutBytes(b, c.Role), c.Key), c.End)
}

func putPermission(b []byte, p Permission) []byte {
	return append(codec.PutBytes(codec.PutBytes(b, p.Key), p.End), byte(p.Access))
}

func readPermission(r *codec.Reader) Permission {
	p := Permission{Span{r.String("key"), r.String("end")}, Access(r.Enum(int(MayReadWrite), "access"))}
	if p.Access == 0 {
		r.Fail("access")
	}
	return p
}

// withoutHash returns the body that identifies a command across retries. It omits what may be different in each
// attempt: a password's hash and its proof, a token key, and a time.
func withoutHash(command any, body []byte) []byte {
	switch c := command.(type) {
	case AddUser:
		return Encode(AddUser{Name: c.Name})
	case ChangePassword:
		return Encode(ChangePassword{Name: c.Name, KeepOld: c.KeepOld})
	case DeleteUser:
		return Encode(DeleteUser{Name: c.Name})
	case EndToken:
		return Encode(EndToken{User: c.User, Token: c.Token})
	case RevokeCertificate:
		return Encode(RevokeCertificate{User: c.User, Key: c.Key})
	case EnableUsers:
		return Encode(EnableUsers{})
	case keepRootLogin: // only a client service without TLS adds this wrapper; a retry may lack it
		return withoutHash(c.userCommand, Encode(c.userCommand))
	}
	return body
}

// readUserCommand reads the operands of a command that changes users. It returns nil for any other operation.
func readUserCommand(op byte, r *codec.Reader) userCommand {
	c := readUserOperands(op, r)
	if c != nil && c.op() != op {
		r.Fail("the long form of a command that has a short one")
	}
	return c
}

func readUserOperands(op byte, r *codec.Reader) userCommand {
	switch op {
	case opEnableUsers:
		return EnableUsers{r.String("token key")}
	case opDisableUsers:
		return DisableUsers{}
	case opAddUser:
		return AddUser{r.String("name"), r.String("hash")}
	case opDeleteUser:
		return DeleteUser{Name: r.String("name")}
	case opDeleteUserAt:
		return DeleteUser{r.String("name"), UnixMillis(r.Uint("time"))}
	case opChangePassword:
		return ChangePassword{Name: r.String("name"), Hash: r.String("hash")}
	case opReplacePassword:
		return ChangePassword{r.String("name"), r.String("hash"), paxos.LogTime(r.Uint("time")), r.Uint("proof")}
	case opEndOldPassword:
		return endOldPassword{r.String("name"), r.Uint("generation")}
	case opEndToken:
		return EndToken{r.String("user"), readTokenID(r), UnixMillis(r.Uint("time"))}
	case opRevokeCertificate:
		return readRevokeCertificate(r)
	case opGrantRole:
		return GrantRole{r.String("user"), r.String("role")}
	case opRevokeRole:
		return RevokeRole{r.String("user"), r.String("role")}
	case opAddRole:
		return AddRole{r.String("name")}
	case opDeleteRole:
		return DeleteRole{r.String("name")}
	case opGrantPermission:
		return GrantPermission{r.String("role"), readPermission(r)}
	case opRevokePermission:
		return RevokePermission{r.String("role"), Span{r.String("key"), r.String("end")}}
	case opKeepRootLogin:
		return readKeepRootLogin(r)
	}
	return nil
}

// Sizes of secrets in commands, in bytes.
const (
	TokenKeyBytes = 32
	maxHashBytes  = 1 << 10
)

func (c EnableUsers) check() error {
	if len(c.TokenKey) != TokenKeyBytes {
		return fmt.Errorf("a token key must have %d bytes", TokenKeyBytes)
	}
	return nil
}
func (c DisableUsers) check() error { return nil }
func (c AddUser) check() error      { return errors.Join(CheckUserName(c.Name), checkHash(c.Hash)) }
func (c DeleteUser) check() error   { return CheckUserName(c.Name) }
func (c ChangePassword) check() error {
	if c.KeepOld > MaxKeepOld {
		return fmt.Errorf("an old password can be kept for at most %d hours", MaxKeepOld/hourMillis)
	}
	return errors.Join(CheckUserName(c.Name), checkHash(c.Hash))
}
func (c GrantRole) check() error  { return errors.Join(CheckUserName(c.User), CheckUserName(c.Role)) }
func (c RevokeRole) check() error { return errors.Join(CheckUserName(c.User), CheckUserName(c.Role)) }
func (c AddRole) check() error    { return CheckUserName(c.Name) }
func (c DeleteRole) check() error { return CheckUserName(c.Name) }
func (c GrantPermission) check() error {
	if c.End != "" && c.End != "\x00" && c.End <= c.Key {
		return errors.New("a permission for a range that ends before it begins")
	}
	return CheckUserName(c.Role)
}
func (c RevokePermission) check() error { return CheckUserName(c.Role) }

func checkHash(hash string) error {
	if len(hash) > maxHashBytes {
		return fmt.Errorf("a password's hash has at most %d bytes", maxHashBytes)
	}
	return nil
}
