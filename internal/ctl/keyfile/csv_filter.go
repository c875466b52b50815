package keyfile

import (
	"bufio"
	"fmt"
)

// maxCells limits the cells of a row. Spreadsheets have 16,384 columns.
const maxCells = 1 << 14

// rowFilter preprocesses a file to work around two flaws of encoding/csv. That package allocates 50 bytes for each cell
// of a row, without a limit, so the filter enforces maxCells. It also turns CR LF within a quoted cell into LF, so the
// filter doubles that CR.
type rowFilter struct {
	in       *bufio.Reader
	comma    byte
	line     int // the line number of the next byte
	cells    int // separators seen in the current row
	quoted   bool
	repeatCR bool // the CR that was just passed on must be passed on once more
}

// Read implements io.Reader.
func (f *rowFilter) Read(b []byte) (n int, _ error) {
	for ; n < len(b) && (n == 0 || f.in.Buffered() > 0); n++ {
		if f.repeatCR {
			b[n], f.repeatCR = '\r', false
			continue
		}
		c, err := f.in.ReadByte()
		if err != nil {
			return n, err
		}
		switch b[n] = c; {
		case c == '"':
			f.quoted = !f.quoted
		case c == '\r' && f.quoted:
			next, _ := f.in.Peek(1)
			f.repeatCR = len(next) == 1 && next[0] == '\n'
		case c == '\n':
			if f.line++; !f.quoted {
				f.cells = 0
			}
		case c == f.comma && !f.quoted:
			if f.cells++; f.cells >= maxCells {
				return n, &Error{Line: f.line, Detail: fmt.Sprintf("the row has more than %d cells", maxCells),
					Hint: headerHint}
			}
		}
	}
	return n, nil
}
