package kv

import (
	"cmp"
	"fmt"
	"slices"
	"unicode/utf8"

	"paxos/internal/base/codec"
	"paxos/paxos"
)

// Bundle is many plain commands as one: those that came to a client service
// together. Each keeps its idempotency key, if it has one, under which it is
// remembered; they take effect one after the other, or not, each as it would alone
// and with a revision of its own. What a command costs besides, its name, its note
// in the session and its place in every message, is paid once for all of them.
//
// From paxos.MachinesVersion on, a part may also be a conditional put (see Flat.MayBundle).
type Bundle []Part

// Part is a command of a bundle, for which MayBundle holds.
type Part struct {
	Key  string // its idempotency key, "" for none
	Body []byte
}

// MaxParts is the most that a bundle has.
const MaxParts = 1024

// MayBundle reports whether a command can be part of a bundle: if it sets keys, and
// asks for nothing that may be large. One without an idempotency key sets a single key,
// so it cannot fail: nobody could be told so later, when only the bundle's name is known.
func MayBundle(key string, body []byte) bool {
	var room [1]plainPut
	p, _, ok := readPlain(body, room[:0])
	return ok && p.bundles(key) && len(key) <= paxos.MaxKeyBytes && utf8.ValidString(key)
}

func (p *plain) bundles(key string) bool { return key != "" || len(p.puts) == 1 }

// mostConditions bounds the conditions of a conditional put in a bundle.
const mostConditions = 4

// MayBundle reports whether t is a conditional put: it compares single keys, then sets one key, or else reads at most
// one. Kubernetes writes nothing else. Such a transaction can be part of a bundle, without an idempotency key.
//
// All parts together read at most MaxResult. A part that would read more fails with FailResult and changes nothing, so
// its sender can submit it again, alone.
func (t *Flat) MayBundle() bool {
	if len(t.Fences) > 0 || len(t.If) == 0 || len(t.If) > mostConditions || len(t.Then) != 1 || t.Then[0].Put == nil ||
		slices.ContainsFunc(t.If, func(c Compare) bool { return c.End != "" }) {
		return false
	}
	return len(t.Else) == 0 || len(t.Else) == 1 && t.Else[0].Range != nil && t.Else[0].Range.End == ""
}

// AppendBundle appends the body of a bundle.
func AppendBundle(b []byte, parts Bundle) []byte {
	b = codec.PutUint(append(b, bodyVersion, opBundle), len(parts))
	for i := range parts {
		b = codec.PutBytes(codec.PutBytes(b, parts[i].Key), parts[i].Body)
	}
	return b
}

// Commands is how many commands of users a body is.
func Commands(body []byte) int {
	if _, body = withoutUser(body); !isBundle(body) {
		return 1
	}
	r := codec.NewReader(body[2:])
	return r.Length(2, "parts")
}

func isBundle(body []byte) bool {
	return len(body) > 2 && body[0] == bodyVersion && body[1] == opBundle
}

// part is one of a bundle as pieces of its body.
type part struct {
	key, body []byte
	plain
	update      update
	isUpdate    bool
	conditional any // a Flat; nil if the part is plain, or an update that need not be decoded yet
}

// readConditional returns the part's conditional put, or nil if it is none.
func (p *part) readConditional() any {
	if t, err := DecodeFlat(p.body); err == nil && len(p.key) == 0 && t.MayBundle() {
		return t
	}
	return nil
}

// eachPart reads the operands of a bundle. Room is for the puts of one part.
func eachPart(r *codec.Reader, room []plainPut, f func(p part, puts []plainPut) (again []plainPut)) {
	n := r.Length(2, "parts")
	if n == 0 || n > MaxParts {
		r.Fail("parts")
	}
	for range n {
		p := part{key: r.Bytes("idempotency key"), body: r.Bytes("command")}
		var ok bool
		if p.plain, room, ok = readPlain(p.body, room); !ok {
			p.update, ok = readUpdate(p.body)
			ok = ok && len(p.key) == 0
			p.isUpdate = ok
		}
		if !ok {
			p.conditional = p.readConditional()
		}
		if !ok && p.conditional == nil || len(p.key) > paxos.MaxKeyBytes || !utf8.Valid(p.key) {
			r.Fail("part of a bundle")
		}
		if r.Failed() {
			return
		}
		room = f(p, room)
	}
}

