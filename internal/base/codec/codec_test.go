package codec_test

import (
	"bytes"
	"errors"
	"math"
	"testing"

	"pgregory.net/rapid"

	"paxos/internal/base/codec"
)

var errKind = errors.New("bad form")

// Each function in fields reads one field, and appends its encoding to b.
var fields = []func(r *codec.Reader, b []byte) []byte{
	func(r *codec.Reader, b []byte) []byte { return codec.PutUint(b, r.Uint("number")) },
	func(r *codec.Reader, b []byte) []byte { return codec.PutUint(b, r.Uint32("number")) },
	func(r *codec.Reader, b []byte) []byte { return codec.PutUint(b, r.Int("number")) },
	func(r *codec.Reader, b []byte) []byte { return codec.PutID(b, r.ID("id")) },
	func(r *codec.Reader, b []byte) []byte { return codec.PutBytes(b, r.Bytes("bytes")) },
	func(r *codec.Reader, b []byte) []byte { return codec.PutBytes(b, r.String("string")) },
	func(r *codec.Reader, b []byte) []byte { return codec.PutBytes(b, r.Text("text")) },
	func(r *codec.Reader, b []byte) []byte { return codec.PutBool(b, r.Bool("bool")) },
	func(r *codec.Reader, b []byte) []byte { return append(b, r.Enum(7, "enum")) },
	func(r *codec.Reader, b []byte) []byte {
		var four [4]byte
		r.Fixed(four[:], "fixed")
		return append(b, four[:]...)
	},
	func(r *codec.Reader, b []byte) []byte {
		return codec.PutList(b, codec.ReadList(r, 1, "list", readString), codec.PutBytes[string])
	},
}

func readString(r *codec.Reader) string { return r.String("item") }

// checkRoundTrip reads input as the fields that order lists. Accepted input must encode to the same bytes again.
func checkRoundTrip(t interface {
	Helper()
	Fatalf(string, ...any)
}, order, input []byte) {
	t.Helper()
	r, again := codec.NewReader(input), []byte(nil)
	for _, n := range order {
		next := fields[int(n)%len(fields)](&r, again)
		if r.Failed() {
			if r.Len() != 0 || r.Uint("more") != 0 || !errors.Is(r.Err(errKind), errKind) {
				t.Fatalf("%d bytes are left after %v", r.Len(), r.Err(errKind))
			}
			return
		}
		again = next
	}
	if taken := input[:len(input)-r.Len()]; !bytes.Equal(again, taken) {
		t.Fatalf("the input %x was encoded again as %x", taken, again)
	}
	if left := r.Len() > 0; left != (r.End(errKind) != nil) {
		t.Fatalf("unread bytes = %v, but End() = %v", left, r.End(errKind))
	}
}

func TestAcceptedInputEncodesToTheSameBytes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		// Prefer small bytes, because they are often valid lengths and bools.
		smallByte := rapid.OneOf(rapid.ByteRange(0, 4), rapid.Byte())
		checkRoundTrip(t, rapid.SliceOf(rapid.Byte()).Draw(t, "order"), rapid.SliceOf(smallByte).Draw(t, "input"))
	})
}

func FuzzReader(f *testing.F) {
	f.Add([]byte{0, 3, 4, 7, 10}, []byte{0x80, 1, 1, 2, 3, 4, 5, 6, 7, 8, 2, 'a', 'b', 1, 2, 1, 'c', 0})
	f.Add([]byte{0}, bytes.Repeat([]byte{0xff}, 11))
	f.Fuzz(func(t *testing.T, order, input []byte) { checkRoundTrip(t, order, input) })
}

func TestReaderReportsItsFirstFailure(t *testing.T) {
	for _, c := range []struct {
		want  string
		input []byte
		read  func(r *codec.Reader)
	}{
		{"a", []byte{0x81, 0}, func(r *codec.Reader) { r.Uint("a"); r.Uint("b") }}, // not the shortest form
		{"a", codec.PutUint(nil, uint64(math.MaxUint32+1)), func(r *codec.Reader) { r.Uint32("a") }},
		{"a", codec.PutUint(nil, uint64(math.MaxInt+1)), func(r *codec.Reader) { r.Int("a") }},
		{"b", []byte{1, 2}, func(r *codec.Reader) { r.Bool("a"); r.Bool("b"); r.Fail("c") }},
		{"a is not UTF-8", []byte{1, 0xff}, func(r *codec.Reader) { r.Text("a") }},
		{"2 bytes too many", []byte{1, 2, 3}, func(r *codec.Reader) { r.Skip(1); r.Skip(1) }},
	} {
		r := codec.NewReader(c.input)
		c.read(&r)
		if err := r.End(errKind); err == nil || err.Error() != "bad form: "+c.want {
			t.Errorf("%x: error = %v, want %q", c.input, err, c.want)
		}
	}
}

// A list must not allocate more memory than its input can fill, whatever length it claims.
func TestClaimedLengthDoesNotDecideTheAllocation(t *testing.T) {
	input := append(codec.PutUint(nil, 1<<40), make([]byte, 100)...)
	fitting := append(codec.PutUint(nil, 25), make([]byte, 100)...)
	for _, c := range []struct {
		input []byte
		want  int
	}{{input, 0}, {fitting, 25}, {fitting[:100], 0}} {
		r := codec.NewReader(c.input)
		if n := r.Length(4, "items"); n != c.want || r.Failed() != (c.want == 0) {
			t.Errorf("Length() = %d for %d bytes, %v; want %d", n, len(c.input), r.Err(errKind), c.want)
		}
	}
	if n := testing.AllocsPerRun(10, func() {
		r := codec.NewReader(input)
		codec.ReadList(&r, 4, "items", readString)
	}); n > 1 {
		t.Errorf("%v allocations for a list longer than its input, want at most 1", n)
	}
}
