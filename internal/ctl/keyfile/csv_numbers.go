package keyfile

import (
	"cmp"
	"hash/maphash"
	"strconv"
	"strings"
)

// numberCell returns the cell of numberColumn for the nth row of an export: "row 5", or "row 6 of 6" for the last row.
// Only that row has the total, because a Writer streams. The word keeps a spreadsheet from formatting the number.
func numberCell(n int, isLast bool) string {
	number := strconv.Itoa(n)
	if isLast {
		return "row " + number + " of " + number
	}
	return "row " + number
}

// parseNumberCell is the inverse of numberCell. n is 0 for any other text.
func parseNumberCell(cell string) (n int, isLast bool) {
	text, hasWord := strings.CutPrefix(strings.ToLower(strings.TrimSpace(cell)), "row ")
	number, total, isLast := strings.Cut(text, " of ")
	parsed, err := strconv.ParseUint(number, 10, 31)
	if !hasWord || err != nil || isLast && total != number {
		return 0, false
	}
	return int(parsed), isLast
}

// rowTally checks that a file has each row of an export once, in any order. It also accepts the rows of several whole
// exports. It adds up hashes of the rows' numbers, so that its memory does not grow with the rows.
type rowTally struct {
	rows           int    // rows with a number
	sum            uint64 // of the hashes of these numbers
	totals         []int  // the numbers of the rows that end an export
	unnumberedLine int    // the line of the first row without a number, or 0
}

var tallySeed = maphash.MakeSeed()

// add counts the row at a line, whose cell of numberColumn is cell.
func (t *rowTally) add(cell string, line int) {
	n, isLast := parseNumberCell(cell)
	if n == 0 {
		t.unnumberedLine = cmp.Or(t.unnumberedLine, line)
		return
	}
	t.rows++
	t.sum += maphash.Comparable(tallySeed, n)
	if isLast {
		t.totals = append(t.totals, n)
	}
}

// check returns an *Error unless the rows are exactly those of whole exports.
func (t *rowTally) check() error {
	var total int64
	for _, n := range t.totals {
		total += int64(n)
	}
	switch {
	case total == 0:
		return newError(0, editedHint, `the export is cut off: its last row is missing, which has "row N of N" in %s`,
			numberColumn)
	case t.unnumberedLine > 0:
		return newError(t.unnumberedLine, editedHint,
			"the row is not from the export, or is cut off: it has no number in %s", numberColumn)
	case total != int64(t.rows):
		return newError(0, editedHint, "the export had %d rows, but the file has %d", total, t.rows)
	}
	var want uint64
	for _, last := range t.totals {
		for n := range last {
			want += maphash.Comparable(tallySeed, n+1)
		}
	}
	if t.sum != want {
		return newError(0, editedHint, "some rows of the export are repeated, and others are missing: see %s",
			numberColumn)
	}
	return nil
}
