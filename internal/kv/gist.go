package kv

import (
	"strconv"

	"paxos/internal/base/codec"
)

// Gist summarizes a command by the first change that it asks for. Unlike a Description it contains a value, so only
// users who may read Span may see it.
type Gist struct {
	Verb  string // as in a Description
	Span  Span   // zero if the command names no key
	Value string // the value that is put or appended, or the amount of an increment
}

// GistOf returns the gist of a command's body. For a bundle, it is that of the first part.
func GistOf(body []byte) Gist {
	if _, body = withoutUser(body); isBundle(body) {
		r := codec.NewReader(body[2:])
		r.Length(2, "parts")
		r.Bytes("idempotency key")
		body = r.Bytes("command")
	}
	command, _ := decodeWithin(body, maxOperations) // Describe calls a malformed command "other"
	if flat, is := command.(Flat); is {
		command = flat.Txn
	}
	switch c := command.(type) {
	case appendValue:
		return Gist{"send", ValueSpan(), string(c)}
	case Txn:
		if len(c.If) > 0 || len(c.Fences) > 0 { // the command does not show which branch is taken
			return Gist{Verb: "txn"}
		}
		for _, o := range c.Then {
			if g := o.gist(); g.Verb != "" && !isHidden(g.Span.Key) {
				return g
			}
		}
		return Gist{Verb: "txn"}
	}
	return Gist{Verb: Describe(body).Verb}
}

// gist returns the zero Gist for an operation that reads, or that is a transaction.
func (o Op) gist() Gist {
	switch {
	case o.Put != nil:
		return Gist{"put", Span{Key: o.Put.Key}, o.Put.Value}
	case o.Increment != nil:
		return Gist{"increment", Span{Key: o.Increment.Key}, strconv.FormatInt(o.Increment.By, 10)}
	case o.Append != nil:
		return Gist{"append", Span{Key: o.Append.Key}, o.Append.Item}
	case o.Delete != nil:
		return Gist{Verb: "delete", Span: o.Delete.Span}
	}
	return Gist{}
}

// Readable reports whether permissions allow reading all keys of a span.
func Readable(permissions []Permission, s Span) bool {
	return caller{roles: []rights{rightsOf(permissions)}}.hasAccess(MayRead, s)
}
