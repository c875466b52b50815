package kv

import (
	"fmt"
	"strconv"
	"strings"
)

// Description says what a command asks for. It has no values or secrets, so it may be logged.
type Description struct {
	Verb    string
	Subject string // the lease, user, role or revision that the command names
	Keys    []KeyUse
}

// KeyUse is what a command may do with a span.
type KeyUse struct {
	Span
	Verb string // "" if it equals the Description's Verb
}

// Span returns the span of the keys of the named lock or election. Rights to the lock or election are rights to these
// keys.
func (q Queue) Span(name string) Span { return Prefix(q.prefix(name)) }

// ValueSpan returns the span of the keys of the append-only log of values (values.go).
func ValueSpan() Span { return Prefix(valuePrefix) }

// Describe describes the body of a command that a user may send. For any other body the verb is "other".
func Describe(body []byte) Description {
	command, _ := decodeWithin(body, maxOperations)
	if flat, is := command.(Flat); is {
		command = flat.Txn
	}
	switch c := command.(type) {
	case Txn:
		keys := appendKeyUses(nil, &c)
		if len(keys) == 1 {
			return Description{Verb: keys[0].Verb, Keys: []KeyUse{{Span: keys[0].Span}}}
		}
		return Description{Verb: "txn", Keys: keys}
	case appendValue:
		return Description{Verb: "send", Keys: []KeyUse{{Span: ValueSpan()}}}
	case burn, burnKey:
		return Description{Verb: "burn"}
	case Grant:
		return Description{Verb: "lease-grant"}
	case KeepAlive:
		return Description{Verb: "lease-keepalive", Subject: c.ID.String()}
	case Renew:
		return Description{Verb: "lease-keepalive", Subject: strings.Trim(fmt.Sprint(c.IDs), "[]")}
	case Revoke:
		return Description{Verb: "lease-revoke", Subject: c.ID.String()}
	case Compact:
		return Description{Verb: "compact", Subject: strconv.FormatUint(uint64(c.Revision), 10)}
	case Skip:
		d := Description{Verb: "raise-revision", Subject: strconv.FormatUint(uint64(c.Above), 10)}
		for _, span := range c.Spans {
			d.Keys = append(d.Keys, KeyUse{Span: span})
		}
		return d
	case Quota:
		return Description{Verb: "quota-set", Keys: []KeyUse{{Span: Prefix(c.Prefix)}}}
	case RemoveQuota:
		return Description{Verb: "quota-remove", Keys: []KeyUse{{Span: Prefix(c.Prefix)}}}
	case Acquire:
		return Description{Verb: "acquire", Keys: []KeyUse{{Span: c.Queue.Span(c.Name)}}}
	case Release:
		return Description{Verb: "release", Keys: []KeyUse{{Span: c.Queue.Span(c.Name)}}}
	case Proclaim:
		return Description{Verb: "proclaim", Keys: []KeyUse{{Span: c.Queue.Span(c.Name)}}}
	}
	return describeUserCommand(command)
}

func describeUserCommand(command any) Description {
	switch c := command.(type) {
	case keepRootLogin:
		return describeUserCommand(c.userCommand)
	case EnableUsers:
		return Description{Verb: "auth-enable"}
	case DisableUsers:
		return Description{Verb: "auth-disable"}
	case AddUser:
		return Description{Verb: "user-add", Subject: c.Name}
	case DeleteUser:
		return Description{Verb: "user-delete", Subject: c.Name}
	case ChangePassword:
		return Description{Verb: "user-passwd", Subject: c.Name}
	case EndToken:
		return Description{Verb: "logout", Subject: c.User}
	case RevokeCertificate:
		return Description{Verb: "certificate-revoke", Subject: c.User}
	case GrantRole:
		return Description{Verb: "user-grant-role", Subject: fmt.Sprintf("%s/%s", c.User, c.Role)}
	case RevokeRole:
		return Description{Verb: "user-revoke-role", Subject: fmt.Sprintf("%s/%s", c.User, c.Role)}
	case AddRole:
		return Description{Verb: "role-add", Subject: c.Name}
	case DeleteRole:
		return Description{Verb: "role-delete", Subject: c.Name}
	case GrantPermission:
		return Description{"role-grant-permission", c.Role, []KeyUse{{c.Span, c.Access.String()}}}
	case RevokePermission:
		return Description{"role-revoke-permission", c.Role, []KeyUse{{Span: c.Span}}}
	}
	return Description{Verb: "other"}
}

// appendKeyUses appends the conditions of a transaction, and the operations of both branches.
func appendKeyUses(list []KeyUse, t *Txn) []KeyUse {
	for _, f := range t.Fences {
		list = append(list, KeyUse{Locks.Span(f.Lock), "compare"})
	}
	for i := range t.If {
		list = append(list, KeyUse{t.If[i].Span, "compare"})
	}
	for _, ops := range [][]Op{t.Then, t.Else} {
		for i, o := range ops {
			switch {
			case o.Put != nil:
				list = append(list, KeyUse{Span{Key: o.Put.Key}, "put"})
			case o.Delete != nil:
				list = append(list, KeyUse{o.Delete.Span, "delete"})
			case o.Increment != nil:
				list = append(list, KeyUse{Span{Key: o.Increment.Key}, "increment"})
			case o.Append != nil:
				list = append(list, KeyUse{Span{Key: o.Append.Key}, "append"})
			case o.Txn != nil:
				list = appendKeyUses(list, o.Txn)
			case !readsBack(ops, i):
				list = append(list, KeyUse{o.Range.Span, "get"})
			}
		}
	}
	return list
}
