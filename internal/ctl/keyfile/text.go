package keyfile

import (
	"bufio"
	"bytes"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// peekSize is how many bytes at the start of a file are used to recognise its format.
const peekSize = 64 << 10

// binaryFormats lists the first bytes of binary formats, each with the error that names it.
var binaryFormats = []struct{ begin, detail, hint string }{
	{"PK\x03\x04", "it is a ZIP archive, as spreadsheets save them",
		"save the sheet as CSV (UTF-8), or unpack the archive"},
	{"\xd0\xcf\x11\xe0", "it is an old Excel file", "save the sheet as CSV (UTF-8)"},
	{"paxossnp", "it is a backup", "paxosctl restore FILE --prefix TEXT writes its keys that begin with TEXT"},
	{"\x1f\x8b", "it is compressed with gzip", "gunzip -c FILE | paxosctl import -"},
	{"meta.json\x00", "it is a Consul snapshot", "restore it in Consul, and import what consul kv export writes"},
	{"(\xb5/\xfd", "it is compressed with zstd", "zstd -dc FILE | paxosctl import -"},
}

// A bbolt database has boltMagic after the header of its first page.
const (
	boltMagic   = "\xed\xda\x0c\xed"
	boltMagicAt = 16
)

// decodeText returns a file's text as UTF-8 without a byte order mark. It decodes UTF-16 if the file has such a mark,
// and refuses files that are not text.
func decodeText(in io.Reader) (r *bufio.Reader, isUTF16 bool, err error) {
	r = bufio.NewReaderSize(in, peekSize)
	head, err := r.Peek(peekSize)
	if err != nil && len(head) == 0 && err != io.EOF {
		return nil, false, err
	}
	for _, n := range binaryFormats {
		if bytes.HasPrefix(head, []byte(n.begin)) {
			return nil, false, newError(0, n.hint, "%s", n.detail)
		}
	}
	if len(head) > boltMagicAt && bytes.HasPrefix(head[boltMagicAt:], []byte(boltMagic)) {
		return nil, false, newError(0, "name the file itself: a snapshot cannot be read from a pipe",
			"it is an etcd snapshot or another bbolt database")
	}
	isUTF16 = bytes.HasPrefix(head, []byte("\xff\xfe")) || bytes.HasPrefix(head, []byte("\xfe\xff"))
	// With Nop, invalid UTF-8 reaches the parsers, which refuse it. A UTF-8 decoder would replace it silently.
	r = bufio.NewReaderSize(transform.NewReader(r, unicode.BOMOverride(transform.Nop)), peekSize)
	head, _ = r.Peek(peekSize) // a later read returns the error again
	return r, isUTF16, checkText(head)
}

// checkText refuses an empty text, and the encodings and line ends that the parsers would misread. head is the start of
// the decoded text.
func checkText(head []byte) error {
	if len(head) == 0 {
		return newError(0, "did the program that wrote it fail? Even an empty export has one line", "the file is empty")
	}
	if bytes.IndexByte(head[:min(len(head), 2)], 0) >= 0 {
		return newError(0, "save the file as UTF-8",
			"it has a NUL byte at its start: it is UTF-16 without a byte order mark, UTF-32, or not text")
	}
	if end := bytes.IndexAny(head, "\r\n"); end >= 0 && end < len(head)-1 && head[end] == '\r' && head[end+1] != '\n' {
		return newError(1, `save it with LF or CR LF line ends, or run: tr '\r' '\n' <FILE | paxosctl import -`,
			"the line ends with a carriage return that no line feed follows")
	}
	return nil
}
