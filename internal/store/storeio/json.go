package storeio

import (
	"bytes"
	"encoding/base64"
	"strconv"
	"unicode/utf8"

	"paxos/client"
	"paxos/internal/base/codec"
	"paxos/internal/base/plaintext"
	"paxos/internal/store/storehttp"
)

// JSONObject is a JSON object while it is appended to. It gives the same bytes as
// CompactJSON, without reflection.
type JSONObject struct {
	B     []byte
	begun bool
}

// Field begins a field. Names are plain text.
func (o *JSONObject) Field(name string) {
	sep := byte(',')
	if !o.begun {
		sep, o.begun = '{', true
	}
	o.B = append(append(append(o.B, sep, '"'), name...), '"', ':')
}

func (o *JSONObject) text(name, value string) {
	o.Field(name)
	o.B = appendText(o.B, value)
}

// TextIf appends a text unless it is empty.
func (o *JSONObject) TextIf(name, value string) {
	if value != "" {
		o.text(name, value)
	}
}

// number appends a 64-bit number as a string, because a JavaScript number loses digits
// above 2^53.
func (o *JSONObject) number(name string, n uint64) {
	o.Field(name)
	o.B = append(strconv.AppendUint(append(o.B, '"'), n, 10), '"')
}

func (o *JSONObject) numberIf(name string, n uint64) {
	if n != 0 {
		o.number(name, n)
	}
}

// id appends a 64-bit id: 16 hexadecimal digits.
func (o *JSONObject) id(name string, n uint64) {
	o.Field(name)
	o.B = append(codec.AppendHex(append(o.B, '"'), n), '"')
}

func (o *JSONObject) plain(name string, n int64) {
	o.Field(name)
	o.B = strconv.AppendInt(o.B, n, 10)
}

func (o *JSONObject) bool(name string, is bool) {
	o.Field(name)
	o.B = strconv.AppendBool(o.B, is)
}

func (o *JSONObject) base64(name string, value []byte) {
	o.Field(name)
	o.B = append(base64.StdEncoding.AppendEncode(append(o.B, '"'), value), '"')
}

func (o *JSONObject) key(k client.KV) {
	if k.KeyBase64 == "" {
		o.text("key", k.Key)
	} else {
		o.base64("key_base64", []byte(k.KeyBase64))
	}
	if k.Value != nil {
		o.text("value", *k.Value)
	}
	if len(k.ValueBase64) > 0 {
		o.base64("value_base64", k.ValueBase64)
	}
	o.number("create_revision", uint64(k.Create))
	o.number("mod_revision", uint64(k.Mod))
	o.number("version", uint64(k.Version))
	if k.Lease != nil {
		o.id("lease", uint64(*k.Lease))
	}
}

func (o *JSONObject) freshness(f client.Freshness) {
	o.number("revision", uint64(f.Revision))
	o.number("applied_watermark", uint64(f.Applied))
	o.text("consistency", f.Consistency)
	if f.Age != nil {
		o.plain("age_ms", *f.Age)
	}
	if f.NotCaughtUp {
		o.bool("not_caught_up", true)
	}
	o.text("learner", string(f.Learner))
	o.text("session_token", f.SessionToken)
}

// JSON appends any value, by reflection.
func (o *JSONObject) JSON(words any) {
	b, err := storehttp.CompactJSON(words)
	if err != nil {
		b = []byte("null") // these words always have a form
	}
	o.B = append(o.B, bytes.TrimSuffix(b, []byte{'\n'})...)
}

// End gives the whole object.
func (o *JSONObject) End() []byte { return append(o.B, '}') }

func appendKV(b []byte, k client.KV) []byte {
	o := JSONObject{B: b}
	o.key(k)
	return o.End()
}

// AppendGot appends the answer to a read of a key.
func AppendGot(b []byte, g client.Got) []byte {
	o := JSONObject{B: b}
	o.key(g.KV)
	o.freshness(g.Freshness)
	return o.End()
}

