package kv

import (
	"cmp"
	"fmt"
	"slices"
	"unicode/utf8"

	"paxos/internal/base/codec"
	"paxos/paxos"
)

// Bundle is one command made of many simple puts that reached a client service together. These are its parts, and they
// take effect in order. Each part succeeds or fails as it would alone, gets its own revision, and keeps its idempotency
// key, if it has one. The parts share the overhead of a command: its name (session and sequence number), its entry in
// the session, and its header in every message.
//
// From cluster version paxos.MachinesVersion on, a part may also be a conditional put (see Flat.MayBundle).
type Bundle []Part

// Part is one command of a bundle. It must satisfy MayBundle.
type Part struct {
	Key  string // its idempotency key, "" for none
	Body []byte
}

// MaxParts is the largest number of parts in a bundle.
const MaxParts = 1024

// MayBundle reports whether a command can be part of a bundle: it must be a plain command (see plainTxn), which only
// sets keys and reads nothing large. Without an idempotency key it must set a single key, so that it cannot fail: the
// sender could not look up a failure later, when only the bundle's name is known.
func MayBundle(key string, body []byte) bool {
	var buffer [1]plainPut
	p, _, ok := readPlain(body, buffer[:0])
	return ok && p.mayBundle(key) && len(key) <= paxos.MaxKeyBytes && utf8.ValidString(key)
}

func (p *plainTxn) mayBundle(key string) bool { return key != "" || len(p.puts) == 1 }

// maxConditions bounds the conditions of a conditional put in a bundle.
const maxConditions = 4

// MayBundle reports whether t is a conditional put: it compares single keys, then sets one key, or else reads at most
// one. Kubernetes writes nothing else. Such a transaction can be part of a bundle, without an idempotency key.
//
// All parts together read at most MaxResult. A part that would read more fails with FailResult and changes nothing, so
// its sender can submit it again, alone.
func (t *Flat) MayBundle() bool {
	if len(t.Fences) > 0 || len(t.If) == 0 || len(t.If) > maxConditions || len(t.Then) != 1 || t.Then[0].Put == nil ||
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

// CountCommands returns the number of parts if body is a bundle, and otherwise 1.
func CountCommands(body []byte) int {
	if _, body = withoutUser(body); !isBundle(body) {
		return 1
	}
	r := codec.NewReader(body[2:])
	return r.Length(2, "parts")
}

func isBundle(body []byte) bool {
	return len(body) > 2 && body[0] == bodyVersion && body[1] == opBundle
}

// part is a parsed part of a bundle: a plain command (only puts, see plain.go), an update (a put on the condition of a
// mod revision, see update.go), or another conditional put. Its slices refer to the bundle's body.
type part struct {
	key, body []byte
	plainTxn
	update      update
	isUpdate    bool
	conditional any // a decoded Flat; nil for a plain command, and for an update that is not decoded yet
}

// readConditional decodes the part as a conditional put. It returns nil if the part is something else.
func (p *part) readConditional() any {
	if t, err := DecodeFlat(p.body); err == nil && len(p.key) == 0 && t.MayBundle() {
		return t
	}
	return nil
}

// eachPart parses a bundle's operands, and calls visit for each part. It appends the part's puts to buffer and passes
// the result to visit, which returns the buffer to use for the next part.
func eachPart(r *codec.Reader, buffer []plainPut, visit func(p part, puts []plainPut) (again []plainPut)) {
	n := r.Length(2, "parts")
	if n == 0 || n > MaxParts {
		r.Fail("parts")
	}
	for range n {
		p := part{key: r.Bytes("idempotency key"), body: r.Bytes("command")}
		var ok bool
		if p.plainTxn, buffer, ok = readPlain(p.body, buffer); !ok {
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
		buffer = visit(p, buffer)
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

// checkBundle returns an error if a bundle is malformed or exceeds the limits.
func (l Limits) checkBundle(body []byte) error {
	var limitErr error
	var buffer [1]plainPut
	r := codec.NewReader(body[2:])
	eachPart(&r, buffer[:0], func(p part, puts []plainPut) []plainPut {
		if p.isUpdate && !l.admitsUpdate(&p.update) {
			p.conditional = p.readConditional()
		}
		if p.conditional != nil {
			flat := l
			flat.Operations *= FlatOperations
			limitErr = cmp.Or(limitErr, flat.check(p.conditional))
		}
		if p.operations() > l.Operations {
			limitErr = Oversize("a transaction of more than %d operations and conditions", l.Operations)
		}
		if err := l.checkPuts(p.puts); err != nil {
			limitErr = err
		}
		return puts[:0]
	})
	if err := r.End(ErrFormat); err != nil {
		return fmt.Errorf("%w: a bundle: %w", ErrUnknownCommand, err)
	}
	return limitErr
}

// bundleVersion is the first byte of a bundle's result, and differs from resultVersion. An outcome for each part
// follows.
const bundleVersion = 2

// applyBundle applies the parts in order, and returns the bundle's encoded result. An update whose condition holds, and
// whose caller needs no check of rights, is applied as a plain put, which saves decoding it. Any other update is
// decoded, and applied as a transaction.
func (m *Machine) applyBundle(at paxos.Outcome, parts []part) []byte {
	b := append(m.results[:0], bundleVersion)
	for i := range parts {
		p := &parts[i]
		if p.isUpdate && m.caller.roles == nil && m.conditionHolds(&p.update) {
			p.puts = p.update.put[:]
		} else if p.isUpdate {
			p.conditional = p.readConditional()
		}
		o := m.executeOnce(at, string(p.key), p.body,
			&operation{plain: p.plainTxn, other: p.conditional, isPart: true, readLimit: MaxResult - len(b)})
		b = codec.PutUint(codec.PutUint(append(b, byte(o.Verdict)), o.Slot), o.Position)
		b = codec.PutBytes(b, o.Result)
	}
	if m.results = b; cap(b) > maxBuffered {
		m.results = nil
	}
	return append(make([]byte, 0, len(b)), b...)
}

// conditionalPut applies a part of a bundle, which may read at most readLimit bytes. The result is valid until the next
// command or part.
func (m *Machine) conditionalPut(t Flat, readLimit int) []byte {
	result := m.txn(&t.Txn, newBudget(max(readLimit, 0), MaxWork, true))
	return m.encodeResult(m.endCommand(result, true))
}

// Unbundle calls visit with the outcome of every part of a bundle, in order. The outcomes share the memory of the
// bundle's outcome. The error wraps ErrFormat.
func Unbundle(bundle paxos.Outcome, visit func(paxos.Outcome)) error {
	r := codec.NewReader(bundle.Result)
	if r.Enum(bundleVersion, "version") != bundleVersion {
		r.Fail("not the result of a bundle")
	}
	for r.Len() > 0 {
		o := bundle
		o.Verdict = paxos.Verdict(r.Enum(255, "verdict"))
		o.Slot, o.Position = paxos.Slot(r.Uint("slot")), uint32(r.Uint("position"))
		if o.Result = r.Bytes("result"); !r.Failed() {
			visit(o)
		}
	}
	return r.Err(ErrFormat)
}
