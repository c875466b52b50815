package keyfile

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// base64Signs collects evidence that a file which is read as text is really an excerpt of a dump, without the fields
// that identify the dump's format. jq '.kvs[] | {key, value}' writes such a file.
type base64Signs struct {
	plainKey, plainValue bool // some key, or some value, is not base64
	// Some key, or some value, is unlikely to be base64 by chance. "name", "true" and "1234" are base64 by chance.
	encodedKey, encodedValue bool
	// These count the entries, and the keys and values that decode to text.
	entries, textKeys, textValues int
}

// textMark ends the first line at which an export would begin to look like such an excerpt. It is a space, which JSON
// readers ignore and jq never writes.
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

// scrambled matches a mix of cases and digits that words, numbers, paths and hexadecimal text do not have.
var scrambled = regexp.MustCompile(`[A-Z]{2}.*[0-9+/].*[A-Za-z]|[a-z][A-Z].*[0-9+/].*[A-Z]`)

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
	const most = 256
	*likely = *likely || strings.HasSuffix(text, "=") || scrambled.MatchString(text[:min(len(text), most)])
	return true
}

func isText(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool {
		return !unicode.IsPrint(r) && !unicode.IsSpace(r)
	})
}

// doubt returns an error and the likely format if the file may be an excerpt of etcd's or Consul's dump. Otherwise the
// error is nil.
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
