package keyfile

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/csv"
	"errors"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"paxos/paxos"
)

// These are the names of the columns, and the values of the column encoding.
const (
	keyColumn      = "key"
	valueColumn    = "value"
	encodingColumn = "encoding"

	asJSON     = "json"
	asBase64   = "base64"
	bothBase64 = "base64-both"
	// leasedMark stands alone, or follows an encoding and a plus sign.
	leasedMark = "leased"
)

var columns = []string{keyColumn, valueColumn, encodingColumn}

const namesHint = "the first row must name the columns: key,value or key,value,encoding"

// csvReader reads the rows below the one that names the columns.
type csvReader struct {
	rows   *csv.Reader
	source *bounded
	before int // lines before the first one that rows has read
	header []string
	at     [3]int   // the indexes of the columns; -1 for a missing one
	others []string // columns that are left out
}

// bounded is a reader that limits the bytes of the next row.
type bounded struct {
	in   io.Reader
	left int
	read int64 // bytes in all
	last byte  // the last byte read
}

// Read implements io.Reader.
func (b *bounded) Read(p []byte) (int, error) {
	if b.left <= 0 {
		return 0, errTooLong
	}
	n, err := b.in.Read(p[:min(len(p), b.left)])
	b.left -= n
	if n > 0 {
		b.read, b.last = b.read+int64(n), p[n-1]
	}
	return n, err
}

// newCSVReader looks for the row that names the columns. guessed means that the caller did not name the format.
func newCSVReader(body *bufio.Reader, guessed bool) (*csvReader, error) {
	head, _ := body.Peek(peeked)
	r := &csvReader{}
	for _, comma := range ",;\t|" {
		names, end := headerOf(head, comma)
		if names == nil {
			continue
		}
		top := head[:end]
		r.before = bytes.Count(top, []byte("\n"))
		if err := r.place(names, max(r.before, 1)); err != nil {
			return nil, err
		}
		line := top[bytes.LastIndexByte(bytes.TrimRight(top, "\r\n"), '\n')+1:]
		separators := bytes.Count(line, []byte(string(comma)))
		spaced := comma != '\t' && bytes.Count(line, []byte(string(comma)+" ")) == separators
		_, _ = body.Discard(end)
		r.source = &bounded{in: &rowFilter{in: body, comma: byte(comma), line: r.before + 1}}
		r.rows = csv.NewReader(r.source)
		r.rows.Comma, r.rows.FieldsPerRecord, r.rows.ReuseRecord, r.rows.TrimLeadingSpace = comma, -1, true, spaced
		return r, nil
	}
	if len(bytes.TrimSpace(head)) == 0 {
		return nil, fault(0, namesHint, "the file is empty")
	}
	if guessed {
		line, _, _ := bytes.Cut(bytes.TrimSpace(head), []byte("\n"))
		return nil, fault(1, namesHint+"; a line of JSON Lines begins with {",
			"%.40q is neither JSON nor a row that names the columns key and value", bytes.TrimSpace(line))
	}
	return nil, fault(1, namesHint, "no row names the columns key and value")
}

// mostTitles is how many rows may stand above the names of the columns.
const mostTitles = 20

// headerOf returns the names of the columns and the end of their row, or nil if there is no such row. Titles, which are
// rows of one cell, may precede it.
func headerOf(head []byte, comma rune) (names []string, end int) {
	rows := csv.NewReader(bytes.NewReader(head))
	rows.Comma, rows.FieldsPerRecord, rows.LazyQuotes, rows.TrimLeadingSpace = comma, -1, true, comma != '\t'
	for range mostTitles {
		row, err := rows.Read()
		if err != nil {
			return nil, 0
		}
		filled := 0
		for i, cell := range row {
			row[i] = strings.TrimSpace(cell)
			if row[i] != "" {
				filled++
			}
		}
		is := func(name string) func(string) bool {
			return func(cell string) bool { return strings.EqualFold(cell, name) }
		}
		if slices.ContainsFunc(row, is(keyColumn)) && slices.ContainsFunc(row, is(valueColumn)) {
			return row, int(rows.InputOffset())
		}
		if filled > 1 {
			return nil, 0
		}
	}
	return nil, 0
}

// place records the indexes of the columns. An unknown column is allowed only if the file has an encoding column.
// Otherwise it might be a misnamed encoding column, and encoded values would be read as plain text.
func (r *csvReader) place(names []string, line int) error {
	r.header, r.at = names, [3]int{-1, -1, -1}
	encoded := slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, encodingColumn) })
	for i, name := range names {
		if name == "" {
			continue // it must stay empty
		}
		column := slices.Index(columns, strings.ToLower(name))
		switch {
		case column < 0 && encoded:
			r.others = append(r.others, name)
			continue
		case column < 0:
			return fault(line, "delete the column, or clear its name and its cells",
				"the column %q is not key, value or encoding", name)
		case r.at[column] >= 0:
			return fault(line, "delete one of them", "there are two columns %q", name)
		}
		r.at[column] = i
	}
	return nil
}

