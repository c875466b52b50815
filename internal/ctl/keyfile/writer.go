package keyfile

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/csv"
	"encoding/json"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"

	"paxos/internal/base/plaintext"
)

// Writer writes a file of keys.
type Writer struct {
	out     *bufio.Writer
	rows    *csv.Writer // nil for JSON Lines
	written int         // keys, without pending
	pending *Entry      // the latest key, which waits until it is known whether it is the last one
}

// NewWriter begins a file. The caller must call Flush after the last key.
func NewWriter(out io.Writer, format Format) *Writer {
	w := &Writer{out: bufio.NewWriterSize(out, 64<<10)}
	if format == CSV {
		w.rows = csv.NewWriter(w.out)
	}
	return w
}

// These are the first lines of exports in CSV. Without a byte order mark, Excel assumes one of its legacy encodings.
const (
	// plainHeader is all of an export without keys, which thus differs from an export that has lost its rows.
	plainHeader    = "\ufeff" + keyColumn + "," + valueColumn + "," + encodingColumn + "\n"
	numberedHeader = "\ufeff" + keyColumn + "," + valueColumn + "," + encodingColumn + "," + numberColumn + "\n"
)

// Write adds a key.
func (w *Writer) Write(e Entry) error {
	err := w.writePending(false)
	w.pending = &e
	return err
}

func (w *Writer) writePending(isLast bool) error {
	e := w.pending
	if e == nil {
		return nil
	}
	w.pending = nil
	w.written++
	if w.rows != nil {
		return w.writeRow(e, isLast)
	}
	return w.writeLine(e, isLast)
}

// writeRow writes a key in CSV, and the header before the first key.
func (w *Writer) writeRow(e *Entry, isLast bool) error {
	if w.written == 1 {
		if _, err := w.out.WriteString(numberedHeader); err != nil {
			return err
		}
	}
	cells := csvRow(*e)
	if e.Leased {
		cells[2] = strings.TrimPrefix(cells[2]+"+"+leasedMark, "+")
	}
	return w.rows.Write(append(cells, numberCell(w.written, isLast)))
}

// writeLine writes a key in JSON Lines.
func (w *Writer) writeLine(e *Entry, isLast bool) error {
	line := struct {
		Key         *string `json:"key,omitempty"`
		KeyBase64   []byte  `json:"key_base64,omitempty"`
		Value       *string `json:"value,omitempty"`
		ValueBase64 []byte  `json:"value_base64,omitempty"`
		exportMarks
	}{Key: &e.Key, exportMarks: exportMarks{Leased: e.Leased, First: w.written == 1, Last: isLast}}
	if !utf8.ValidString(e.Key) {
		line.Key, line.KeyBase64 = nil, []byte(e.Key)
	}
	if utf8.ValidString(e.Value) {
		line.Value = &e.Value
	} else {
		line.ValueBase64 = []byte(e.Value)
	}
	_, err := w.out.Write(jsonLine(line))
	return err
}

// jsonLine encodes v, which holds only strings, bytes and bools, as one line of JSON.
func jsonLine(v any) []byte {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	_ = enc.Encode(v) // strings and bytes always encode
	return plaintext.JSON(b.Bytes())
}

// Flush ends the file. Without keys, JSON Lines has one empty line. A Reader refuses a file of no bytes, because a
// failed program would leave one.
func (w *Writer) Flush() error {
	if err := w.writePending(true); err != nil {
		return err
	}
	if w.written == 0 {
		line := "\n"
		if w.rows != nil {
			line = plainHeader
		}
		if _, err := w.out.WriteString(line); err != nil {
			return err
		}
	}
	if w.rows != nil {
		w.rows.Flush()
		if err := w.rows.Error(); err != nil {
			return err
		}
	}
	return w.out.Flush()
}

// csvRow returns the CSV cells of a key: the key, its value, and the encoding of these two. The encoding is "" if both
// are plain text that a spreadsheet leaves unchanged.
func csvRow(e Entry) []string {
	switch {
	case !utf8.ValidString(e.Key):
		return []string{base64Cell(e.Key), base64Cell(e.Value), bothBase64}
	case !utf8.ValidString(e.Value):
		return []string{encodeCell(e.Key), base64Cell(e.Value), asBase64}
	case isSpreadsheetSafe(e.Key) && isSpreadsheetSafe(e.Value):
		return []string{e.Key, e.Value, ""}
	}
	return []string{encodeCell(e.Key), encodeCell(e.Value), asJSON}
}

func base64Cell(bytes string) string {
	return encodeCell(base64.StdEncoding.EncodeToString([]byte(bytes)))
}

// encodeCell returns the cell for a text, in a row that has an encoding. A text that a spreadsheet would change, or
// that begins with a quotation mark, becomes a JSON string.
func encodeCell(text string) string {
	if isSpreadsheetSafe(text) && !strings.HasPrefix(text, `"`) {
		return text
	}
	cell := strings.TrimSuffix(string(jsonLine(text)), "\n")
	if hasSplitFormula(text) {
		cell = escapeSeparators.Replace(cell)
	}
	return cell
}

// splitFormula matches text that a spreadsheet would treat as a formula if it split cells at a separator other than the
// comma. CSV quoting does not help, because that spreadsheet sees the quotation marks in the middle of a cell. So
// escapeSeparators escapes ; and |. JSON already escapes tabs and line feeds.
var (
	splitFormula     = regexp.MustCompile(`[;|\t\n][\s"]*[=+\-@]`)
	escapeSeparators = strings.NewReplacer(";", `\u003b`, "|", `\u007c`)
)

// hasSplitFormula skips the slow regular expression for a text without a separator.
func hasSplitFormula(text string) bool {
	return strings.ContainsAny(text, ";|\t\n") && splitFormula.MatchString(text)
}

// These match text that spreadsheets change: numbers that they reformat, dates, times and truth values.
var (
	wholeNumber = regexp.MustCompile(`^(?:0|-?[1-9][0-9]{0,14})$`)
	numberLike  = regexp.MustCompile(`(?i)^[\p{Sc}0-9\s.,:;/%()'’e+-]*(?:(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]{0,6})?[0-9\s.,:/-]*$`)
	timeLike    = regexp.MustCompile(`(?i)^[0-9:.]+\s*[ap]\.?m?\.?$`)
)

// isSpreadsheetSafe reports whether a spreadsheet shows and saves a text unchanged.
func isSpreadsheetSafe(text string) bool {
	if text == "" || wholeNumber.MatchString(text) {
		return true
	}
	switch {
	case strings.ContainsRune("=+-@", rune(text[0])), hasSplitFormula(text): // a formula
		return false
	case strings.EqualFold(text, "true"), strings.EqualFold(text, "false"):
		return false
	case strings.TrimSpace(text) != text:
		return false
	case strings.ContainsFunc(text, func(r rune) bool { return plaintext.IsControl(r) && r != '\n' && r != '\t' }):
		return false
	}
	return !strings.ContainsAny(text, "0123456789") || !numberLike.MatchString(text) && !timeLike.MatchString(text)
}

// LooksLikeExport reports whether a file begins like the output of a Writer. It reads no further than the first key.
func LooksLikeExport(in io.Reader) bool {
	body := bufio.NewReader(in)
	head, _ := body.Peek(len(numberedHeader))
	if string(head) == numberedHeader || strings.HasPrefix(string(head), plainHeader) || string(head) == "\n" {
		return true
	}
	if !strings.HasPrefix(string(head), `{"key":"`) && !strings.HasPrefix(string(head), `{"key_base64":"`) {
		return false
	}
	_, err := newJSONReader(body, JSONLines).next()
	return err == nil
}
