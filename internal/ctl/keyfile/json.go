package keyfile

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"
	"strconv"
	"unicode/utf8"

	"paxos/internal/base/jsonlines"
	"paxos/internal/kv"
	"paxos/paxos"
)

// jsonReader reads keys from JSON: JSON Lines, an array, or a dump. A dump is the output of etcdctl get or consul kv
// export, and has base64 values. An export is a file that this package's Writer wrote.
type jsonReader struct {
	objects    jsonlines.Reader
	lineOffset int // lines of the file before the first line that objects reads
	// format is Etcd, Consul or JSONLines. The caller, the JSON around the list of keys, or else the first key decides
	// it.
	format           Format
	formatIsExplicit bool // the caller or the JSON around the list decided the format
	hasValue         bool // some entry of etcd's dump had a value
	lastLine         int  // the line of the last object
	asText           bool // the caller asked for JSONLines
	// isExport is set if a line has the field "first" or "last", or ends with a space. With that space, releases 3 to
	// 7 marked an export whose values look like base64.
	isExport bool
	// openExports is the number of lines with the field "first", minus the number with "last". It is a count because
	// users may concatenate or sort exports.
	openExports int
	revision    uint64 // the highest revision in etcd's dump
	beforeList  []byte // the JSON before the list of keys, if the list is a field of an object
}

// listPrefix matches the beginning of the output of etcdctl get -w json, or of paxosctl get -o json.
var listPrefix = regexp.MustCompile(`^\s*\{\s*` +
	`(?:"(?:count|header|more)"\s*:\s*(?:\{[^{}]*\}|[\w".]+)\s*,\s*)*"(kvs|keys)"\s*:\s*\[`)

func newJSONReader(body *bufio.Reader, given Format) *jsonReader {
	r := &jsonReader{objects: jsonlines.Reader{In: body, MaxBytes: maxEntryBytes, Noun: "key", Sized: true}}
	head, _ := body.Peek(peekSize)
	r.asText = given == JSONLines
	if at := listPrefix.FindSubmatchIndex(head); at != nil {
		if r.format, r.formatIsExplicit = JSONLines, true; string(head[at[2]:at[3]]) == "kvs" {
			r.format = Etcd
		}
		r.beforeList = bytes.Clone(head[:at[1]])
		r.lineOffset = bytes.Count(head[:at[1]], []byte("\n"))
		_, _ = body.Discard(at[1])
		r.objects.Inside = true
	}
	if !r.formatIsExplicit && (given == Etcd || given == Consul) {
		r.format, r.formatIsExplicit = given, true
	}
	return r
}

// noteRevision records a revision in etcd's dump. etcd's gateway writes it as a string, and programs that keep numbers
// as floats may write 9.0 or 1.7e+15.
func (r *jsonReader) noteRevision(field json.RawMessage) error {
	if r.format != Etcd || len(field) == 0 || string(field) == "null" {
		return nil
	}
	text := string(bytes.Trim(field, `"`))
	n, err := strconv.ParseUint(text, 10, 63)
	if err != nil {
		const maxExact = 1 << 53
		f, err := strconv.ParseFloat(text, 64)
		if err != nil || f < 0 || f > maxExact || f != math.Trunc(f) {
			return newError(0, "use what etcdctl get -w json writes", "the revision %.40s is not a whole number", field)
		}
		n = uint64(f)
	}
	r.revision = max(r.revision, n)
	return nil
}

func (r *jsonReader) next() (Entry, error) {
	for {
		b, err := r.objects.Next()
		line := r.lineOffset + r.objects.Line()
		switch {
		case errors.Is(err, io.EOF) && len(b) == 0:
			return Entry{}, r.end(line)
		case err != nil:
			return Entry{}, r.readError(line, err)
		case len(bytes.TrimSpace(b)) == 0:
			continue
		}
		r.isExport = r.isExport || bytes.HasSuffix(bytes.TrimRight(b, "\r"), []byte("} "))
		b = bytes.TrimSuffix(bytes.TrimRight(b, jsonlines.Blanks), []byte(",")) // as in an array
		r.lastLine = line
		e, err := r.entry(b)
		if fileErr, has := errors.AsType[*Error](err); has {
			fileErr.Line = line
			return Entry{}, fileErr
		} else if err != nil {
			return Entry{}, newError(line,
				`a key is written as {"key":"a","value":"1"}, or with value_base64`, "%v", err)
		}
		e.Line = line
		return e, nil
	}
}

