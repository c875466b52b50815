// Package codec reads and appends the fields of binary formats: those of messages,
// records, commands, results, snapshots, and the frames of the Go client.
//
//	number   unsigned varint, in its shortest form
//	id       eight bytes, big-endian
//	bytes    their count as a number, then the bytes
//	bool     one byte, 0 or 1
//	list     its length as a number, then its items
//	optional nothing if it is 0, else the bytes 80 00 and a number; no number begins with these two
//	mark     the bytes 81 00, before a field that may be left out
//	flag     nothing if it is false, else the bytes 82 00
//
// Reading is strict: the Put functions reproduce, byte for byte, any input that a Reader accepts. The package defines
// no formats. The order of fields and the versions belong to paxos, kv, internal/wire and gossip.
package codec

import (
	"encoding/binary"
	"fmt"
	"math"
	"unicode/utf8"
)

// Reader consumes fields from the front of its input. After the first failure it drops the rest and returns zeros, so
// the caller checks for failure only once, at the end. The argument named what gives the field's name for the error
// message.
type Reader struct {
	b       []byte
	failure string // describes the first failure
}

// NewReader returns a reader of b. b must not change while slices of it are in use.
func NewReader(b []byte) Reader { return Reader{b: b} }

// Fail records a failure with this text, unless one is already recorded.
func (r *Reader) Fail(what string) {
	if r.failure == "" {
		r.failure = what
	}
	r.b = nil
}

// Failed reports whether anything failed.
func (r *Reader) Failed() bool { return r.failure != "" }

// Err returns the first failure, wrapping kind, or nil.
func (r *Reader) Err(kind error) error {
	if r.failure == "" {
		return nil
	}
	return r.wrap(kind) // a separate function, so that Err is inlined
}

func (r *Reader) wrap(kind error) error { return fmt.Errorf("%w: %s", kind, r.failure) }

// End is like Err, but unread bytes are a failure too.
func (r *Reader) End(kind error) error {
	if len(r.b) > 0 {
		r.Fail(fmt.Sprintf("%d bytes too many", len(r.b)))
	}
	return r.Err(kind)
}

// Len returns the number of unread bytes.
func (r *Reader) Len() int { return len(r.b) }

// Rest consumes and returns all unread bytes, without copying them.
func (r *Reader) Rest() []byte {
	b := r.b
	r.b = nil
	return b
}

// Skip consumes the next byte if it equals next, and reports whether it did.
func (r *Reader) Skip(next byte) bool {
	if len(r.b) == 0 || r.b[0] != next {
		return false
	}
	r.b = r.b[1:]
	return true
}

// Uint reads a number.
func (r *Reader) Uint(what string) uint64 {
	if len(r.b) > 0 && r.b[0] < 0x80 { // most numbers have one byte
		n := r.b[0]
		r.b = r.b[1:]
		return uint64(n)
	}
	n, size := binary.Uvarint(r.b)
	if size <= 0 || r.b[size-1] == 0 {
		r.Fail(what)
		return 0
	}
	r.b = r.b[size:]
	return n
}

// Optional reads a number that is left out if it is 0. It must stand before a number, or at the end.
func (r *Reader) Optional(what string) uint64 {
	if len(r.b) < 2 || r.b[0] != 0x80 || r.b[1] != 0 {
		return 0
	}
	r.b = r.b[2:]
	n := r.Uint(what)
	if n == 0 {
		r.Fail(what)
	}
	return n
}

// Mark reads the bytes of PutMark if they come next, and reports whether they did.
func (r *Reader) Mark() bool { return r.skipEscape(0x81) }

// Flag reads a bool that PutFlag has appended.
func (r *Reader) Flag() bool { return r.skipEscape(0x82) }

// skipEscape consumes the byte first and a zero byte, if they come next. No number is encoded as such a pair.
func (r *Reader) skipEscape(first byte) bool {
	if len(r.b) < 2 || r.b[0] != first || r.b[1] != 0 {
		return false
	}
	r.b = r.b[2:]
	return true
}

// Uint32 reads a number below 1<<32.
func (r *Reader) Uint32(what string) uint32 { return uint32(r.upTo(math.MaxUint32, what)) }

// Int reads a number that fits an int.
func (r *Reader) Int(what string) int { return int(r.upTo(math.MaxInt, what)) }

func (r *Reader) upTo(limit uint64, what string) uint64 {
	n := r.Uint(what)
	if n > limit {
		r.Fail(what)
		return 0
	}
	return n
}

