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
	// numberColumn numbers the rows of an export (numberCell). It comes last, so that a row that is cut off loses it.
	numberColumn = "export_row"

	asJSON     = "json"
	asBase64   = "base64"
	bothBase64 = "base64-both"
	// leasedMark in the encoding column says that the key had a lease: "leased" alone, or as in "json+leased".
	leasedMark = "leased"
)

var columns = []string{keyColumn, valueColumn, encodingColumn, numberColumn}

const headerHint = "the first row must name the columns: key,value or key,value,encoding"

// csvReader reads the rows below the header, which is the row that names the columns.
type csvReader struct {
	rows           *csv.Reader
	source         *limitedReader
	lineOffset     int // lines of the file before the first line that rows reads
	header         []string
	columnIndex    [4]int   // the position in a row of each of columns; -1 for a missing column
	unknownColumns []string // the names of the columns that are ignored
	headerIsOpen   bool     // the file ends within the header's line
	tally          rowTally
}

// limitedReader is a reader that limits the bytes of the next row.
type limitedReader struct {
	in        io.Reader
	remaining int
	total     int64 // bytes read so far
	lastByte  byte  // the last byte read
}

// Read implements io.Reader.
func (b *limitedReader) Read(p []byte) (int, error) {
	if b.remaining <= 0 {
		return 0, errTooLong
	}
	n, err := b.in.Read(p[:min(len(p), b.remaining)])
	b.remaining -= n
	if n > 0 {
		b.total, b.lastByte = b.total+int64(n), p[n-1]
	}
	return n, err
}

// endsLine reports whether the bytes that were read so far end with a line end.
func (b *limitedReader) endsLine() bool { return b.lastByte == '\n' || b.lastByte == '\r' }

// newCSVReader finds the header and the separator. autodetect means that the caller did not name the format.
func newCSVReader(body *bufio.Reader, autodetect bool) (*csvReader, error) {
	head, _ := body.Peek(peekSize)
	r := &csvReader{}
	for _, comma := range ",;\t|" {
		names, end := findHeader(head, comma)
		if names == nil {
			continue
		}
		prefix := head[:end]
		r.headerIsOpen = !bytes.HasSuffix(prefix, []byte("\n"))
		r.lineOffset = bytes.Count(prefix, []byte("\n"))
		if err := r.mapColumns(names, max(r.lineOffset, 1)); err != nil {
			return nil, err
		}
		line := prefix[bytes.LastIndexByte(bytes.TrimRight(prefix, "\r\n"), '\n')+1:]
		separators := bytes.Count(line, []byte(string(comma)))
		spaced := comma != '\t' && bytes.Count(line, []byte(string(comma)+" ")) == separators
		_, _ = body.Discard(end)
		r.source = &limitedReader{in: &rowFilter{in: body, comma: byte(comma), line: r.lineOffset + 1}}
		r.rows = csv.NewReader(r.source)
		r.rows.Comma, r.rows.FieldsPerRecord, r.rows.ReuseRecord, r.rows.TrimLeadingSpace = comma, -1, true, spaced
		return r, nil
	}
	if len(bytes.TrimSpace(head)) == 0 {
		return nil, newError(0, headerHint, "the file is empty")
	}
	if autodetect {
		line, _, _ := bytes.Cut(bytes.TrimSpace(head), []byte("\n"))
		return nil, newError(1, headerHint+"; a line of JSON Lines begins with {",
			"%.40q is neither JSON nor a row that names the columns key and value", bytes.TrimSpace(line))
	}
	return nil, newError(1, headerHint, "no row names the columns key and value")
}

// maxTitleRows is how many rows are searched for the header.
const maxTitleRows = 20

// findHeader returns the names of the columns and the end of their row, or nil if there is no such row. Titles, which
// are rows of one cell, may precede it.
func findHeader(head []byte, comma rune) (names []string, end int) {
	rows := csv.NewReader(bytes.NewReader(head))
	rows.Comma, rows.FieldsPerRecord, rows.LazyQuotes, rows.TrimLeadingSpace = comma, -1, true, comma != '\t'
	for range maxTitleRows {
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
		equals := func(name string) func(string) bool {
			return func(cell string) bool { return strings.EqualFold(cell, name) }
		}
		if slices.ContainsFunc(row, equals(keyColumn)) && slices.ContainsFunc(row, equals(valueColumn)) {
			return row, int(rows.InputOffset())
		}
		if filled > 1 {
			return nil, 0
		}
	}
	return nil, 0
}

// mapColumns records the indexes of the columns. An unknown column is allowed only if the file has an encoding column.
// Otherwise it might be a misnamed encoding column, and encoded values would be read as plain text.
func (r *csvReader) mapColumns(names []string, line int) error {
	r.header, r.columnIndex = names, [4]int{-1, -1, -1, -1}
	hasEncoding := slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, encodingColumn) })
	for i, name := range names {
		if name == "" {
			continue // the cells of an unnamed column must be empty
		}
		column := slices.Index(columns, strings.ToLower(name))
		switch {
		case column < 0 && hasEncoding:
			r.unknownColumns = append(r.unknownColumns, name)
			continue
		case column < 0:
			return newError(line, "delete the column, or clear its name and its cells",
				"the column %q is not key, value or encoding", name)
		case r.columnIndex[column] >= 0:
			return newError(line, "delete one of them", "there are two columns %q", name)
		}
		r.columnIndex[column] = i
	}
	return nil
}

// has reports whether the file has one of columns.
func (r *csvReader) has(column string) bool { return r.columnIndex[slices.Index(columns, column)] >= 0 }

