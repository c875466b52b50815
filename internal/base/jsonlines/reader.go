// Package jsonlines splits a text into JSON objects. The objects may be one per line, in an array, or spread over
// several lines. It limits the size of an object, and reports its line number.
//
// It does not decode the objects. It splits the commands of a request (internal/frontend/rest) and the keys of a
// file (internal/ctl/keyfile).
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

// Blanks are JSON's white space characters.
const Blanks = " \t\r\n"

// Reader splits a text into objects. By default each line is one object. If the text begins with a JSON array, or with
// an object that spans several lines (as editors and jq write it), the Reader matches braces instead, and skips the
// commas and white space between objects.
type Reader struct {
	In       *bufio.Reader
	MaxBytes int    // the size limit of an object, in bytes
	Noun     string // what errors call an object, such as "key"
	// Sized means that the text is known to be complete, so its last line needs no line feed.
	Sized bool
	// Inside means that the text begins inside an array, and ends where the array ends.
	Inside bool

	begun     bool
	byObject  bool // split by matching braces, not by lines
	inArray   bool // an array is open
	lineFeeds int  // line feeds read so far
	startLine int  // the line, from 1, where the last object begins
}

// FormError reports a malformed text.
type FormError string

// Error implements error.
func (e FormError) Error() string { return string(e) }

const errUTF16 = FormError("the body is UTF-16; UTF-8 is needed")

// Line returns the line, from 1, where the last object begins.
func (r *Reader) Line() int { return r.startLine }

// Next returns the next object, or an empty line. At the end of the text it returns io.EOF, together with any
// unterminated last line. The result is valid until the next call.
func (r *Reader) Next() ([]byte, error) {
	first := !r.begun
	if first && r.Inside {
		r.begun, r.byObject, r.inArray = true, true, true
	} else if first {
		if err := r.begin(); err != nil {
			return nil, err
		}
		r.begun = true
	}
	if r.byObject {
		return r.readObject()
	}
	text, err := r.readLine()
	if first && err == nil && string(bytes.TrimRight(text, Blanks)) == "{" {
		r.byObject = true
		return r.finishObject()
	}
	if r.Sized && len(text) > 0 && errors.Is(err, io.EOF) {
		return text, nil
	}
	return text, err
}

// begin skips a byte order mark, white space and the opening bracket of an array.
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
			r.countLineFeed(c)
		case c == '[':
			r.byObject, r.inArray = true, true
			return nil
		default:
			return r.In.UnreadByte()
		}
	}
}

func (r *Reader) countLineFeed(c byte) {
	if c == '\n' {
		r.lineFeeds++
	}
}

// readLine returns the next line without its line feed. At the end of the text it returns the unterminated rest.
func (r *Reader) readLine() ([]byte, error) {
	var buf []byte
	r.startLine = r.lineFeeds + 1
	for {
		part, err := r.In.ReadSlice('\n')
		if err == nil {
			r.lineFeeds++
		}
		if len(buf)+len(part) > r.MaxBytes {
			return nil, codec.Oversize("a line has more than %d bytes", r.MaxBytes)
		}
		if buf == nil && err == nil {
			return part[:len(part)-1], nil
		}
		buf = append(grow(buf, len(part)), part...)
		switch {
		case err == nil:
			return buf[:len(buf)-1], nil
		case !errors.Is(err, bufio.ErrBufferFull):
			return buf, err
		}
	}
}

// readObject skips separators, and returns the next object.
func (r *Reader) readObject() ([]byte, error) {
	for {
		c, err := r.In.ReadByte()
		r.startLine = r.lineFeeds + 1
		switch {
		case errors.Is(err, io.EOF) && r.inArray:
			return nil, FormError("the list of " + r.Noun + "s is not closed")
		case err != nil:
			return nil, err
		case c == ',' || strings.IndexByte(Blanks, c) >= 0:
			r.countLineFeed(c)
		case c == '{':
			return r.finishObject()
		case c == ']' && r.Inside:
			return nil, io.EOF
		case c == ']' && r.inArray:
			r.inArray = false
		default:
			return nil, FormError(fmt.Sprintf("unexpected %q: each %s must be a JSON object", c, r.Noun))
		}
	}
}

// finishObject reads the rest of an object whose opening brace has been read, and returns the whole object.
func (r *Reader) finishObject() ([]byte, error) {
	buf := []byte{'{'}
	for depth, inString, escaped := 1, false, false; depth > 0; {
		c, err := r.In.ReadByte()
		switch {
		case errors.Is(err, io.EOF):
			return nil, FormError("the last " + r.Noun + " is incomplete and was not accepted")
		case err != nil:
			return nil, err
		case len(buf) >= r.MaxBytes:
			return nil, codec.Oversize("a %s has more than %d bytes", r.Noun, r.MaxBytes)
		case escaped:
			escaped = false
		case inString:
			escaped, inString = c == '\\', c != '"'
		case c == '"':
			inString = true
		case c == '{' || c == '[':
			depth++
		case c == '}' || c == ']':
			depth--
		}
		r.countLineFeed(c)
		buf = append(grow(buf, 1), c)
	}
	return buf, nil
}

// Objects yields the objects of a line that holds several, or one followed by a comma. At any other content it yields
// nil and stops. Such lines occur because curl's -d drops line feeds, and old systems end lines with a carriage return.
func Objects(line []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		r := Reader{In: bufio.NewReader(bytes.NewReader(line)), MaxBytes: len(line)}
		for {
			object, err := r.readObject()
			if errors.Is(err, io.EOF) || !yield(object) || err != nil {
				return
			}
		}
	}
}

// grow makes room for n more bytes by doubling a full buffer. The smaller steps of append would leave five times the
// size of a long line as garbage.
func grow(b []byte, n int) []byte {
	if cap(b)-len(b) >= n {
		return b
	}
	return slices.Grow(b, 2*cap(b)-len(b)+n)
}
