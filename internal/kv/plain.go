package kv

import (
	"paxos/internal/base/codec"
	"paxos/paxos"
)

// plainTxn is a plain command, the most frequent kind: a transaction that only sets keys. If it sets a single key, it
// may also read that key back without the value. Plain commands take a fast path that never builds a Txn. It gives the
// same results as the general path, such as the failure for a key that is set twice; see
// TestPlainPathMatchesGeneralPath.
type plainTxn struct {
	puts      []plainPut
	readsBack bool
	hideKey   bool // the user may not read the key
}

// operations returns the number of operations in the transaction.
func (p *plainTxn) operations() int {
	if p.readsBack {
		return 2
	}
	return len(p.puts)
}

// EncodePut returns the body of a transaction that sets a key, and reads it back without the value. The bytes equal
// those of Encode, but the value is copied only once.
func EncodePut(key string, value []byte) []byte {
	b := make([]byte, 0, 64+2*len(key)+len(value))
	b = append(b, bodyVersion, opTxn, 0, 0, 2, kindPut) // no fences, no conditions, two operations
	// The zeros are an 8-byte lease id, and the flags KeepValue, KeepLease and Prev.
	b = append(codec.PutBytes(codec.PutBytes(b, key), value), make([]byte, 8+3)...)
	b = codec.PutBytes(append(b, kindRange), key)
	return append(b, 0, 0, 0, 1, 0, 0) // no range end, limit or revision; keys only, not count only; no Else operations
}

// plainPut is one put of a plain command. Its slices refer to the command's body.
type plainPut struct{ key, value []byte }

// maxPlainKey bounds the key of a plain put, so that reading it back cannot exceed MaxResult.
const maxPlainKey = 64 << 10

// readPlain parses the body of a plain command, and returns puts with the command's puts appended. ok is false if the
// body is another command, or malformed.
func readPlain(body []byte, puts []plainPut) (p plainTxn, all []plainPut, ok bool) {
	if len(body) < 2 || body[0] != bodyVersion || body[1] != opTxn {
		return plainTxn{}, puts, false
	}
	r := codec.NewReader(body[2:])
	begin := len(puts)
	defer func() {
		if !ok {
			clear(all[begin:]) // otherwise the puts would keep the message's memory alive
			all = all[:begin]
		}
	}()
	head := r.Uint("fences") | r.Uint("conditions")
	ops := r.Length(1, "operations")
	if r.Failed() || head != 0 || ops == 0 {
		return plainTxn{}, puts, false
	}
	for i := range ops {
		if i == 1 && ops == 2 && r.Skip(kindRange) {
			if p.readsBack = readPlainRead(&r, puts[begin].key); p.readsBack {
				break
			}
			return plainTxn{}, puts, false
		}
		put, ok := readPlainPut(&r)
		if !ok {
			return plainTxn{}, puts, false
		}
		puts = append(puts, put)
	}
	if r.Uint("else") != 0 || r.End(ErrFormat) != nil {
		return plainTxn{}, puts, false
	}
	p.puts = puts[begin:len(puts):len(puts)]
	return p, puts, true
}

func readPlainPut(r *codec.Reader) (p plainPut, ok bool) {
	if !r.Skip(kindPut) {
		return p, false
	}
	p.key, p.value = r.Bytes("key"), r.Bytes("value")
	other := r.ID("lease") != 0 || r.Bool("keep value") || r.Bool("keep lease") || r.Bool("prev")
	return p, !other && !r.Failed() && len(p.key) <= maxPlainKey && len(p.value) <= MaxValue
}

// readPlainRead reports whether the operation reads this key without its value.
func readPlainRead(r *codec.Reader, key []byte) bool {
	same := string(r.Bytes("key")) == string(key)
	bounds := uint64(len(r.Bytes("end"))) | r.Uint("limit") | r.Uint("revision")
	keysOnly, countOnly := r.Bool("keys only"), r.Bool("count only")
	return same && bounds == 0 && keysOnly && !countOnly && !r.Failed()
}

// plainResponses holds reusable buffers for the responses to plain commands.
type plainResponses struct {
	read  [2]Response
	keys  [1]KeyValue
	blank []Response // the empty responses to puts
}

// applyPlain executes a plain command and returns its encoded result, which is valid until the next command.
func (m *Machine) applyPlain(p *plainTxn) []byte {
	if fail := m.refuseGrowth(); fail != nil {
		return m.encodeResult(Result{Revision: m.revision, Failure: fail})
	}
	a := &m.responses
	next := m.revision + 1
	for i := range p.puts {
		put := &p.puts[i]
		c := newChange(put.key, put.value, m.onDisk)
		if old := m.put(c, 0); old != nil && old.mod == next { // the command sets the key twice
			m.undo()
			return m.encodeResult(Result{Revision: m.revision, Failure: putTwice(c.key())})
		}
		if p.readsBack {
			a.keys[0] = c.withoutValue()
		}
	}
	res := m.endCommand(Result{Succeeded: true}, true)
	if res.Failure != nil {
		return m.encodeResult(res)
	}
	if p.readsBack {
		a.read[1] = Response{KVs: a.keys[:], Count: 1}
		if p.hideKey {
			a.read[1].KVs = nil
		}
		res.Responses = a.read[:]
	} else {
		if n := len(p.puts); n > len(a.blank) {
			a.blank = make([]Response, n)
		}
		res.Responses = a.blank[:len(p.puts)]
	}
	return m.encodeResult(res)
}

// encodeResult encodes a result into the machine's buffer. The bytes are valid until the next call.
func (m *Machine) encodeResult(r Result) []byte {
	b := appendResult(m.buffer[:0], r)
	if m.buffer = b; cap(b) > maxBuffered {
		m.buffer = nil
	}
	return b
}

// operation is a parsed command: a plain command, a bundle, or any other.
type operation struct {
	plain     plainTxn
	parts     []part // nil unless it is a bundle
	other     any    // nil if it is plain or a bundle
	isPart    bool   // it is a part of a bundle
	readLimit int    // how many bytes a conditional put in a bundle may read
	identity  Identity
	body      []byte // without the user's identity
}

// readOperation parses a command's body. It decodes the body in full only if it is neither a bundle nor plain.
func (m *Machine) readOperation(c *paxos.Command) (o operation, err error) {
	o.identity, o.body = withoutUser(c.Body)
	if isBundle(o.body) {
		o.parts, err = m.readBundle(o.body)
		return o, err
	}
	var ok bool
	if o.plain, m.puts, ok = readPlain(o.body, m.puts); !ok {
		o.other, err = decode(o.body)
		o.body = withoutHash(o.other, o.body)
	}
	return o, err
}
