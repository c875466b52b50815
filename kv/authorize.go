package kv

import (
	"bytes"
	"cmp"
	"slices"

	"paxos/internal/base/codec"
	"paxos/paxos"
)

// AppendAs appends a command as one user gives it. The client service that made it knows who that is.
func AppendAs(b []byte, who Identity, body []byte) []byte {
	b = codec.PutUint(codec.PutBytes(append(b, bodyVersion, opAs), who.User), who.Generation)
	return append(b, body...)
}

// HasUser reports whether a command says who gives it.
func HasUser(body []byte) bool { return len(body) > 1 && body[0] == bodyVersion && body[1] == opAs }

// withoutUser gives who gives a command, and the command. What is malformed stays as it is, and is no command.
func withoutUser(body []byte) (who Identity, command []byte) {
	if !HasUser(body) {
		return Identity{}, body
	}
	r := codec.NewReader(body[2:])
	who = Identity{r.String("user"), r.Uint("generation")}
	rest := r.Rest()
	if r.Failed() || who.User == "" || HasUser(rest) {
		return Identity{}, body
	}
	return who, rest
}

// ownerMark begins the result of a command of a user: their name follows, and then what the result would be otherwise.
// So only they are told what became of the command. No other result begins so, except that what a burn gives may, by
// one chance in four billion: then only Root is told.
const ownerMark = "\x03as "

func appendOwner(b []byte, user string) []byte {
	return codec.PutBytes(append(b, ownerMark...), user)
}

