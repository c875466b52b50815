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
	out         *bufio.Writer
	rows        *csv.Writer // nil for JSON Lines
	hasLine     bool        // only for JSON Lines
	pending     *Entry      // only for JSON Lines: the latest key, which is not written yet
	detector    base64Detector
	hasTextMark bool // a line ends with textMark, which tells a Reader that the values are not base64
}

// NewWriter begins a file. The caller must call Flush after the last key.
func NewWriter(out io.Writer, format Format) (*Writer, error) {
	w := &Writer{out: bufio.NewWriterSize(out, 64<<10)}
	if format != CSV {
		return w, nil
	}
	// Without a byte order mark, Excel assumes one of its legacy encodings.
	if _, err := w.out.WriteString("\ufeff"); err != nil {
		return nil, err
	}
	w.rows = csv.NewWriter(w.out)
	return w, w.rows.Write(columns)
}

// Write adds a key.
func (w *Writer) Write(e Entry) error {
	if w.rows != nil {
		cells := csvRow(e)
		if e.Leased {
			cells[2] = strings.TrimPrefix(cells[2]+"+"+leasedMark, "+")
		}
		return w.rows.Write(cells)
	}
	err := w.writePending(false)
	w.pending = &e
	return err
}

// writePending writes the line of the previous key, now that it is known whether that is the last one. A Reader refuses
// a file whose values all look like base64, because it may be an excerpt of another store's dump. So the first line at
// which the file would look like that gets textMark.
func (w *Writer) writePending(isLast bool) error {
	e := w.pending
	if w.pending = nil; e == nil {
		return nil
	}
	line := struct {
		Key         *string `json:"key,omitempty"`
		KeyBase64   []byte  `json:"key_base64,omitempty"`
		Value       *string `json:"value,omitempty"`
		ValueBase64 []byte  `json:"value_base64,omitempty"`
		exportMarks
	}{Key: &e.Key, exportMarks: exportMarks{Leased: e.Leased, First: !w.hasLine, Last: isLast}}
	if !utf8.ValidString(e.Key) {
		line.Key, line.KeyBase64 = nil, []byte(e.Key)
	}
	if utf8.ValidString(e.Value) {
		line.Value = &e.Value
	} else {
		line.ValueBase64 = []byte(e.Value)
	}
	w.hasLine = true
	text := jsonLine(line)
	if !w.hasTextMark {
		w.detector.add(e)
		if ambiguity, _ := w.detector.ambiguity(); ambiguity != nil && w.detector.mostlyText() {
			text, w.hasTextMark = append(text[:len(text)-1], textMark+"\n"...), true
		}
	}
	_, err := w.out.Write(text)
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
	if w.rows == nil && !w.hasLine {
		w.hasLine = true
		if err := w.out.WriteByte('\n'); err != nil {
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
	header := "\ufeff" + strings.Join(columns, ",") + "\n"
	head, _ := body.Peek(len(header))
	if string(head) == header || string(head) == "\n" {
		return true
	}
	if !strings.HasPrefix(string(head), `{"key":"`) && !strings.HasPrefix(string(head), `{"key_base64":"`) {
		return false
	}
	_, err := newJSONReader(body, JSONLines).next()
	return err == nil
}
