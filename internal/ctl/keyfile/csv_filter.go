package keyfile

import (
	"bufio"
	"fmt"
)

// mostCells bounds a row. Spreadsheets have 16,384 columns.
const mostCells = 1 << 14

// rowFilter stands between a file and encoding/csv, which has two flaws here. It takes 50 bytes for each cell of a row,
// however many there are. And it turns CR LF within a quoted cell into LF, so the filter doubles that CR.
type rowFilter struct {
	in      *bufio.Reader
	comma   byte
	line    int // of the next byte
	cells   int // separators in the present row
	quoted  bool
	doubled bool // the next byte is a CR that was passed on once already
}

// Read implements io.Reader.
func (f *rowFilter) Read(b []byte) (n int, _ error) {
	for ; n < len(b) && (n == 0 || f.in.Buffered() > 0); n++ {
		if f.doubled {
			b[n], f.doubled = '\r', false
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
			f.doubled = len(next) == 1 && next[0] == '\n'
		case c == '\n':
			if f.line++; !f.quoted {
				f.cells = 0
			}
		case c == f.comma && !f.quoted:
			if f.cells++; f.cells >= mostCells {
				return n, &Error{Line: f.line, Detail: fmt.Sprintf("the row has more than %d cells", mostCells),
					Hint: namesHint}
			}
		}
	}
	return n, nil
}
