package keyfile

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"strings"

	"paxos/internal/base/jsonlines"
)

// Reader reads a file of keys.
type Reader struct {
	format  Format
	isUTF16 bool
	others  []string
	entries interface{ next() (Entry, error) }
	guessed bool // the caller has not named the format
	signs   base64Signs
	warning *Error
}

// NewReader begins to read a file in the given format; "" detects the format from the content. An *Error says what is
// wrong with the file.
func NewReader(in io.Reader, format Format) (*Reader, error) {
	r := &Reader{format: format, guessed: format == ""}
	body, isUTF16, err := decodeText(in)
	if err != nil {
		return nil, err
	}
	r.isUTF16 = isUTF16
	if r.format == "" {
		r.format = formatOf(body)
	}
	if r.format != CSV {
		r.entries = newJSONReader(body, format)
		return r, nil
	}
	rows, err := newCSVReader(body, format == "")
	if err != nil {
		return nil, err
	}
	r.entries, r.others = rows, rows.others
	return r, nil
}

// LeftOut returns the names of the unknown columns, which are not read.
func (r *Reader) LeftOut() []string { return r.others }

// Format is the file's format.
func (r *Reader) Format() Format { return r.format }

// Next returns the next key, or io.EOF at the end.
func (r *Reader) Next() (Entry, error) {
	e, err := r.entries.next()
	switch {
	case errors.Is(err, io.EOF):
		return Entry{}, r.end()
	case err != nil:
		return Entry{}, err
	case e.Key == "":
		return Entry{}, fault(e.Line, "delete the line, or give it a key", "the key is empty")
	case r.isUTF16 && strings.Contains(e.Key+e.Value, "\ufffd"):
		// The decoder replaces invalid UTF-16 with this character.
		return Entry{}, fault(e.Line, "save the file as UTF-8", "the UTF-16 text has an invalid character")
	}
	if r.guessed && !e.IsName {
		r.signs.add(&e)
	}
	return e, nil
}

// end returns io.EOF, or an error if the file may not have been meant as text. Earlier releases did not mark
// their exports, so a file in that form gets only a warning if it seems to hold tokens or hashes.
func (r *Reader) end() error {
	doubt, maker := r.signs.doubt()
	lines, isJSON := r.entries.(*jsonReader)
	rows, _ := r.entries.(*csvReader)
	const asText = " decodes them; --format csv stores them unchanged"
	switch {
	case doubt == nil, isJSON && (lines.stated || lines.marked), !isJSON && rows.hasEncoding():
		return io.EOF
	case isJSON && lines.asWritten && !r.signs.mostlyText():
		r.warning = doubt
		return io.EOF
	case !isJSON && maker == Etcd:
		doubt.Hint = "an encoding column with base64-both" + asText
	case !isJSON:
		doubt.Hint = "an encoding column with base64" + asText
	}
	return doubt
}

// Revision returns, after the last key, the highest revision in a dump of etcd. Other files have 0.
func (r *Reader) Revision() uint64 {
	if lines, isJSON := r.entries.(*jsonReader); isJSON {
		return lines.revision
	}
	return 0
}

// Warning returns, after the last key, why the values may not have been meant as text; else nil.
func (r *Reader) Warning() *Error { return r.warning }

// formatOf detects the format from the first character.
func formatOf(body *bufio.Reader) Format {
	head, _ := body.Peek(peeked)
	head = bytes.TrimLeft(head, jsonlines.Blanks)
	if len(head) == 0 || head[0] == '{' || head[0] == '[' {
		return JSONLines
	}
	return CSV
}

// mostBytes bounds what is read for one key: the largest value with every byte written as \u0000,
// and its key.
const mostBytes = 32 << 20

var errTooLong = errors.New("a key and its value take more than 32 MiB in the file")
