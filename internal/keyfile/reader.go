package keyfile

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"strings"

	"paxos/internal/jsonlines"
)

// Reader reads a file of keys.
type Reader struct {
	format  Format
	wide    bool
	others  []string
	entries interface{ next() (Entry, error) }
}

// NewReader begins to read a file of that format; "" finds it out from the content. An *Error says
// what is wrong with the file.
func NewReader(in io.Reader, format Format) (*Reader, error) {
	r := &Reader{format: format}
	body, wide, err := text(in)
	if err != nil {
		return nil, err
	}
	r.wide = wide
	if r.format == "" {
		r.format = formatOf(body)
	}
	if r.format == JSONLines {
		r.entries = newJSONReader(body)
		return r, nil
	}
	rows, err := newCSVReader(body, format == "")
	if err != nil {
		return nil, err
	}
	r.entries, r.others = rows, rows.others
	return r, nil
}

// LeftOut names columns that have nothing to do with keys, and are not read.
func (r *Reader) LeftOut() []string { return r.others }

// Format is the file's format.
func (r *Reader) Format() Format { return r.format }

// Next gives the next key; the error is io.EOF when there is none.
func (r *Reader) Next() (Entry, error) {
	e, err := r.entries.next()
	switch {
	case err != nil:
		return Entry{}, err
	case e.Key == "":
		return Entry{}, fault(e.Line, "delete the line, or give it a key", "the key is empty")
	case r.wide && strings.Contains(e.Key+e.Value, "\ufffd"):
		// The decoder puts this character where it can read nothing.
		return Entry{}, fault(e.Line, "save the file as UTF-8", "a character of the UTF-16 text is broken")
	}
	return e, nil
}

// formatOf tells the format by the first character.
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
