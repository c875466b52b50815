package keyfile

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// base64Detector collects evidence that a file which is read as plain text is really an excerpt of a dump of etcd or
// Consul, and so holds base64. Such an excerpt lacks the fields that identify the dump's format; jq '.kvs[] | {key,
// value}' writes one.
type base64Detector struct {
	plainKey, plainValue bool // plainKey is set if some key is not valid base64, and plainValue if some value is not.
	// encodedKey is set if some key is unlikely to be valid base64 by chance, as "name", "true" and "1234" are.
	// encodedValue is the same for values.
	encodedKey, encodedValue bool
	// These count the entries, and the keys and values that decode to text.
	entries, textKeys, textValues int
}

// textMark is a trailing space on a line of an export. It tells a Reader that the file is plain text although it looks
// like base64. A Writer appends it to the first line at which the export would be taken for an excerpt of a dump. JSON
// readers ignore the space, and jq never writes one.
const textMark = " "

// add records the evidence of one entry. A single value that is not base64 settles that the file is plain text.
func (s *base64Detector) add(e *Entry) {
	if s.plainValue {
		return
	}
	s.entries++
	s.plainValue = !noteBase64(e.Value, &s.encodedValue, &s.textValues)
	s.plainKey = s.plainKey || !noteBase64(e.Key, &s.encodedKey, &s.textKeys)
}

// mostlyText reports whether a third of the keys or values decode to text. Random tokens and hashes do not.
func (s *base64Detector) mostlyText() bool {
	return 3*s.textValues >= s.entries || !s.plainKey && 3*s.textKeys >= s.entries
}

// base64Like matches a mix of cases and digits that words, numbers, paths and hexadecimal text do not have.
var base64Like = regexp.MustCompile(`[A-Z]{2}.*[0-9+/].*[A-Za-z]|[a-z][A-Z].*[0-9+/].*[A-Z]`)

// noteBase64 reports whether text is valid base64. It sets *likely if that seems intended, and increments *texts if the
// decoded bytes are text.
func noteBase64(text string, likely *bool, texts *int) bool {
	decoded, err := fromBase64(text)
	if err != nil || strings.ContainsAny(text, "\r\n") { // the decoder would skip line ends
		return false
	}
	if decoded != "" && isText(decoded) {
		*likely = true
		*texts++
	}
	const maxSample = 256
	*likely = *likely || strings.HasSuffix(text, "=") || looksLikeBase64(text[:min(len(text), maxSample)])
	return true
}

// looksLikeBase64 skips the slow regular expression for a text without capitals, such as a hash.
func looksLikeBase64(text string) bool {
	return strings.ContainsFunc(text, unicode.IsUpper) && base64Like.MatchString(text)
}

func isText(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool {
		return !unicode.IsPrint(r) && !unicode.IsSpace(r)
	})
}

// ambiguity returns an error and the likely format if the file may be an excerpt of etcd's or Consul's dump. Otherwise
// the error is nil.
func (s *base64Detector) ambiguity() (*Error, Format) {
	const asText = "; --format jsonl stores them unchanged, which is right for an export of this store"
	switch {
	case s.plainValue:
	case !s.plainKey && s.encodedKey:
		return newError(0, "--format etcd decodes them"+asText,
			"all keys and values look like base64, as in an etcd dump, but may be plain text"), Etcd
	case s.encodedValue:
		return newError(0, "--format consul decodes them"+asText,
			"all values look like base64, as in a Consul dump, but may be plain text"), Consul
	}
	return nil, ""
}
