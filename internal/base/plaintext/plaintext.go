// Package plaintext makes users' text safe to display: control characters can command a terminal, and bidirectional
// controls reorder the line that they are in.
//
// It escapes such characters, and removes none. It is not for HTML or shells.
package plaintext

import (
	"bytes"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// IsControl reports whether a character is a control character, a bidirectional control, or a separator of lines.
func IsControl(r rune) bool {
	return unicode.IsControl(r) || r == '\u2028' || r == '\u2029' || r > unicode.MaxLatin1 &&
		unicode.Is(unicode.Bidi_Control, r)
}

// leadingBytes are the first UTF-8 bytes of the control characters that JSON allows unescaped.
var leadingBytes = [...]byte{0x7f, 0xc2, 0xd8, 0xe2}

// JSON returns a JSON text of the same value in which all control characters are escaped. It returns text itself if
// there is nothing to escape.
func JSON(text []byte) []byte {
	found := false
	for _, c := range leadingBytes {
		found = found || bytes.IndexByte(text, c) >= 0
	}
	if !found {
		return text
	}
	out := make([]byte, 0, len(text))
	for len(text) > 0 {
		r, n := utf8.DecodeRune(text)
		if r >= ' ' && IsControl(r) { // lower ones are already escaped, or are white space between values
			out = AppendEscape(out, r)
		} else {
			out = append(out, text[:n]...)
		}
		text = text[n:]
	}
	return out
}

// AppendEscape appends a character below U+10000 as JSON escapes it.
func AppendEscape(b []byte, r rune) []byte { return fmt.Appendf(b, `\u%04x`, r) }

// Terminal returns text with Go's escapes for control characters and for bytes that are not UTF-8. It keeps tabs and
// line ends.
func Terminal(text string) string {
	var out strings.Builder
	for len(text) > 0 {
		r, n := utf8.DecodeRuneInString(text)
		switch {
		case r == '\n', r == '\t', strings.HasPrefix(text, "\r\n"), !IsControl(r) && (r != utf8.RuneError || n > 1):
			out.WriteString(text[:n])
		case n == 1:
			fmt.Fprintf(&out, `\x%02x`, text[0])
		default:
			out.Write(AppendEscape(nil, r))
		}
		text = text[n:]
	}
	return out.String()
}