// end returns io.EOF if the file is complete and has no keys after the end of its list, and otherwise an *Error.
func (r *jsonReader) end(line int) error {
	if r.format == Etcd && !r.hasValue && r.lastLine > 0 {
		return newError(r.lastLine,
			`write the file again without --keys-only; if all values are empty, add "value":"" to one key`,
			"no key has a value")
	}
	if !r.objects.Inside {
		return io.EOF
	}
	rest, err := io.ReadAll(io.LimitReader(r.objects.In, peekSize))
	if err != nil {
		return err
	}
	var dump struct {
		Header struct{ Revision json.RawMessage }
		More   bool
	}
	if json.Unmarshal(slices.Concat(r.beforeList, []byte("]"), rest), &dump) != nil {
		return newError(line, "is the file complete? Import one dump at a time",
			"the dump is cut off after its keys, is malformed around them, or something follows it")
	}
	if err := r.noteRevision(dump.Header.Revision); err != nil {
		return err
	}
	if dump.More {
		part := "jq '.keys' FILE extracts the keys that it has"
		if r.format == Etcd {
			part = "jq '.kvs' FILE | paxosctl import --format etcd - imports the keys that it has"
		}
		return newError(line, "write the file again without --limit; "+part,
			`the dump says "more":true, so some keys are missing`)
	}
	return io.EOF
}

func (r *jsonReader) namesEncoding() bool { return r.formatIsExplicit || r.isExport }

func (r *jsonReader) checkWhole() error {
	switch {
	case r.openExports > 0:
		return newError(r.lastLine, editedHint,
			`the export is cut off: its first key announces a key with "last":true, and there is none`)
	case r.openExports < 0:
		return newError(r.lastLine, editedHint,
			`the export has lost its beginning: it has a key with "last":true, and none with "first":true`)
	}
	return nil
}

func (r *jsonReader) readError(line int, err error) error {
	if errors.As(err, new(kv.SizeError)) || errors.As(err, new(jsonlines.FormError)) {
		return newError(line, "is the file complete? Each key is a JSON object", "%v", err)
	}
	return err
}

// jsonEntry is a key in the JSON of the store's reads, of consul kv export (with flags), or of etcdctl (with the key in
// base64). The revisions are not imported.
type jsonEntry struct {
	Key         *string         `json:"key"`
	KeyBase64   []byte          `json:"key_base64"`
	Value       *string         `json:"value"`
	ValueBase64 []byte          `json:"value_base64"`
	Flags       *uint64         `json:"flags"`
	Namespace   json.RawMessage `json:"namespace"`
	Partition   json.RawMessage `json:"partition"`
	Create      json.RawMessage `json:"create_revision"`
	Mod         json.RawMessage `json:"mod_revision"`
	Version     json.RawMessage `json:"version"`
	Lease       json.RawMessage `json:"lease"`
	exportMarks
}

// exportMarks are the fields that only an export has.
type exportMarks struct {
	Leased bool `json:"leased,omitempty"`
	// First is set on the first key of an export, and Last on the last key, so that a Reader notices truncation.
	First bool `json:"first,omitempty"`
	Last  bool `json:"last,omitempty"`
}

// noteMarks counts the export marks of o, and sets e.Leased if the key had a lease.
func (r *jsonReader) noteMarks(o *jsonEntry, e *Entry) {
	r.isExport = r.isExport || o.First || o.Last
	if o.First {
		r.openExports++
	}
	if o.Last {
		r.openExports--
	}
	e.Leased = o.Leased || len(bytes.Trim(o.Lease, `"0.`)) > 0 && string(o.Lease) != "null"
}

// nullValue is how Consul's HTTP API writes an empty value.
var nullValue = regexp.MustCompile(`"value"\s*:\s*null`)

// plainForms lists the two common spellings of a line. Each has the text before the key, between the key and the value,
// and after the value.
var plainForms = [][3][]byte{
	{[]byte(`{"key":"`), []byte(`","value":"`), []byte(`"}`)},
	{[]byte(`{"key": "`), []byte(`", "value": "`), []byte(`"}`)},
}