// hasEncoding reports whether the file has the column that says what is base64.
func (r *csvReader) hasEncoding() bool { return r.at[slices.Index(columns, encodingColumn)] >= 0 }

func (r *csvReader) next() (Entry, error) {
	for {
		r.source.left = mostBytes
		row, err := r.rows.Read()
		if err != nil {
			return Entry{}, r.cannotRead(err)
		}
		if !slices.ContainsFunc(row, func(cell string) bool { return strings.TrimSpace(cell) != "" }) {
			continue
		}
		line, _ := r.rows.FieldPos(0)
		if column := r.cutBefore(row); column != "" {
			return Entry{}, fault(r.before+line, "is the file complete? If so, add a final newline",
				"the row ends before its %s, and the file has no final newline", column)
		}
		return r.entry(row, r.before+line)
	}
}

// cutBefore returns the first column that the last row lacks, if that row also lacks a line end, and otherwise "". Such
// a row ends a file that was cut off: a part of its value, or its encoding, may be lost.
func (r *csvReader) cutBefore(row []string) string {
	if r.rows.InputOffset() < r.source.read || r.source.last == '\n' || r.source.last == '\r' {
		return ""
	}
	return cmp.Or(r.header[min(len(row), len(r.header)):]...)
}

func (r *csvReader) cannotRead(err error) error {
	const hint = `quote a cell with a separator, quotation mark or newline, and double the marks in it: "say ""hi"""`
	var syntax *csv.ParseError
	switch {
	case errors.Is(err, errTooLong):
		line, _ := r.rows.FieldPos(0)
		return fault(0, hint, "below line %d: %v", r.before+line, err)
	case errors.Is(err, csv.ErrQuote) && errors.As(err, &syntax):
		return fault(r.before+syntax.StartLine, hint, "a cell that begins with a quotation mark does not end with one")
	case errors.As(err, &syntax):
		return fault(r.before+syntax.StartLine, hint,
			"an unquoted cell contains a quotation mark")
	}
	return err
}

func (r *csvReader) entry(row []string, line int) (Entry, error) {
	for i, cell := range row {
		if (i >= len(r.header) || r.header[i] == "") && strings.TrimSpace(cell) != "" {
			return Entry{}, fault(line, "quote a cell that contains a separator",
				"cell %d, %.40q, is not in a named column", i+1, cell)
		}
		if !utf8.ValidString(cell) {
			return Entry{}, fault(line, "save the file as CSV UTF-8", "cell %d is not valid UTF-8", i+1)
		}
	}
	cells := [3]string{}
	for column, at := range r.at {
		switch {
		case at >= 0 && at < len(row):
			cells[column] = row[at]
		case columns[column] != encodingColumn:
			return Entry{}, fault(line, "is the file complete? An empty value still needs its separator",
				"the row ends before its %s", columns[column])
		}
	}
	e := Entry{Key: cells[0], Value: cells[1], Line: line}
	encoding := strings.ToLower(strings.TrimSpace(cells[2]))
	if encoding, e.Leased = strings.CutSuffix(encoding, leasedMark); e.Leased {
		encoding = strings.TrimSuffix(encoding, "+")
	}
	switch encoding {
	case "":
		if e.Key != strings.TrimSpace(e.Key) {
			return Entry{}, fault(line,
				`delete the space, or write the key as a JSON string and set its encoding to json`,
				"the key %.60q begins or ends with a space", e.Key)
		}
		return e, nil
	case asJSON, asBase64, bothBase64:
	default:
		return Entry{}, fault(line, "leave the encoding empty for plain text",
			"the encoding %.40q is not json, base64 or base64-both", cells[2])
	}
	var err error
	if e.Key, err = decoded(e.Key); err == nil {
		e.Value, err = decoded(e.Value)
	}
	if err == nil && encoding == bothBase64 {
		e.Key, err = fromBase64(e.Key)
	}
	if err == nil && encoding != asJSON {
		e.Value, err = fromBase64(e.Value)
	}
	if err != nil {
		return Entry{}, fault(line, "leave the encoding empty for plain text",
			"the encoding is %s: %v", encoding, err)
	}
	return e, nil
}

// decoded returns the text of a cell in a row that has an encoding.
func decoded(cell string) (text string, err error) {
	if !strings.HasPrefix(cell, `"`) {
		return cell, nil
	}
	err = paxos.StrictJSON([]byte(cell), &text)
	return text, err
}