// Length reads a count of items that take at least size bytes each. It fails if the rest of the input cannot hold that
// many, so that allocations stay within a multiple of the input's length.
func (r *Reader) Length(size int, what string) int {
	n := r.Uint(what)
	if n > uint64(len(r.b)/size) {
		r.Fail(what)
		return 0
	}
	return int(n)
}

// Bytes reads a byte string without copying it. It returns nil for an empty one.
func (r *Reader) Bytes(what string) []byte {
	n := r.Uint(what)
	if n > uint64(len(r.b)) {
		r.Fail(what)
		return nil
	}
	if n == 0 {
		return nil
	}
	b := r.b[:n:n]
	r.b = r.b[n:]
	return b
}

// String reads a byte string, which need not be UTF-8.
func (r *Reader) String(what string) string { return string(r.Bytes(what)) }

// Text reads a byte string, which must be UTF-8.
func (r *Reader) Text(what string) string {
	b := r.Bytes(what)
	if !utf8.Valid(b) {
		r.Fail(what + " is not UTF-8")
		return ""
	}
	return string(b)
}

// Fixed reads len(to) bytes, which have no count before them, into to.
func (r *Reader) Fixed(to []byte, what string) {
	if len(r.b) < len(to) {
		r.Fail(what)
		return
	}
	r.b = r.b[copy(to, r.b):]
}

// ID reads an id.
func (r *Reader) ID(what string) uint64 {
	if len(r.b) < 8 {
		r.Fail(what)
		return 0
	}
	n := binary.BigEndian.Uint64(r.b)
	r.b = r.b[8:]
	return n
}

// Bool reads a bool.
func (r *Reader) Bool(what string) bool { return r.Enum(1, what) == 1 }

// Enum reads one byte that is at most highest.
func (r *Reader) Enum(highest int, what string) byte {
	if len(r.b) == 0 || int(r.b[0]) > highest {
		r.Fail(what)
		return 0
	}
	n := r.b[0]
	r.b = r.b[1:]
	return n
}

func (r *Reader) base() *Reader { return r }

// maxPrealloc limits how many items of a list are allocated before they are read.
const maxPrealloc = 1024

// ReadList reads a list of items that take at least size bytes each; nil if it is
// empty. R is *Reader, or a pointer to a struct that embeds a Reader.
func ReadList[R interface{ base() *Reader }, T any](from R, size int, what string, read func(R) T) []T {
	r := from.base()
	n := r.Length(size, what)
	if n == 0 {
		return nil
	}
	list := make([]T, 0, min(n, maxPrealloc))
	for range n {
		if r.Failed() {
			return nil
		}
		list = append(list, read(from))
	}
	return list
}

// PutUint appends a number, which must not be negative.
func PutUint[T ~uint64 | ~uint32 | ~int](b []byte, n T) []byte {
	return binary.AppendUvarint(b, uint64(n))
}

// PutOptional appends a number unless it is 0. So a format can gain a field, and keep its old encoding while the field
// is unused.
func PutOptional[T ~uint64](b []byte, n T) []byte {
	if n == 0 {
		return b
	}
	return PutUint(append(b, 0x80, 0), n)
}

// PutMark announces a field that may be left out. No number begins with these bytes, not even an optional one. So the
// field may stand before either, or at the end.
func PutMark(b []byte) []byte { return append(b, 0x81, 0) }

// PutFlag appends a bool that is left out if it is false. It may stand before a mark, or wherever a mark may.
func PutFlag(b []byte, v bool) []byte {
	if v {
		return append(b, 0x82, 0)
	}
	return b
}

// PutID appends an id.
func PutID[T ~uint64](b []byte, id T) []byte { return binary.BigEndian.AppendUint64(b, uint64(id)) }

// PutBytes appends bytes, with their count.
func PutBytes[T ~[]byte | ~string](b []byte, s T) []byte { return append(PutUint(b, len(s)), s...) }

// PutBool appends a bool.
func PutBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

// PutList appends a list, calling put for each item.
func PutList[T any](b []byte, list []T, put func([]byte, T) []byte) []byte {
	b = PutUint(b, len(list))
	for _, v := range list {
		b = put(b, v)
	}
	return b
}

// AppendHex appends an id as text: 16 hexadecimal digits.
func AppendHex(b []byte, id uint64) []byte {
	for shift := 60; shift >= 0; shift -= 4 {
		b = append(b, "0123456789abcdef"[id>>shift&15])
	}
	return b
}
