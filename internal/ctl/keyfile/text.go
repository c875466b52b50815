package keyfile

import (
	"bufio"
	"bytes"
	"io"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// peeked is how much of a file is looked at to find out what it is.
const peeked = 64 << 10

// notText are the beginnings of files that only their programs can read.
var notText = []struct{ begin, detail, hint string }{
	{"PK\x03\x04", "it is a ZIP archive, as spreadsheets save them",
		"save the sheet as CSV (UTF-8), or unpack the archive"},
	{"\xd0\xcf\x11\xe0", "it is an old Excel file", "save the sheet as CSV (UTF-8)"},
	{"paxossnp", "it is a backup", "paxosctl restore FILE --prefix TEXT writes its keys that begin with TEXT"},
	{"\x1f\x8b", "it is compressed with gzip", "gunzip -c FILE | paxosctl import -"},
	{"meta.json\x00", "it is a Consul snapshot", "restore it in Consul, and import what consul kv export writes"},
	{"(\xb5/\xfd", "it is compressed with zstd", "zstd -dc FILE | paxosctl import -"},
}

// A database of bbolt has boltMagic after the header of its first page.
const (
	boltMagic   = "\xed\xda\x0c\xed"
	boltMagicAt = 16
)

// text gives a file as UTF-8 without a byte order mark, whose lines end with a line feed.
// Wide says that it was UTF-16.
func text(in io.Reader) (r *bufio.Reader, wide bool, err error) {
	r = bufio.NewReaderSize(in, peeked)
	head, err := r.Peek(peeked)
	if err != nil && len(head) == 0 && err != io.EOF {
		return nil, false, err
	}
	if len(head) == 0 {
		return nil, false, fault(0, "did the program that wrote it fail? Even an empty export has one line",
			"the file is empty")
	}
	for _, n := range notText {
		if bytes.HasPrefix(head, []byte(n.begin)) {
			return nil, false, fault(0, n.hint, "%s", n.detail)
		}
	}
	if len(head) > boltMagicAt && bytes.HasPrefix(head[boltMagicAt:], []byte(boltMagic)) {
		return nil, false, fault(0, "name the file itself: a snapshot cannot be read from a pipe",
			"it is an etcd snapshot or another bbolt database")
	}
	if wideText := utf16Of(head); wideText != nil {
		r, wide = bufio.NewReaderSize(transform.NewReader(r, wideText.NewDecoder()), peeked), true
		head, _ = r.Peek(peeked)
	}
	if mark := []byte("\ufeff"); bytes.HasPrefix(head, mark) {
		_, _ = r.Discard(len(mark))
	}
	// Old systems end lines with a carriage return alone.
	if end := bytes.IndexAny(head, "\r\n"); end >= 0 && end < len(head)-1 && head[end] == '\r' && head[end+1] != '\n' {
		r = bufio.NewReaderSize(oldLines{r}, peeked)
	}
	return r, wide, nil
}

// utf16Of gives the encoding of a text that is UTF-16, with a byte order mark or without, else nil.
func utf16Of(head []byte) encoding.Encoding {
	if len(head) < 2 {
		return nil
	}
	// A file begins with a letter, a quotation mark, a brace or a blank.
	switch {
	case head[0] == 0xff && head[1] == 0xfe, head[0] != 0 && head[1] == 0:
		return unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)
	case head[0] == 0xfe && head[1] == 0xff, head[0] == 0 && head[1] != 0:
		return unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)
	}
	return nil
}

// oldLines turns carriage returns into line feeds.
type oldLines struct{ in io.Reader }

// Read implements io.Reader.
func (o oldLines) Read(b []byte) (int, error) {
	n, err := o.in.Read(b)
	for i := range b[:n] {
		if b[i] == '\r' {
			b[i] = '\n'
		}
	}
	return n, err
}
