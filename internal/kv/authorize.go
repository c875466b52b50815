package kv

import (
	"bytes"
	"cmp"
	"slices"

	"paxos/internal/base/codec"
	"paxos/paxos"
)

// AppendAs appends a command with the identity of the user who sent it. The client service supplies that identity. An
// identity with a Credential needs paxos.CredentialsVersion.
func AppendAs(b []byte, identity Identity, body []byte) []byte {
	op := len(b) + 1
	b = codec.PutUint(codec.PutBytes(append(b, bodyVersion, opAs), identity.User), identity.Generation)
	if identity.Credential != (Credential{}) {
		b[op] = opAsCredential
		b = identity.Credential.Append(b)
	}
	return append(b, body...)
}

// HasUser reports whether a command carries the identity of its user.
func HasUser(body []byte) bool {
	return len(body) > 1 && body[0] == bodyVersion && (body[1] == opAs || body[1] == opAsCredential)
}

// withoutUser splits a body into the user's identity and the command. A malformed body is returned as it is, and then
// fails to decode.
func withoutUser(body []byte) (identity Identity, command []byte) {
	if !HasUser(body) {
		return Identity{}, body
	}
	r := codec.NewReader(body[2:])
	identity = Identity{User: r.String("user"), Generation: r.Uint("generation")}
	if body[1] == opAsCredential {
		identity.Credential = ReadCredential(&r)
	}
	rest := r.Rest()
	if r.Failed() || identity.User == "" || HasUser(rest) {
		return Identity{}, body
	}
	return identity, rest
}

// ownerPrefix begins the result of a user's command. The user's name follows, and then the result itself. The name
// keeps other users from reading the outcome. Only the result of a burn, which cancels a command, can begin with these
// bytes by accident, with a chance of one in four billion. Then only Root can read that result.
const ownerPrefix = "\x03as "

func appendOwner(b []byte, user string) []byte {
	return codec.PutBytes(append(b, ownerPrefix...), user)
}

// SplitOwner splits a result into the user whose command produced it, or "", and the result itself.
func SplitOwner(result []byte) (user string, rest []byte) {
	marked, has := bytes.CutPrefix(result, []byte(ownerPrefix))
	if !has {
		return "", result
	}
	r := codec.NewReader(marked)
	user, rest = r.String("user"), r.Rest()
	if r.Failed() {
		return "", result
	}
	return user, rest
}

// ownerOf returns the user who owns an outcome. All commands of a bundle come from one user, but a command may repeat
// another user's idempotency key and get that user's result. A bundle with several owners has the owner "".
func ownerOf(o paxos.Outcome) string {
	owner, _ := SplitOwner(o.Result)
	first := true
	_ = Unbundle(o, func(part paxos.Outcome) {
		if partOwner, _ := SplitOwner(part.Result); len(part.Result) > 0 && first {
			owner, first = partOwner, false
		} else if len(part.Result) > 0 && partOwner != owner {
			owner = ""
		}
	})
	return owner
}

// mayReadOutcome returns nil if the caller may read an outcome, and otherwise the failure. Here and below, a caller
// whose roles are nil may do everything.
func (c caller) mayReadOutcome(o paxos.Outcome) *Failure {
	if c.roles == nil || len(o.Result) == 0 || ownerOf(o) == c.name {
		return nil
	}
	return failure(FailDenied, "user %q may not ask about a command of somebody else", c.name)
}

// filterOutcome removes the keys that the caller may no longer read from the outcome of the caller's own command.
// Results of bundles and burns are not filtered, because their keys are never shown to users.
func (c caller) filterOutcome(o paxos.Outcome) paxos.Outcome {
	owner, encoded := SplitOwner(o.Result)
	if c.roles == nil || owner == "" {
		return o
	}
	result, err := DecodeResult(encoded)
	if err != nil {
		return o
	}
	c.removeUnreadable(result.Responses)
	if result.Place != nil && !c.hasAccess(MayRead, Span{Key: result.Place.Key}) {
		result.Place = nil
	}
	o.Result = appendResult(appendOwner(nil, owner), result)
	return o
}

func (c caller) removeUnreadable(responses []Response) {
	for i := range responses {
		r := &responses[i]
		r.KVs = slices.DeleteFunc(r.KVs, func(item KeyValue) bool { return !c.hasAccess(MayRead, Span{Key: item.Key}) })
		if r.Txn != nil {
			c.removeUnreadable(r.Txn.Responses)
		}
	}
}

// withOwner marks a result with the user of the current command. The bytes are valid until the next call.
func (m *Machine) withOwner(result []byte) []byte {
	if m.caller.name == "" {
		return result
	}
	m.ownedResult = append(appendOwner(m.ownedResult[:0], m.caller.name), result...)
	return m.ownedResult
}

