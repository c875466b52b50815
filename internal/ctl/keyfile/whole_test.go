package keyfile

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding/unicode"
	"pgregory.net/rapid"
)

// twelveEntries has rows whose numbers begin with another row's number.
var twelveEntries = append(slices.Clone(sampleEntries), Entry{Key: "w", Value: "1", Leased: true},
	Entry{Key: "x", Value: "2"}, Entry{Key: "y", Value: "3"}, Entry{Key: "z", Value: "007"})

// exportRows returns the header and the rows of a CSV export, as a spreadsheet shows them.
func exportRows(t *testing.T, list []Entry) [][]string {
	t.Helper()
	file := bytes.TrimPrefix(encodeEntries(t, CSV, list), []byte("\ufeff"))
	rows, err := csv.NewReader(bytes.NewReader(file)).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	return rows
}

// countKeys reads a file to its end.
func countKeys(file string, edited bool) (n int, err error) {
	r, err := NewReader(strings.NewReader(file), "")
	if err != nil {
		return 0, err
	}
	for r.Edited = edited; ; n++ {
		if _, err := r.Next(); errors.Is(err, io.EOF) {
			return n, nil
		} else if err != nil {
			return n, err
		}
	}
}

func TestExportIsRefusedWhereverItIsCut(t *testing.T) {
	for _, format := range formats {
		for _, list := range [][]Entry{twelveEntries[:1], twelveEntries} {
			file := string(encodeEntries(t, format, list))
			for end := range len(file) - 1 {
				if n, err := countKeys(file[:end], false); err == nil {
					t.Errorf("%q is read as %d of %d keys", file[:end], n, len(list))
				}
			}
		}
	}
}

func TestCSVExportFromASpreadsheetIsReadOnlyIfWhole(t *testing.T) {
	export := exportRows(t, twelveEntries)
	rapid.Check(t, func(rt *rapid.T) {
		order := rapid.Permutation(export[0]).Draw(rt, "columns")
		var rows [][]string
		for _, row := range slices.Concat(export[:1], rapid.Permutation(export[1:]).Draw(rt, "rows")) {
			var cells []string
			for _, name := range order {
				cells = append(cells, row[slices.Index(export[0], name)])
			}
			rows = append(rows, cells)
		}
		file := formatCSV(rapid.SampledFrom([]rune(",;\t|")).Draw(rt, "separator"), rows)
		if rapid.Bool().Draw(rt, "CR LF") {
			file = withCRLF(file)
		}
		isUTF16 := rapid.Bool().Draw(rt, "UTF-16")
		save := func(text string) string {
			if isUTF16 {
				return utf16(unicode.LittleEndian, unicode.UseBOM, text)
			}
			return text
		}
		if n, err := countKeys(save(file), false); err != nil || n != len(twelveEntries) {
			rt.Fatalf("%q is read as %d keys: %v", file, n, err)
		}
		cut := file[:rapid.IntRange(0, len(strings.TrimRight(file, "\r\n"))-1).Draw(rt, "end")]
		if n, err := countKeys(save(cut), false); err == nil {
			rt.Fatalf("%q is read as %d keys", cut, n)
		}
	})
}

func TestExportWithOtherKeysNeedsEdited(t *testing.T) {
	rows := exportRows(t, twelveEntries)
	join := func(parts ...[][]string) string { return formatCSV(',', slices.Concat(parts...)) }
	added := [][]string{{"new", "1"}}
	lines := strings.SplitAfter(string(encodeEntries(t, JSONLines, twelveEntries)), "\n")
	for _, x := range []struct {
		file string
		keys int
		want string
	}{
		{join(rows[:1]), 0, "its last row is missing"},
		{join(rows[:12]), 11, "its last row is missing"},
		{join(rows[:1], rows[2:]), 11, "had 12 rows, but the file has 11"},
		{join(rows, rows[3:4]), 13, "had 12 rows, but the file has 13"},
		{join(rows[:3], rows[4:5], rows[4:]), 12, "some rows of the export are repeated"},
		{join(rows[:2], added, rows[2:]), 13, "line 3: the row is not from the export"},
		{join(rows[:2], added, rows[3:]), 12, "line 3: the row is not from the export"},
		{"key,value,export_row\ncode,\"\"\"007\"\"\",row 1 of 1\n", 1, "lost its column encoding"},
		{strings.Join(lines[:11], ""), 11, "cut off"},
		{strings.Join(lines[1:], ""), 11, "lost its beginning"},
	} {
		_, err := countKeys(x.file, false)
		if fileErr, ok := errors.AsType[*Error](err); !ok || !strings.Contains(err.Error(), x.want) ||
			!strings.Contains(fileErr.Hint, "--edited") {
			t.Errorf("%q: got %v, want %q and a hint at --edited", x.file, err, x.want)
		}
		if n, err := countKeys(x.file, true); err != nil || n != x.keys {
			t.Errorf("%q, edited: got %d keys, %v; want %d", x.file, n, err, x.keys)
		}
	}
}

func TestCSVExportWithAllItsRowsNeedsNoFlag(t *testing.T) {
	rows := exportRows(t, twelveEntries)
	file := formatCSV(',', rows)
	for text, keys := range map[string]int{
		strings.Replace(file, "green", "blue", 1):                   12,
		strings.TrimSuffix(file, "\n"):                              12,
		strings.ReplaceAll(file, "row", "ROW"):                      12,
		formatQuotedCSV(rows) + ",,,\n":                             12,
		file + formatCSV(',', exportRows(t, twelveEntries[:3])[1:]): 15,
	} {
		if n, err := countKeys(text, false); err != nil || n != keys {
			t.Errorf("%q: got %d keys, %v; want %d", text, n, err, keys)
		}
	}
}

// The files in testdata are what paxosctl of each version has written. They never change.
func TestStoredCSVExportsAreRead(t *testing.T) {
	want := []Entry{{Key: "blob", Value: "\xff\x00\xfe"}, {Key: "code", Value: "007"}, {Key: "color", Value: "green"},
		{Key: "session", Value: "a,\nb", Leased: true}}
	for _, version := range []int{7, 8} {
		file, err := os.ReadFile(fmt.Sprintf("testdata/version%d.csv", version))
		if err != nil {
			t.Fatal(err)
		}
		got, err := readEntries(bytes.NewReader(file), "")
		if diff := cmp.Diff(want, got); err != nil || diff != "" || !LooksLikeExport(bytes.NewReader(file)) {
			t.Errorf("version %d is not read as an export: %v\n%s", version, err, diff)
		}
	}
}
