package keyfile

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"regexp"
	"unicode/utf8"

	"paxos/internal/jsonlines"
	"paxos/kv"
	"paxos/paxos"
)

// jsonReader reads JSON: lines, an array, or the answer of a program that lists keys.
type jsonReader struct {
	objects jsonlines.Reader
	before  int  // lines before those that objects counts
	etcd    bool // keys and values are base64
	valued  bool // one of etcd's had a value
	last    int  // the line of the last object
}

// listed is the beginning of an answer that holds keys: of etcdctl get -w json, and of paxosctl get
// -o json.
var listed = regexp.MustCompile(`^\s*\{\s*(?:"header"\s*:\s*\{[^{}]*\}\s*,\s*)?"(kvs|keys)"\s*:\s*\[`)

func newJSONReader(body *bufio.Reader) *jsonReader {
	r := &jsonReader{objects: jsonlines.Reader{In: body, Most: mostBytes, Noun: "key", Sized: true}}
	head, _ := body.Peek(peeked)
	if at := listed.FindSubmatchIndex(head); at != nil {
		r.etcd = string(head[at[2]:at[3]]) == "kvs"
		r.before = bytes.Count(head[:at[1]], []byte("\n"))
		_, _ = body.Discard(at[1])
		r.objects.Inside = true
	}
	return r
}

func (r *jsonReader) next() (Entry, error) {
	for {
		b, err := r.objects.Next()
		line := r.before + r.objects.Line()
		switch {
		case errors.Is(err, io.EOF) && len(b) == 0:
			if r.etcd && !r.valued && r.last > 0 {
				return Entry{}, fault(r.last, "write the file again without --keys-only", "no key has a value")
			}
			return Entry{}, io.EOF
		case err != nil:
			return Entry{}, r.cannotRead(line, err)
		case len(bytes.TrimSpace(b)) == 0:
			continue
		}
		b = bytes.TrimSuffix(bytes.TrimRight(b, jsonlines.Blanks), []byte(",")) // as in an array
		r.last = line
		e, err := r.entry(b)
		if err != nil {
			return Entry{}, fault(line, `a key is written as {"key":"a","value":"1"}, or with value_base64`, "%v", err)
		}
		e.Line = line
		return e, nil
	}
}

func (r *jsonReader) cannotRead(line int, err error) error {
	var size kv.SizeError
	var form jsonlines.FormError
	if errors.As(err, &size) || errors.As(err, &form) {
		return fault(line, "is the file whole? Each key is a JSON object", "%v", err)
	}
	return err
}

// jsonEntry is a key as reads of the store write it; with flags, as consul kv export does; of etcdctl,
// the key is base64 too. What says when a key was written, and its lease, is not imported.
type jsonEntry struct {
	Key         *string         `json:"key"`
	KeyBase64   []byte          `json:"key_base64"`
	Value       *string         `json:"value"`
	ValueBase64 []byte          `json:"value_base64"`
	Flags       json.RawMessage `json:"flags"`
	Namespace   json.RawMessage `json:"namespace"`
	Partition   json.RawMessage `json:"partition"`
	Create      json.RawMessage `json:"create_revision"`
	Mod         json.RawMessage `json:"mod_revision"`
	Version     json.RawMessage `json:"version"`
	Lease       json.RawMessage `json:"lease"`
}

// plainForms are what stands before a key, between it and its value, and after that, as a Writer and most
// programs write it.
var plainForms = [][3][]byte{
	{[]byte(`{"key":"`), []byte(`","value":"`), []byte(`"}`)},
	{[]byte(`{"key": "`), []byte(`", "value": "`), []byte(`"}`)},
}

// plainEntry reads a line of a plain form without a decoder's reflection; ok is false if it may be
// anything else.
func plainEntry(b []byte) (e Entry, ok bool) {
	special := func(r rune) bool { return r < ' ' || r == '"' || r == '\\' || r == utf8.RuneError }
	for _, form := range plainForms {
		rest, begins := bytes.CutPrefix(b, form[0])
		rest, ends := bytes.CutSuffix(rest, form[2])
		key, value, parted := bytes.Cut(rest, form[1])
		if begins && ends && parted {
			return Entry{Key: string(key), Value: string(value)}, !bytes.ContainsFunc(key, special) &&
				!bytes.ContainsFunc(value, special)
		}
	}
	return Entry{}, false
}

func (r *jsonReader) entry(b []byte) (e Entry, err error) {
	if e, ok := plainEntry(b); ok && !r.etcd {
		return e, nil
	}
	var o jsonEntry
	if err := paxos.StrictJSON(b, &o); err != nil {
		return e, err
	}
	switch {
	case o.Key != nil && o.KeyBase64 != nil:
		return e, errors.New("key and key_base64 exclude each other")
	case o.Key == nil && o.KeyBase64 == nil:
		return e, errors.New(`there is no field "key"`)
	case o.Value != nil && o.ValueBase64 != nil:
		return e, errors.New("value and value_base64 exclude each other")
	case o.Value == nil && o.ValueBase64 == nil && !r.etcd: // etcd leaves out what is empty
		return e, errors.New("there is no value")
	}
	r.valued = r.valued || o.Value != nil
	e = Entry{Key: string(o.KeyBase64), Value: string(o.ValueBase64)}
	if o.Key != nil {
		e.Key = *o.Key
	}
	if o.Value != nil {
		e.Value = *o.Value
	}
	if r.etcd && o.Key != nil {
		if e.Key, err = fromBase64(e.Key); err != nil {
			return e, err
		}
	}
	if r.etcd || o.Flags != nil {
		e.Value, err = fromBase64(e.Value)
	}
	return e, err
}

func fromBase64(text string) (string, error) {
	b, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return "", errors.New("that is no base64")
	}
	return string(b), nil
}
