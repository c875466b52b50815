package keyfile

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// base64Detector judges a file whose form does not say whether it holds base64. Keys that were cut out of a dump of
// etcd or Consul, as by jq '.kvs[] | {key, value}', look just like plain keys.
//
// One value that is not base64 settles that the file is plain. Otherwise the file is refused if a value decodes to text
// or ends with padding, which words and hashes do not. The same holds for keys, if all of them are base64. Any other
// file of base64 is taken as it is, with a warning.
type base64Detector struct {
	keys, values base64Column
	// allowsPadding is set if the file begins like an export. Releases before 7 did not mark one that holds tokens.
	allowsPadding bool
}

// base64Column describes all keys or all values so far. Empty ones do not count.
type base64Column struct {
	hasPlain   bool // one is not base64
	hasBase64  bool // one is
	hasEncoded bool // one is not base64 by chance
}

func (c *base64Column) add(cell string, allowsPadding bool) {
	if c.hasPlain || cell == "" {
		return
	}
	decoded, err := fromBase64(cell)
	c.hasPlain = err != nil || strings.ContainsAny(cell, "\r\n") // the decoder would skip line ends
	c.hasBase64 = true
	c.hasEncoded = c.hasEncoded || isText(decoded) || !allowsPadding && strings.HasSuffix(cell, "=")
}

func (c *base64Column) isBase64() bool { return !c.hasPlain && c.hasBase64 }

func (c *base64Column) isEncoded() bool { return !c.hasPlain && c.hasEncoded }

func isText(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool {
		return !unicode.IsPrint(r) && !unicode.IsSpace(r)
	})
}

func (d *base64Detector) add(e *Entry) {
	d.keys.add(e.Key, d.allowsPadding)
	d.values.add(e.Value, d.allowsPadding)
}

// verdict returns what to tell the user about a file of this format, or nil if the file is plain.
func (d *base64Detector) verdict(format Format) (doubt *Error, refuse bool) {
	refuse = d.keys.isEncoded() || d.values.isEncoded()
	if d.values.hasPlain || !refuse && !d.values.isBase64() {
		return nil, false
	}
	detail := "all values are valid base64, as in a Consul dump, but may be plain text"
	flag, encoding := "--format consul", "base64"
	if d.keys.isBase64() {
		detail = "all keys and values are valid base64, as in an etcd dump, but may be plain text"
		flag, encoding = "--format etcd", "base64-both"
	}
	hint := flag + " decodes them; --format jsonl stores them unchanged, which is right for an export of this store"
	if format == CSV {
		hint = "an encoding column with " + encoding + " decodes them; --format csv stores them unchanged"
	}
	return newError(0, hint, "%s", detail), refuse
}