// identifyCommand sets m.caller and m.authFailure for the next command.
func (m *Machine) identifyCommand(o *operation) {
	m.caller, m.authFailure = caller{name: o.identity.User}, nil
	if !m.users.enabled {
		return
	}
	switch o.other.(type) {
	case Open, Touch: // client services send these for themselves
		return
	}
	if m.cached.users != m.users || m.cached.identity != o.identity {
		m.cached.users, m.cached.identity = m.users, o.identity
		m.cached.caller, m.cached.authFailure = m.users.identify(o.identity)
	}
	m.caller, m.authFailure = m.cached.caller, m.cached.authFailure
	m.caller.ownersEnforced = m.Version() >= paxos.OwnersVersion
}

// cachedCaller caches the last result of Users.identify, because one user's commands tend to come in a row.
type cachedCaller struct {
	users       *Users
	identity    Identity
	caller      caller
	authFailure *Failure
}

// authorize returns nil if the current command's user may execute o, and otherwise the failure. A command that only
// puts keys is in o.plain, and any other command is in o.other.
func (m *Machine) authorize(o *operation) *Failure {
	switch {
	case m.authFailure != nil:
		return m.authFailure
	case m.caller.roles == nil:
		return nil
	case o.other != nil:
		return m.caller.authorize(&m.state, o.other)
	}
	for i := range o.plain.puts {
		key := Span{Key: string(o.plain.puts[i].key)}
		if fail := m.caller.checkAccess(MayWrite, key); fail != nil {
			return fail
		}
		// A user who may not read the key does not get it back in the result.
		o.plain.hideKey = o.plain.readsBack && m.caller.checkAccess(MayRead, key) != nil
	}
	return nil
}

// authorize returns nil if the caller may execute a decoded command, and otherwise the failure.
func (c caller) authorize(v *View, command any) *Failure {
	switch o := command.(type) {
	case appendValue:
		return c.checkAccess(MayWrite, ValueSpan())
	case Txn:
		return c.authorizeTxn(v, &o)
	case Flat:
		c.flat = true
		return c.authorizeTxn(v, &o.Txn)
	case KeepAlive:
		return c.mayUseLease(v, o.ID)
	case Revoke:
		return c.mayUseLease(v, o.ID)
	case Compact:
		return c.checkAccess(MayWrite, everything)
	case Acquire:
		return cmp.Or(c.checkAccess(MayReadWrite, o.Queue.Span(o.Name)), c.mayUseLease(v, o.Lease))
	case Release:
		return c.checkAccess(MayReadWrite, o.Queue.Span(o.Name))
	case Proclaim:
		return c.checkAccess(MayReadWrite, o.Queue.Span(o.Name))
	case burn, Skip, Quota, RemoveQuota: // a burn by name does not show who owns the burnt command
		return NotRoot(c.name)
	case userCommand:
		if !concernsOnly(o, c.name) {
			return NotRoot(c.name)
		}
	}
	return nil
}

// authorizeTxn checks both branches. Checking only the branch that is taken would reveal the result of the conditions.
func (c caller) authorizeTxn(v *View, t *Txn) *Failure {
	for _, f := range t.Fences {
		if fail := c.checkAccess(MayRead, Locks.Span(f.Lock)); fail != nil {
			return fail
		}
	}
	for i := range t.If {
		if fail := c.checkAccess(MayRead, t.If[i].Span); fail != nil {
			return fail
		}
	}
	for _, ops := range [][]Op{t.Then, t.Else} {
		for i := range ops {
			if fail := c.authorizeOp(v, ops, i); fail != nil {
				return fail
			}
		}
	}
	return nil
}

func (c caller) authorizeOp(v *View, ops []Op, i int) *Failure {
	switch o := &ops[i]; {
	case o.Put != nil:
		access := MayWrite
		if o.Put.Prev || o.Put.KeepValue || o.Put.KeepLease {
			access = MayReadWrite
		}
		return cmp.Or(c.checkAccess(access, Span{Key: o.Put.Key}), c.mayUseLease(v, o.Put.Lease))
	case o.Delete != nil:
		access := MayWrite
		if o.Delete.Prev {
			access = MayReadWrite
		}
		return c.checkAccess(access, o.Delete.Span)
	case o.Range != nil:
		fail := c.checkAccess(MayRead, o.Range.Span)
		if fail != nil && readsBack(ops, i) {
			o.Range = &Range{Span: o.Range.Span, CountOnly: true} // the user learns only that the key exists
			return nil
		}
		return fail
	case o.Increment != nil:
		return c.checkAccess(MayReadWrite, Span{Key: o.Increment.Key})
	case o.Append != nil:
		return c.checkAccess(MayReadWrite, Span{Key: o.Append.Key})
	}
	return c.authorizeTxn(v, ops[i].Txn)
}

// readsBack reports whether ops[i] only reads, without its value, the key that ops[i-1] has put.
func readsBack(ops []Op, i int) bool {
	return i > 0 && ops[i-1].Put != nil && *ops[i].Range == Range{Span: Span{Key: ops[i-1].Put.Key}, KeysOnly: true}
}
