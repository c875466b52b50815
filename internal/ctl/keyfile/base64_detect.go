package keyfile

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// base64Detector judges a file whose form does not say whether it holds base64. Keys that were cut out of a dump of
// etcd or Consul, as by jq '.kvs[] | {key, value}', look just like plain keys.
//
// One value that is not base64 settles that the file is plain. Otherwise the file is refused if all its keys, or all
// its values, are base64 of text. If they are not, they are taken as they are, as tokens and hashes must be, with a
// warning.
type base64Detector struct{ keys, values base64Column }

// base64Column describes all keys or all values so far. Empty ones do not count.
type base64Column struct {
	hasPlain  bool // one is not base64
	hasBinary bool // one is base64 of bytes that are not text
	hasText   bool // one is base64 of text
}

func (c *base64Column) add(cell string) {
	if c.hasPlain || cell == "" {
		return
	}
	switch decoded, err := fromBase64(cell); {
	case err != nil || strings.ContainsAny(cell, "\r\n"): // the decoder would skip line ends
		c.hasPlain = true
	case isText(decoded):
		c.hasText = true
	default:
		c.hasBinary = true
	}
}

func (c *base64Column) isBase64() bool { return !c.hasPlain && (c.hasText || c.hasBinary) }

func (c *base64Column) isEncodedText() bool { return c.isBase64() && !c.hasBinary }

func isText(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool {
		return !unicode.IsPrint(r) && !unicode.IsSpace(r)
	})
}

func (d *base64Detector) add(e *Entry) {
	d.keys.add(e.Key)
	d.values.add(e.Value)
}

// verdict returns what to tell the user about a file of this format, or nil if the file is plain.
func (d *base64Detector) verdict(format Format) (doubt *Error, refuse bool) {
	refuse = d.keys.isEncodedText() || d.values.isEncodedText()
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
