package codec_test

import (
	"bytes"
	"math"
	"testing"

	"paxos/internal/base/codec"
)

func TestOptionalNumberIsOmittedAtZeroAndNotConfusedWithTheNextField(t *testing.T) {
	numbers := []uint64{0, 1, 127, 128, 1 << 14, math.MaxUint64}
	for _, optional := range numbers {
		for _, next := range numbers {
			b := codec.PutUint(codec.PutOptional(nil, optional), next)
			r := codec.NewReader(b)
			if r.Optional("first") != optional || r.Uint("second") != next || r.Optional("last") != 0 ||
				r.End(errKind) != nil || optional == 0 && !bytes.Equal(b, codec.PutUint(nil, next)) {
				t.Errorf("the optional number %d followed by %d does not round-trip: %x", optional, next, b)
			}
		}
	}
}

func TestOptionalNumberHasOneEncodingThatOlderReadersRefuse(t *testing.T) {
	// An optional number is the prefix 0x80 0x00 and then a varint that is not 0. These inputs have the prefix with no
	// number, with the number 0, and with the number 1 in two bytes instead of one.
	for _, b := range [][]byte{{0x80, 0}, {0x80, 0, 0}, {0x80, 0, 0x81, 0}} {
		r := codec.NewReader(b)
		if r.Optional("number"); r.End(errKind) == nil {
			t.Errorf("%x was accepted", b)
		}
	}
	r := codec.NewReader(codec.PutOptional(nil, uint64(1)))
	if r.Uint("number"); !r.Failed() {
		t.Error("the prefix of an optional number was read as a plain number")
	}
}