// readBundle reads a bundle that is to be applied.
func (m *Machine) readBundle(body []byte) (parts []part, err error) {
	r, begin := codec.NewReader(body[2:]), len(m.parts)
	eachPart(&r, m.puts, func(p part, puts []plainPut) []plainPut {
		m.parts, m.puts = append(m.parts, p), puts
		return puts
	})
	if err := r.End(ErrFormat); err != nil {
		return nil, fmt.Errorf("%w: a bundle: %w", ErrUnknownCommand, err)
	}
	return m.parts[begin:len(m.parts):len(m.parts)], nil
}

// checkBundle says what is wrong with one.
func (l Limits) checkBundle(body []byte) error {
	var wrong error
	var room [1]plainPut
	r := codec.NewReader(body[2:])
	eachPart(&r, room[:0], func(p part, puts []plainPut) []plainPut {
		if p.isUpdate && !l.admits(&p.update) {
			p.conditional = p.readConditional()
		}
		if p.conditional != nil {
			flat := l
			flat.Operations *= FlatOperations
			wrong = cmp.Or(wrong, flat.check(p.conditional))
		}
		if p.operations() > l.Operations {
			wrong = Oversize("a transaction of more than %d operations and conditions", l.Operations)
		}
		if err := l.plain(p.puts); err != nil {
			wrong = err
		}
		return puts[:0]
	})
	if err := r.End(ErrFormat); err != nil {
		return fmt.Errorf("%w: a bundle: %w", ErrUnknownCommand, err)
	}
	return wrong
}

// bundleVersion begins the result of a bundle, which is another than others have:
// an outcome for each part.
const bundleVersion = 2

func (m *Machine) bundle(at paxos.Outcome, parts []part) []byte {
	b := append(m.results[:0], bundleVersion)
	for i := range parts {
		p := &parts[i]
		if p.isUpdate && m.caller.roles == nil && m.allows(&p.update) {
			p.puts = p.update.put[:]
		} else if p.isUpdate {
			p.conditional = p.readConditional()
		}
		o := m.once(at, string(p.key), p.body,
			&operation{plain: p.plain, other: p.conditional, part: true, room: MaxResult - len(b)})
		b = codec.PutUint(codec.PutUint(append(b, byte(o.Verdict)), o.Slot), o.Position)
		b = codec.PutBytes(b, o.Result)
	}
	if m.results = b; cap(b) > mostBuffered {
		m.results = nil
	}
	return append(make([]byte, 0, len(b)), b...)
}

// conditionalPut applies a part of a bundle. Its result is good until the next one.
func (m *Machine) conditionalPut(t Flat, room int) []byte {
	result := m.txn(&t.Txn, newBudget(max(room, 0), MaxWork, true))
	m.finish()
	result.Revision = m.revision
	return m.encoded(result)
}

// Unbundle gives the outcomes of a bundle's parts, in their order, from its own.
// They share its memory. The error wraps ErrFormat.
func Unbundle(whole paxos.Outcome, each func(paxos.Outcome)) error {
	r := codec.NewReader(whole.Result)
	if r.Enum(bundleVersion, "version") != bundleVersion {
		r.Fail("not the result of a bundle")
	}
	for r.Len() > 0 {
		o := whole
		o.Verdict = paxos.Verdict(r.Enum(255, "verdict"))
		o.Slot, o.Position = paxos.Slot(r.Uint("slot")), uint32(r.Uint("position"))
		if o.Result = r.Bytes("result"); !r.Failed() {
			each(o)
		}
	}
	return r.Err(ErrFormat)
}
