// Package jsonlines splits a text into the JSON objects that it holds: one in each line, or
// in an array, or written over several lines. It bounds what one may have, and knows its line.
//
// It reads no object itself. Commands of a request are split by it (internal/frontend/rest/writes), and
// the keys of a file (internal/ctl/keyfile).
package jsonlines

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"

	"paxos/internal/base/codec"
)

// Blanks are what may stand between the parts of a JSON text.
const Blanks = " \t\r\n"

// Reader splits a text into objects. Each has a line, unless the text begins with a JSON
// array, or with an object that is written over several lines, as editors and jq write them:
// then objects are read, whatever stands between them.
type Reader struct {
	In   *bufio.Reader
	Most int    // bytes of an object
	Noun string // what an object is, for errors
	// Sized says that the text is known to be whole: its last line needs no line feed.
	Sized bool
	// Inside says that the text begins within an array, and ends with it.
	Inside bool

	begun   bool
	objects bool // not lines
	list    bool // an array is open
	feeds   int  // line feeds read so far
	at      int  // the line, from 1, where the last object begins
}

// FormError is a text that is not of the form that it must have.
type FormError string

// Error implements error.
func (e FormError) Error() string { return string(e) }

const errUTF16 = FormError("the body is UTF-16; UTF-8 is needed")

// Line is the line, from 1, where the last object begins.
func (r *Reader) Line() int { return r.at }

// Next gives the next object, or an empty line. At the end of the text the error is
// io.EOF, with what there is of a line that has no end. The text is good until the
// next call.
func (r *Reader) Next() ([]byte, error) {
	first := !r.begun
	if first && r.Inside {
		r.begun, r.objects, r.list = true, true, true
	} else if first {
		if err := r.begin(); err != nil {
			return nil, err
		}
		r.begun = true
	}
	if r.objects {
		return r.object()
	}
	text, err := r.line()
	if first && err == nil && string(bytes.TrimRight(text, Blanks)) == "{" {
		r.objects = true
		return r.rest()
	}
	if r.Sized && len(text) > 0 && errors.Is(err, io.EOF) {
		return text, nil
	}
	return text, err
}

// begin reads up to the first object.
func (r *Reader) begin() error {
	if b, _ := r.In.Peek(1); len(b) == 1 && b[0] >= 0xef {
		switch mark, _ := r.In.Peek(3); {
		case string(mark) == "\xef\xbb\xbf":
			_, _ = r.In.Discard(len(mark))
		case bytes.HasPrefix(mark, []byte("\xff\xfe")), bytes.HasPrefix(mark, []byte("\xfe\xff")):
			return errUTF16
		}
	}
	for {
		c, err := r.In.ReadByte()
		switch {
		case err != nil:
			return err
		case strings.IndexByte(Blanks, c) >= 0:
			r.count(c)
		case c == '[':
			r.objects, r.list = true, true
			return nil
		default:
			return r.In.UnreadByte()
		}
	}
}

// count counts c if it is a line feed.
func (r *Reader) count(c byte) {
	if c == '\n' {
		r.feeds++
	}
}

// line reads up to the end of a line, which it leaves out. At the end of the text
// it gives what there is of one.
func (r *Reader) line() ([]byte, error) {
	var whole []byte
	r.at = r.feeds + 1
	for {
		part, err := r.In.ReadSlice('\n')
		if err == nil {
			r.feeds++
		}
		if len(whole)+len(part) > r.Most {
			return nil, codec.Oversize("a line has more than %d bytes", r.Most)
		}
		if whole == nil && err == nil {
			return part[:len(part)-1], nil
		}
		whole = append(withRoom(whole, len(part)), part...)
		switch {
		case err == nil:
			return whole[:len(whole)-1], nil
		case !errors.Is(err, bufio.ErrBufferFull):
			return whole, err
		}
	}
}

// object reads the next object.
func (r *Reader) object() ([]byte, error) {
	for {
		c, err := r.In.ReadByte()
		r.at = r.feeds + 1
		switch {
		case errors.Is(err, io.EOF) && r.list:
			return nil, FormError("the list of " + r.Noun + "s is not closed")
		case err != nil:
			return nil, err
		case c == ',' || strings.IndexByte(Blanks, c) >= 0:
			r.count(c)
		case c == '{':
			return r.rest()
		case c == ']' && r.Inside:
			return nil, io.EOF
		case c == ']' && r.list:
			r.list = false
		default:
			return nil, FormError(fmt.Sprintf("unexpected %q: each %s must be a JSON object", c, r.Noun))
		}
	}
}

// rest reads an object whose first brace was read.
func (r *Reader) rest() ([]byte, error) {
	whole := []byte{'{'}
	for depth, inText, escaped := 1, false, false; depth > 0; {
		c, err := r.In.ReadByte()
		switch {
		case errors.Is(err, io.EOF):
			return nil, FormError("the last " + r.Noun + " is incomplete and was not accepted")
		case err != nil:
			return nil, err
		case len(whole) >= r.Most:
			return nil, codec.Oversize("a %s has more than %d bytes", r.Noun, r.Most)
		case escaped:
			escaped = false
		case inText:
			escaped, inText = c == '\\', c != '"'
		case c == '"':
			inText = true
		case c == '{' || c == '[':
			depth++
		case c == '}' || c == ']':
			depth--
		}
		r.count(c)
		whole = append(withRoom(whole, 1), c)
	}
	return whole, nil
}

// Objects returns the objects of a line that holds several, or one and a comma. It yields nil, and ends, at anything
// else. Line feeds get lost (curl's -d leaves them out), and old systems end lines with a carriage return.
func Objects(line []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		r := Reader{In: bufio.NewReader(bytes.NewReader(line)), Most: len(line)}
		for {
			one, err := r.object()
			if errors.Is(err, io.EOF) || !yield(one) || err != nil {
				return
			}
		}
	}
}

// withRoom doubles a full buffer. The smaller steps of append would leave five times a long line as garbage.
func withRoom(b []byte, n int) []byte {
	if cap(b)-len(b) >= n {
		return b
	}
	return slices.Grow(b, 2*cap(b)-len(b)+n)
}
