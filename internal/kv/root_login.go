package kv

import (
	"paxos/internal/base/codec"
	"paxos/internal/base/trees"
)

// KeepRootLogin wraps a command that changes users, so that it fails with FailLockedOut if afterwards no user with the
// role Root could log in with a password. A client service without TLS sends it, because it accepts no certificates.
// A command that cannot lock Root out is returned as it is.
func KeepRootLogin(command any) any {
	switch command.(type) {
	case EnableUsers, ChangePassword, DeleteUser, RevokeRole:
		return keepRootLogin{command.(userCommand)}
	}
	return command
}

type keepRootLogin struct{ userCommand }

// unwrap undoes KeepRootLogin.
func unwrap(c userCommand) userCommand {
	if wrapper, ok := c.(keepRootLogin); ok {
		return wrapper.userCommand
	}
	return c
}

func (c keepRootLogin) op() byte { return opKeepRootLogin }

func (c keepRootLogin) put(b []byte) []byte { return c.userCommand.put(append(b, c.userCommand.op())) }

func readKeepRootLogin(r *codec.Reader) userCommand {
	if op := r.Enum(opReplacePassword, "change of users"); !r.Failed() && op != opKeepRootLogin {
		if c, ok := KeepRootLogin(readUserCommand(op, r)).(keepRootLogin); ok {
			return c
		}
	}
	return nil
}

// change applies the wrapped command. It does not fail if Root was locked out before, because the command is then not
// the cause.
func (c keepRootLogin) change(u usersDraft) *Failure {
	before := u.rootIsLockedOut()
	if fail := c.userCommand.change(u); fail != nil || before || !u.rootIsLockedOut() {
		return fail
	}
	return failure(FailLockedOut, "nobody could log in as %q afterwards: no user with that role would have a "+
		"password, and without TLS there are no certificates", Root)
}

// rootIsLockedOut reports whether users are enabled, and no user with the role Root has a password.
func (u *Users) rootIsLockedOut() bool {
	lockedOut := u.enabled
	trees.MapOf(u.users).Scan(func(_ string, account *user) bool {
		lockedOut = lockedOut && (account.hash == "" || !account.isRoot())
		return lockedOut
	})
	return lockedOut
}
