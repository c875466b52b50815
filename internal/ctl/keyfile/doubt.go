package keyfile

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// base64Signs collects whether a file that is read as text was cut out of a dump, without the fields that tell its
// maker: jq '.kvs[] | {key, value}' writes such a file.
type base64Signs struct {
	plainKey, plainValue bool // one of them is not base64
	// These say that one is unlikely to be base64 by chance, as "name", "true" and "1234" are.
	encodedKey, encodedValue bool
	// These count the entries, and the keys and values that decode to text.
	entries, textKeys, textValues int
}

// textMark ends the line of an export from which on the file would look like such a piece. It is a blank, which
// readers of JSON ignore and jq never writes.
const textMark = " "

func (s *base64Signs) add(e *Entry) {
	if s.plainValue {
		return
	}
	s.entries++
	s.plainValue = !noteBase64(e.Value, &s.encodedValue, &s.textValues)
	s.plainKey = s.plainKey || !noteBase64(e.Key, &s.encodedKey, &s.textKeys)
}

// mostlyText reports whether a third of the keys or values decode to text. Random tokens and hashes do not.
func (s *base64Signs) mostlyText() bool {
	return 3*s.textValues >= s.entries || !s.plainKey && 3*s.textKeys >= s.entries
}

// scrambled finds what neither words, numbers, paths nor hexadecimal digits have.
var scrambled = regexp.MustCompile(`[A-Z]{2}.*[0-9+/].*[A-Za-z]|[a-z][A-Z].*[0-9+/].*[A-Z]`)

// noteBase64 reports whether a text is base64, and notes the signs that it is meant so.
func noteBase64(text string, likely *bool, texts *int) bool {
	decoded, err := fromBase64(text)
	if err != nil || strings.ContainsAny(text, "\r\n") { // which the decoder skips
		return false
	}
	if decoded != "" && isText(decoded) {
		*likely = true
		*texts++
	}
	const most = 256
	*likely = *likely || strings.HasSuffix(text, "=") || scrambled.MatchString(text[:min(len(text), most)])
	return true
}

func isText(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool {
		return !unicode.IsPrint(r) && !unicode.IsSpace(r)
	})
}

// doubt returns an error if the file may be a piece of etcd's or Consul's dump, and says which; else nil.
func (s *base64Signs) doubt() (*Error, Format) {
	const asText = "; --format jsonl stores them unchanged, which is right for an export of this store"
	switch {
	case s.plainValue:
	case !s.plainKey && s.encodedKey:
		return fault(0, "--format etcd decodes them"+asText,
			"all keys and values look like base64, as in an etcd dump, but may be plain text"), Etcd
	case s.encodedValue:
		return fault(0, "--format consul decodes them"+asText,
			"all values look like base64, as in a Consul dump, but may be plain text"), Consul
	}
	return nil, ""
}