func (r *csvReader) next() (Entry, error) {
	for {
		r.source.remaining = maxEntryBytes
		row, err := r.rows.Read()
		if err != nil {
			return Entry{}, r.readError(err)
		}
		if !slices.ContainsFunc(row, func(cell string) bool { return strings.TrimSpace(cell) != "" }) {
			continue
		}
		line, _ := r.rows.FieldPos(0)
		if column := r.truncatedColumn(row); column != "" {
			return Entry{}, newError(r.lineOffset+line, "is the file complete? If so, add a final newline",
				"the row ends before its %s, and the file has no final newline", column)
		}
		return r.entry(row, r.lineOffset+line)
	}
}

// truncatedColumn detects a file that was cut off in its last row, which may have lost a part of its value, or its
// encoding. If row is the last row and has no line end, it returns the first column that row lacks. Otherwise it
// returns "".
func (r *csvReader) truncatedColumn(row []string) string {
	if r.rows.InputOffset() < r.source.total || r.source.endsLine() {
		return ""
	}
	return cmp.Or(r.header[min(len(row), len(r.header)):]...)
}

func (r *csvReader) namesEncoding() bool { return r.has(encodingColumn) }

func (r *csvReader) checkWhole() error {
	if r.headerIsOpen {
		return newError(0, editedHint, "the file is cut off: it ends within the row that names the columns")
	}
	if !r.has(numberColumn) {
		return nil
	}
	if !r.has(encodingColumn) {
		return newError(0, "export it again; if all values are plain text and no key had a lease, use --edited",
			"the export has lost its column %s, which says how to read the values", encodingColumn)
	}
	if err := r.tally.check(); err != nil {
		return err
	}
	// If columns were moved behind the numbers, only the final newline shows that the last cell is whole.
	if r.columnIndex[3] < slices.Max(r.columnIndex[:]) && !r.source.endsLine() {
		return newError(0, editedHint, "the export may be cut off: it ends with neither %s nor a newline", numberColumn)
	}
	return nil
}

func (r *csvReader) readError(err error) error {
	const hint = `quote a cell with a separator, quotation mark or newline, and double the marks in it: "say ""hi"""`
	var syntax *csv.ParseError
	switch {
	case errors.Is(err, errTooLong):
		line, _ := r.rows.FieldPos(0)
		return newError(0, hint, "below line %d: %v", r.lineOffset+line, err)
	case errors.Is(err, csv.ErrQuote) && errors.As(err, &syntax):
		return newError(r.lineOffset+syntax.StartLine, hint,
			"a cell that begins with a quotation mark does not end with one")
	case errors.As(err, &syntax):
		return newError(r.lineOffset+syntax.StartLine, hint,
			"an unquoted cell contains a quotation mark")
	}
	return err
}

// entry converts a row to an Entry, and counts it.
func (r *csvReader) entry(row []string, line int) (Entry, error) {
	for i, cell := range row {
		if (i >= len(r.header) || r.header[i] == "") && strings.TrimSpace(cell) != "" {
			return Entry{}, newError(line, "quote a cell that contains a separator",
				"cell %d, %.40q, is not in a named column", i+1, cell)
		}
		if !utf8.ValidString(cell) {
			return Entry{}, newError(line, "save the file as CSV UTF-8", "cell %d is not valid UTF-8", i+1)
		}
	}
	cells := [4]string{}
	for column, at := range r.columnIndex {
		switch {
		case at >= 0 && at < len(row):
			cells[column] = row[at]
		case columns[column] == keyColumn, columns[column] == valueColumn:
			return Entry{}, newError(line, "is the file complete? An empty value still needs its separator",
				"the row ends before its %s", columns[column])
		}
	}
	r.tally.add(cells[3], line)
	return decodeRow(cells, line)
}

// decodeRow decodes a key and its value as the column encoding says. cells are in the order of columns. With json, a
// cell that begins with a quotation mark is a JSON string. With base64 the value is also in base64, and with
// base64-both so is the key.
func decodeRow(cells [4]string, line int) (Entry, error) {
	e := Entry{Key: cells[0], Value: cells[1], Line: line}
	encoding := strings.ToLower(strings.TrimSpace(cells[2]))
	if encoding, e.Leased = strings.CutSuffix(encoding, leasedMark); e.Leased {
		encoding = strings.TrimSuffix(encoding, "+")
	}
	switch encoding {
	case "":
		if e.Key != strings.TrimSpace(e.Key) {
			return Entry{}, newError(line,
				`delete the space, or write the key as a JSON string and set its encoding to json`,
				"the key %.60q begins or ends with a space", e.Key)
		}
		return e, nil
	case asJSON, asBase64, bothBase64:
	default:
		return Entry{}, newError(line, "leave the encoding empty for plain text",
			"the encoding %.40q is not json, base64 or base64-both", cells[2])
	}
	var err error
	if e.Key, err = decodeCell(e.Key); err == nil {
		e.Value, err = decodeCell(e.Value)
	}
	if err == nil && encoding == bothBase64 {
		e.Key, err = fromBase64(e.Key)
	}
	if err == nil && encoding != asJSON {
		e.Value, err = fromBase64(e.Value)
	}
	if err != nil {
		return Entry{}, newError(line, "leave the encoding empty for plain text",
			"the encoding is %s: %v", encoding, err)
	}
	return e, nil
}

// decodeCell returns the text of a cell in a row that has an encoding. A cell that begins with a quotation mark is a
// JSON string, and any other cell stands for itself.
func decodeCell(cell string) (text string, err error) {
	if !strings.HasPrefix(cell, `"`) {
		return cell, nil
	}
	err = paxos.StrictJSON([]byte(cell), &text)
	return text, err
}
