package client

import (
	"bytes"
	"encoding/base64"
	"errors"
	"regexp"
	"slices"
	"unicode/utf8"

	"paxos/internal/plaintext"
)

// A key is any bytes, and a JSON string is not. So JSON has key_base64 in place of key if the key is not UTF-8, and
// end_base64 in place of end. Programs need only the fields Key and End, which have the bytes themselves.
//
// The types have fields for this, and no methods of encoding/json: a program's struct that embeds one of them would
// inherit the method, and lose its own fields.

// Bytes are any bytes. JSON has them in base64.
type Bytes string

// MarshalText implements encoding.TextMarshaler.
func (b Bytes) MarshalText() ([]byte, error) {
	return base64.StdEncoding.AppendEncode(nil, []byte(b)), nil
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (b *Bytes) UnmarshalText(text []byte) error {
	raw, err := base64.StdEncoding.AppendDecode(nil, text)
	if err != nil {
		return errors.New("a field whose name ends with _base64 is not base64")
	}
	*b = Bytes(raw)
	return nil
}

// BinaryKey gives a key that is not UTF-8, and "" of any other.
func BinaryKey(key string) Bytes {
	if utf8.ValidString(key) {
		return ""
	}
	return Bytes(key)
}

// ReadKey gives the key that a field and its twin in base64 name.
func ReadKey(field, text string, binary Bytes) (string, error) {
	switch {
	case binary == "":
		return text, nil
	case text != "" && text != string(binary):
		return "", errors.New(field + " and " + field + "_base64 exclude each other")
	}
	return string(binary), nil
}

// twins are the fields in base64, each with the pattern of the field before it. A quotation mark within a JSON
// string is escaped, so no value matches.
var twins = [...]struct {
	name   []byte
	before *regexp.Regexp
}{
	{[]byte(`"key_base64":`), regexp.MustCompile(`"key": ?"(?:[^"\\]|\\.)*",\s*"key_base64":`)},
	{[]byte(`"end_base64":`), regexp.MustCompile(`"end": ?"(?:[^"\\]|\\.)*",\s*"end_base64":`)},
}

// ShownJSON takes an answer as encoding/json writes it, and leaves out each key and end that has a twin in base64:
// encoding/json has put U+FFFD in place of its bytes.
func ShownJSON(answer []byte) []byte {
	for _, twin := range twins {
		if bytes.Contains(answer, twin.name) {
			answer = twin.before.ReplaceAllLiteral(answer, twin.name)
		}
	}
	return plaintext.JSON(answer)
}

// Shown gives a lease as JSON has it: the keys that are not UTF-8 are in KeysBase64.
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

// RestoreKeys gives the keys of an answer their bytes, after encoding/json has read it. A Client does so itself.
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

func restore(key *string, binary Bytes) {
	if binary != "" {
		*key = string(binary)
	}
}

// restoreKey does nothing if k is nil.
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

// moveBinary moves a key of a request that is not UTF-8 to its twin.
func moveBinary(key *string, twin *Bytes) {
	if binary := BinaryKey(*key); binary != "" {
		*key, *twin = "", binary
	}
}

func (s *KeySpan) moveBinary() {
	moveBinary(&s.Key, &s.KeyBase64)
	moveBinary(&s.End, &s.EndBase64)
}

// Shown gives a transaction as JSON has it: a copy, of which encoding/json loses no key.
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

// changeCopy lets a pointer that is not nil point to a changed copy.
func changeCopy[T any](at **T, change func(*T)) {
	if *at != nil {
		*at = new(**at)
		change(*at)
	}
}