// SplitOwner gives whose command a result is of, "" if it was nobody's, and the result.
func SplitOwner(result []byte) (user string, rest []byte) {
	marked, has := bytes.CutPrefix(result, []byte(ownerMark))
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

// ownerOf gives whose command an outcome is of. All parts of a bundle are one user's; one that came before, under its
// idempotency key, may be another's, and then the parts have several owners, which is none.
func ownerOf(o paxos.Outcome) string {
	owner, _ := SplitOwner(o.Result)
	first := true
	_ = Unbundle(o, func(part paxos.Outcome) {
		if of, _ := SplitOwner(part.Result); len(part.Result) > 0 && first {
			owner, first = of, false
		} else if len(part.Result) > 0 && of != owner {
			owner = ""
		}
	})
	return owner
}

// mayKnow says why somebody may not be told what became of a command, nil if they may.
func (c caller) mayKnow(o paxos.Outcome) *Failure {
	if c.roles == nil || len(o.Result) == 0 || ownerOf(o) == c.name {
		return nil
	}
	return failure(FailDenied, "user %q may not ask about a command of somebody else", c.name)
}

// readable gives the outcome of the caller's own command without the keys that they may no longer read. Results of
// bundles and burns stay as they are: nobody is shown their keys.
func (c caller) readable(o paxos.Outcome) paxos.Outcome {
	owner, encoded := SplitOwner(o.Result)
	if c.roles == nil || owner == "" {
		return o
	}
	result, err := DecodeResult(encoded)
	if err != nil {
		return o
	}
	c.removeUnreadable(result.Responses)
	if result.Place != nil && !c.holds(MayRead, Span{Key: result.Place.Key}) {
		result.Place = nil
	}
	o.Result = appendResult(appendOwner(nil, owner), result)
	return o
}

func (c caller) removeUnreadable(responses []Response) {
	for i := range responses {
		r := &responses[i]
		r.KVs = slices.DeleteFunc(r.KVs, func(one KeyValue) bool { return !c.holds(MayRead, Span{Key: one.Key}) })
		if r.Txn != nil {
			c.removeUnreadable(r.Txn.Responses)
		}
	}
}

// owned gives a result as the command's user has it. It is good until the next one.
func (m *Machine) owned(result []byte) []byte {
	if m.caller.name == "" {
		return result
	}
	m.ownedResult = append(appendOwner(m.ownedResult[:0], m.caller.name), result...)
	return m.ownedResult
}

// identifyCommand says who gives the next command.
func (m *Machine) identifyCommand(o *operation) {
	m.caller, m.refusal = caller{name: o.who.User}, nil
	if !m.users.enabled {
		return
	}
	switch o.other.(type) {
	case Open, Touch: // a client service's own
		return
	}
	if m.known.users != m.users || m.known.who != o.who {
		m.known.users, m.known.who = m.users, o.who
		m.known.caller, m.known.refusal = m.users.identify(o.who)
	}
	m.caller, m.refusal = m.known.caller, m.known.refusal
	m.caller.owners = m.Version() >= paxos.OwnersVersion
}

// knownCaller is what identify gave last: commands of one user come in a row.
type knownCaller struct {
	users   *Users
	who     Identity
	caller  caller
	refusal *Failure
}

// refuses says why the command's user may not do it, nil if they may.
func (m *Machine) refuses(o *operation) *Failure {
	switch {
	case m.refusal != nil:
		return m.refusal
	case m.caller.roles == nil:
		return nil
	case o.other != nil:
		return m.caller.refuses(&m.state, o.other)
	}
	for i := range o.plain.puts {
		key := Span{Key: string(o.plain.puts[i].key)}
		if fail := m.caller.may(MayWrite, key); fail != nil {
			return fail
		}
		// Who may not read the key is not told what it is now.
		o.plain.blind = o.plain.read && m.caller.may(MayRead, key) != nil
	}
	return nil
}

func (c caller) refuses(v *View, command any) *Failure {
	switch o := command.(type) {
	case appendValue:
		return c.may(MayWrite, ValueSpan())
	case Txn:
		return c.refusesTxn(v, &o)
	case Flat:
		c.flat = true
		return c.refusesTxn(v, &o.Txn)
	case KeepAlive:
		return c.mayUseLease(v, o.ID)
	case Revoke:
		return c.mayUseLease(v, o.ID)
	case Compact:
		return c.may(MayWrite, everything)
	case Acquire:
		return cmp.Or(c.may(MayReadWrite, o.Queue.Span(o.Name)), c.mayUseLease(v, o.Lease))
	case Release:
		return c.may(MayReadWrite, o.Queue.Span(o.Name))
	case Proclaim:
		return c.may(MayReadWrite, o.Queue.Span(o.Name))
	case burn, Skip, userCommand: // a command's name tells nothing of whose it would be
		return NotRoot(c.name)
	}
	return nil
}

// refusesTxn looks at both branches: which one is taken would tell something.
func (c caller) refusesTxn(v *View, t *Txn) *Failure {
	for _, f := range t.Fences {
		if fail := c.may(MayRead, Locks.Span(f.Lock)); fail != nil {
			return fail
		}
	}
	for i := range t.If {
		if fail := c.may(MayRead, t.If[i].Span); fail != nil {
			return fail
		}
	}
	for _, ops := range [][]Op{t.Then, t.Else} {
		for i := range ops {
			if fail := c.refusesOp(v, ops, i); fail != nil {
				return fail
			}
		}
	}
	return nil
}

func (c caller) refusesOp(v *View, ops []Op, i int) *Failure {
	switch o := &ops[i]; {
	case o.Put != nil:
		access := MayWrite
		if o.Put.Prev || o.Put.KeepValue || o.Put.KeepLease {
			access = MayReadWrite
		}
		return cmp.Or(c.may(access, Span{Key: o.Put.Key}), c.mayUseLease(v, o.Put.Lease))
	case o.Delete != nil:
		access := MayWrite
		if o.Delete.Prev {
			access = MayReadWrite
		}
		return c.may(access, o.Delete.Span)
	case o.Range != nil:
		fail := c.may(MayRead, o.Range.Span)
		if fail != nil && readsBack(ops, i) {
			o.Range = &Range{Span: o.Range.Span, CountOnly: true} // it is there: that is all they are told
			return nil
		}
		return fail
	case o.Increment != nil:
		return c.may(MayReadWrite, Span{Key: o.Increment.Key})
	case o.Append != nil:
		return c.may(MayReadWrite, Span{Key: o.Append.Key})
	}
	return c.refusesTxn(v, ops[i].Txn)
}

// readsBack reports whether the read ops[i] gives only how a key is that was just put, without its value.
func readsBack(ops []Op, i int) bool {
	return i > 0 && ops[i-1].Put != nil && *ops[i].Range == Range{Span: Span{Key: ops[i-1].Put.Key}, KeysOnly: true}
}