func (o *JSONObject) command(c client.Command) {
	o.number("slot", uint64(c.Slot))
	o.plain("position", int64(c.Position))
	o.id("session", uint64(c.Session))
	o.number("sequence", uint64(c.Sequence))
	o.TextIf("idempotency_key", c.IdempotencyKey)
	o.text("outcome", c.Outcome)
	o.text("client", string(c.Client))
	o.text("session_token", c.SessionToken)
}

// AppendWritten appends the answer to a write, without responses, which only transactions
// have.
func AppendWritten(b []byte, w client.Written) []byte {
	o := JSONObject{B: b}
	o.number("revision", uint64(w.Revision))
	o.bool("succeeded", w.Succeeded)
	if w.Key != nil {
		o.Field("key")
		o.B = appendKV(o.B, *w.Key)
	}
	o.numberIf("count", uint64(w.Count))
	if len(w.Prev) > 0 {
		o.Field("prev")
		sep := byte('[')
		for _, k := range w.Prev {
			o.B, sep = appendKV(append(o.B, sep), k), ','
		}
		o.B = append(o.B, ']')
	}
	o.numberIf("deleted", uint64(w.Deleted))
	o.command(w.Command)
	return o.End()
}

// AppendSent appends the answer to a value that was sent.
func AppendSent(b []byte, s client.Sent) []byte {
	o := JSONObject{B: b}
	o.number("slot", uint64(s.Slot))
	o.plain("position", int64(s.Position))
	o.id("session", uint64(s.Session))
	o.number("sequence", uint64(s.Sequence))
	o.TextIf("key", s.Key)
	o.text("status", s.Status)
	o.text("outcome", s.Outcome)
	o.text("client", string(s.Client))
	o.numberIf("revision", uint64(s.Revision))
	o.TextIf("session_token", s.SessionToken)
	return o.End()
}

// appendText appends a JSON string; bytes that are no UTF-8 become U+FFFD.
func appendText(b []byte, s string) []byte {
	b = append(b, '"')
	from := 0
	for i := 0; i < len(s); {
		c := s[i]
		if c >= utf8.RuneSelf {
			r, n := utf8.DecodeRuneInString(s[i:])
			switch {
			case r == utf8.RuneError && n == 1:
				b = append(append(b, s[from:i]...), `\ufffd`...)
				from = i + n
			case plaintext.IsControl(r):
				b = plaintext.AppendEscape(append(b, s[from:i]...), r)
				from = i + n
			}
			i += n
			continue
		}
		if c >= ' ' && c != '"' && c != '\\' && c != 0x7f {
			i++
			continue
		}
		b = append(b, s[from:i]...)
		b = appendEscape(b, c)
		i++
		from = i
	}
	return append(append(b, s[from:]...), '"')
}

func appendEscape(b []byte, c byte) []byte {
	switch c {
	case '"', '\\':
		return append(b, '\\', c)
	case '\b':
		return append(b, '\\', 'b')
	case '\f':
		return append(b, '\\', 'f')
	case '\n':
		return append(b, '\\', 'n')
	case '\r':
		return append(b, '\\', 'r')
	case '\t':
		return append(b, '\\', 't')
	}
	return append(b, '\\', 'u', '0', '0', "0123456789abcdef"[c>>4], "0123456789abcdef"[c&15])
}

func numberText(n uint64) string { return strconv.FormatUint(n, 10) }

// TextBytes returns about how many bytes a text takes in JSON, as a string or in base64.
func TextBytes(s string) int64 {
	if !utf8.ValidString(s) {
		return int64(base64.StdEncoding.EncodedLen(len(s)))
	}
	n := int64(len(s))
	for i := range len(s) {
		if c := s[i]; c < ' ' || c == 0x7f {
			n += 5
		} else if c == '"' || c == '\\' {
			n++
		}
	}
	return n
}