// plainEntry parses a line in one of plainForms, without reflection. ok is false if the line may have another form.
func plainEntry(b []byte) (e Entry, ok bool) {
	special := func(r rune) bool { return r < ' ' || r == '"' || r == '\\' || r == utf8.RuneError }
	for _, form := range plainForms {
		rest, begins := bytes.CutPrefix(b, form[0])
		rest, ends := bytes.CutSuffix(rest, form[2])
		key, value, found := bytes.Cut(rest, form[1])
		if begins && ends && found {
			return Entry{Key: string(key), Value: string(value)}, !bytes.ContainsFunc(key, special) &&
				!bytes.ContainsFunc(value, special)
		}
	}
	return Entry{}, false
}

// entry parses one JSON object. In a dump it decodes the value from base64, and in etcd's dump the key too.
func (r *jsonReader) entry(b []byte) (e Entry, err error) {
	if e, ok := plainEntry(b); ok && (r.format == "" || r.format == JSONLines) {
		r.format = JSONLines
		return e, nil
	}
	var o jsonEntry
	if err := paxos.StrictJSON(b, &o); err != nil {
		if bytes.Contains(b, []byte(`"LockIndex"`)) {
			return e, newError(0, "use what consul kv export writes",
				"this is an answer of Consul's HTTP API, not a dump")
		}
		return e, err
	}
	if err := r.checkFormat(&o); err != nil {
		return e, err
	}
	if err := r.noteRevision(o.Mod); err != nil {
		return e, err
	}
	isDump := r.format != JSONLines
	if r.format == Consul && o.Value == nil && nullValue.Match(b) {
		o.Value = new("")
	}
	switch {
	case o.Key != nil && o.KeyBase64 != nil:
		return e, errors.New("key and key_base64 exclude each other")
	case o.Key == nil && o.KeyBase64 == nil:
		return e, errors.New(`there is no field "key"`)
	case o.Value != nil && o.ValueBase64 != nil:
		return e, errors.New("value and value_base64 exclude each other")
	case o.Value == nil && o.ValueBase64 == nil && r.format != Etcd: // etcd omits empty values
		return e, newError(0, "for keys from etcd, which omits empty values, add --format etcd", "there is no value")
	}
	r.hasValue = r.hasValue || o.Value != nil
	e = Entry{Key: string(o.KeyBase64), Value: string(o.ValueBase64), IsName: isDump, HasFlags: o.Flags != nil}
	if r.noteMarks(&o, &e); o.Key != nil {
		e.Key = *o.Key
	}
	if o.Flags != nil {
		e.Flags = *o.Flags
	}
	if r.format == Etcd && o.Key != nil {
		if e.Key, err = fromBase64(e.Key); err != nil {
			return e, fmt.Errorf("the key of etcd's dump: %w", err)
		}
	}
	if o.Value != nil {
		if e.Value = *o.Value; isDump {
			e.Value, err = fromBase64(e.Value)
		}
	}
	return e, err
}

// checkFormat infers a key's format from its fields, and refuses the key if that format differs from the file's. If the
// file's format is explicit, two mismatches are allowed: a key with no sign of a dump fits any format, and numeric
// revisions fit JSON Lines.
func (r *jsonReader) checkFormat(o *jsonEntry) error {
	isNumber := func(field json.RawMessage) bool { return len(field) > 0 && field[0] != '"' }
	format := JSONLines
	switch {
	case o.Flags != nil:
		format = Consul
	case !r.asText && (isNumber(o.Create) || isNumber(o.Mod)): // this store writes revisions as strings
		format = Etcd
	}
	r.format = cmp.Or(r.format, format)
	if format == r.format || r.formatIsExplicit && (format == JSONLines || r.format == JSONLines && format == Etcd) {
		return nil
	}
	other := format
	if format == JSONLines {
		other = r.format
	}
	return newError(0, fmt.Sprintf("--format %s decodes all of them; or import the two kinds separately", other),
		"cannot tell which values are base64: only some entries look like an export from %s, which encodes its values",
		other)
}

func fromBase64(text string) (string, error) {
	b, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return "", errors.New("invalid base64")
	}
	return string(b), nil
}
