package api

import (
	"bytes"
	"encoding/base64"
	"errors"
	"regexp"
	"slices"
	"unicode/utf8"

	"paxos/internal/base/plaintext"
)

// A key may hold any bytes, but a JSON string may not. So JSON has key_base64 instead of key if the
// key is not UTF-8, and end_base64 instead of end. Programs use only Key and End, which hold the
// raw bytes.
//
// The types use extra fields for this, not MarshalJSON methods: a struct that embeds one of them
// would inherit the method and lose its own fields.

// Bytes is a string of any bytes that JSON encodes in base64.
type Bytes string

func (b Bytes) MarshalText() ([]byte, error) {
	return base64.StdEncoding.AppendEncode(nil, []byte(b)), nil
}

func (b *Bytes) UnmarshalText(text []byte) error {
	raw, err := base64.StdEncoding.AppendDecode(nil, text)
	if err != nil {
		return errors.New("a field whose name ends with _base64 is not base64")
	}
	*b = Bytes(raw)
	return nil
}

// BinaryKey returns key if it is not valid UTF-8, and "" otherwise.
func BinaryKey(key string) Bytes {
	if utf8.ValidString(key) {
		return ""
	}
	return Bytes(key)
}

// ReadKey returns the key given either by a JSON field (text) or by its _base64 variant (binary).
// It returns an error that names the field if the two conflict.
func ReadKey(field, text string, binary Bytes) (string, error) {
	switch {
	case binary == "":
		return text, nil
	case text != "" && text != string(binary):
		return "", errors.New(field + " and " + field + "_base64 exclude each other")
	}
	return string(binary), nil
}

// base64Fields pairs each _base64 field with a pattern that also matches the text field before it.
// The pattern cannot match inside a value, because quotation marks are escaped there.
var base64Fields = [...]struct {
	name   []byte
	before *regexp.Regexp
}{
	{[]byte(`"key_base64":`), regexp.MustCompile(`"key": ?"(?:[^"\\]|\\.)*",\s*"key_base64":`)},
	{[]byte(`"end_base64":`), regexp.MustCompile(`"end": ?"(?:[^"\\]|\\.)*",\s*"end_base64":`)},
}

// ShownJSON returns answer, an output of encoding/json, in the form that is shown to callers. It escapes control
// characters. It also removes each field "key" or "end" that is followed by its _base64 variant. Such a field is wrong,
// because encoding/json has replaced its invalid bytes with U+FFFD.
func ShownJSON(answer []byte) []byte {
	for _, field := range base64Fields {
		if bytes.Contains(answer, field.name) {
			answer = field.before.ReplaceAllLiteral(answer, field.name)
		}
	}
	return plaintext.JSON(answer)
}

// Shown returns a copy of l in the form that is shown to callers as JSON: the keys that are not UTF-8 are moved from
// Keys to KeysBase64.
func (l Lease) Shown() Lease {
	isBinary := func(key string) bool { return !utf8.ValidString(key) }
	for _, key := range l.Keys {
		if isBinary(key) {
			l.KeysBase64 = append(l.KeysBase64, Bytes(key))
		}
	}
	if len(l.KeysBase64) > 0 {
		l.Keys = slices.DeleteFunc(slices.Clone(l.Keys), isBinary)
	}
	return l
}

// RestoreKeys copies the base64 fields of a decoded answer to its Key, End and Keys fields. answer
// must be a pointer. A Client calls it on every answer.
func RestoreKeys(answer any) {
	switch a := answer.(type) {
	case *Got:
		a.KV.restoreKey()
	case *Keys:
		restoreKeysOf(a.Keys)
	case *Written:
		a.Key.restoreKey()
		restoreKeysOf(a.Prev)
		restoreKeysOfAnswers(a.Responses)
	case *Changes:
		for i := range a.Events {
			a.Events[i].KV.restoreKey()
			a.Events[i].Prev.restoreKey()
		}
	case *UsageReport:
		for i := range a.Largest {
			restore(&a.Largest[i].Key, a.Largest[i].KeyBase64)
		}
	case *Problem:
		a.Current.restoreKey()
	case *Lease:
		a.restoreKeys()
	case *Leased:
		a.Lease.restoreKeys()
	case *Role:
		for i := range a.Permissions {
			p := &a.Permissions[i]
			restore(&p.Key, p.KeyBase64)
			restore(&p.End, p.EndBase64)
		}
	}
}

// restore sets key to the content of its base64 field, if that field is set.
func restore(key *string, binary Bytes) {
	if binary != "" {
		*key = string(binary)
	}
}

func (k *KV) restoreKey() {
	if k != nil {
		restore(&k.Key, k.KeyBase64)
	}
}

func restoreKeysOf(list []KV) {
	for i := range list {
		list[i].restoreKey()
	}
}

func restoreKeysOfAnswers(list []OpAnswer) {
	for _, a := range list {
		restoreKeysOf(a.Keys)
		restoreKeysOf(a.Prev)
		if a.Key.restoreKey(); a.Txn != nil {
			restoreKeysOfAnswers(a.Txn.Responses)
		}
	}
}

func (l *Lease) restoreKeys() {
	if len(l.KeysBase64) == 0 {
		return
	}
	for _, key := range l.KeysBase64 {
		l.Keys = append(l.Keys, string(key))
	}
	slices.Sort(l.Keys)
	l.KeysBase64 = nil
}

// moveBinary moves a key that is not UTF-8 to its base64 field.
func moveBinary(key *string, encoded *Bytes) {
	if binary := BinaryKey(*key); binary != "" {
		*key, *encoded = "", binary
	}
}

func (s *KeySpan) moveBinary() {
	moveBinary(&s.Key, &s.KeyBase64)
	moveBinary(&s.End, &s.EndBase64)
}

// Shown returns p ready for JSON encoding: keys that are not UTF-8 move to the base64 fields.
func (p Permission) Shown() Permission {
	moveBinary(&p.Key, &p.KeyBase64)
	moveBinary(&p.End, &p.EndBase64)
	return p
}

// Shown returns a copy of t ready for JSON encoding: keys that are not UTF-8 move to the base64 fields.
func (t Txn) Shown() Txn {
	t.If, t.Then, t.Else = slices.Clone(t.If), slices.Clone(t.Then), slices.Clone(t.Else)
	for i := range t.If {
		t.If[i].moveBinary()
	}
	for _, list := range [][]Operation{t.Then, t.Else} {
		for i := range list {
			o := &list[i]
			changeCopy(&o.Put, func(p *PutOp) { moveBinary(&p.Key, &p.KeyBase64) })
			changeCopy(&o.Delete, (*DeleteOp).moveBinary)
			changeCopy(&o.Range, (*RangeOp).moveBinary)
			changeCopy(&o.Increment, func(p *IncrementOp) { moveBinary(&p.Key, &p.KeyBase64) })
			changeCopy(&o.Append, func(p *AppendOp) { moveBinary(&p.Key, &p.KeyBase64) })
			changeCopy(&o.Txn, func(inner *Txn) { *inner = inner.Shown() })
		}
	}
	return t
}

// changeCopy replaces *at, unless it is nil, with a pointer to a changed copy.
func changeCopy[T any](at **T, change func(*T)) {
	if *at != nil {
		*at = new(**at)
		change(*at)
	}
}
