package storeio

import (
	"math/rand/v2"
	"reflect"
	"testing"

	"paxos/client"
	"paxos/internal/store/storehttp"
)

// texts are some that JSON cannot have as they are, and some that it can.
var texts = []string{"", "plain", "a\"b\\c/d", "\x00\x01\x08\x09\x0a\x0b\x0c\x0d\x1f \x7f", "é€😀", "\u2028\u2029",
	"\xff\xfe", "a\xc3", "\xed\xa0\x80", "<>&'", "�"}

// random gives a struct with random content.
func random[T any](r *rand.Rand) (out T) {
	fill(r, reflect.ValueOf(&out).Elem())
	return out
}

func fill(r *rand.Rand, v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).Name != "Responses" { // only transactions have some
				fill(r, v.Field(i))
			}
		}
	case reflect.Pointer:
		if r.IntN(3) > 0 {
			v.Set(reflect.New(v.Type().Elem()))
			fill(r, v.Elem())
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), r.IntN(4), 4))
		for i := range v.Len() {
			fill(r, v.Index(i))
		}
	case reflect.String:
		v.SetString(texts[r.IntN(len(texts))] + texts[r.IntN(len(texts))])
	case reflect.Bool:
		v.SetBool(r.IntN(2) > 0)
	case reflect.Int64:
		v.SetInt(int64(r.Uint64() >> r.IntN(64)))
	case reflect.Uint64, reflect.Uint32, reflect.Uint8:
		v.SetUint(r.Uint64() >> r.IntN(64) * uint64(r.IntN(4)) % (1 << (v.Type().Bits() - 1)))
	default:
		panic(v.Kind())
	}
}

// sameAsEncodingJSON demands the same bytes.
func sameAsEncodingJSON(t *testing.T, value any, got []byte) {
	t.Helper()
	want, err := storehttp.CompactJSON(value)
	if err != nil {
		t.Fatal(err)
	}
	if string(got)+"\n" != string(want) {
		t.Fatalf("%T is\n%swith encoding/json, and\n%s here", value, want, got)
	}
}

func TestAppendedJSONIsWhatEncodingJSONGives(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		written := random[client.Written](r)
		sameAsEncodingJSON(t, written, AppendWritten(nil, written))
		sent := random[client.Sent](r)
		sameAsEncodingJSON(t, sent, AppendSent(nil, sent))
		got := random[client.Got](r)
		sameAsEncodingJSON(t, got, AppendGot(nil, got))
		key := random[client.KV](r)
		sameAsEncodingJSON(t, key, appendKV(nil, key))
	}
}

func FuzzTexts(f *testing.F) {
	for _, text := range texts {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) { sameAsEncodingJSON(t, text, appendText(nil, text)) })
}
