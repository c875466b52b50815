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
	// Edited accepts an export from which keys were removed, or to which keys were added. Set it before the first Next.
	Edited bool

	format         Format
	isUTF16        bool
	unknownColumns []string
	entries        entryReader
	autodetect     bool // the caller has not named the format
	detector       base64Detector
	warning        *Error
}

// entryReader reads one format.
type entryReader interface {
	next() (Entry, error)
	// checkWhole returns an *Error if the file is an export that is not as it was written. Call it at the end.
	checkWhole() error
	// namesEncoding reports whether the form of the file says what is base64. Call it after the last key.
	namesEncoding() bool
}

// editedHint is the way out for an export that has lost or gained keys.
const editedHint = "copy or export it again; if you have removed or added keys on purpose, use --edited"

// NewReader begins to read a file in the given format; "" detects the format from the content. An *Error says what is
// wrong with the file.
func NewReader(in io.Reader, format Format) (*Reader, error) {
	r := &Reader{format: format, autodetect: format == ""}
	body, isUTF16, err := decodeText(in)
	if err != nil {
		return nil, err
	}
	r.isUTF16 = isUTF16
	if r.format == "" {
		r.format = detectFormat(body)
	}
	if r.format != CSV {
		head, _ := body.Peek(peekSize)
		r.detector.allowsPadding = bytes.HasPrefix(head, plainForms[0][0])
		r.entries = newJSONReader(body, format)
		return r, nil
	}
	rows, err := newCSVReader(body, format == "")
	if err != nil {
		return nil, err
	}
	r.entries, r.unknownColumns = rows, rows.unknownColumns
	return r, nil
}

// UnknownColumns returns the names of the unknown columns, which are not read.
func (r *Reader) UnknownColumns() []string { return r.unknownColumns }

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
		return Entry{}, newError(e.Line, "delete the line, or give it a key", "the key is empty")
	case r.isUTF16 && strings.Contains(e.Key+e.Value, "\ufffd"):
		// The decoder replaces invalid UTF-16 with this character.
		return Entry{}, newError(e.Line, "save the file as UTF-8", "the UTF-16 text has an invalid character")
	}
	if r.autodetect && !e.IsName {
		r.detector.add(&e)
	}
	return e, nil
}

// end returns io.EOF, or an error if the file is incomplete, or may be in base64 although it was read as plain text.
func (r *Reader) end() error {
	if err := r.entries.checkWhole(); err != nil && !r.Edited {
		return err
	}
	if r.entries.namesEncoding() {
		return io.EOF
	}
	doubt, refuse := r.detector.verdict(r.format)
	if refuse {
		return doubt
	}
	r.warning = doubt
	return io.EOF
}

// Revision returns, after the last key, the highest revision in a dump of etcd. Other files have 0.
func (r *Reader) Revision() uint64 {
	if lines, isJSON := r.entries.(*jsonReader); isJSON {
		return lines.revision
	}
	return 0
}

// Warning returns a warning if the values were read as plain text but are all valid base64, and otherwise nil.
// Call it after the last key.
func (r *Reader) Warning() *Error { return r.warning }

// detectFormat detects the format from the first character.
func detectFormat(body *bufio.Reader) Format {
	head, _ := body.Peek(peekSize)
	head = bytes.TrimLeft(head, jsonlines.Blanks)
	if len(head) == 0 || head[0] == '{' || head[0] == '[' {
		return JSONLines
	}
	return CSV
}

// maxEntryBytes bounds what is read for one key: the largest value with every byte written as \u0000,
// and its key.
const maxEntryBytes = 32 << 20

var errTooLong = errors.New("a key and its value take more than 32 MiB in the file")
