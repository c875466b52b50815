package keyfile

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding/unicode"
)

// sampleRows is a key file as rows of a spreadsheet.
var sampleRows = [][]string{{"key", "value", "encoding"}, {"config/color", "green", ""},
	{"config/greeting", `hello, "world"; hi`, ""}, {"config/code", `"007"`, "json"},
	{"config/blob", "/wD+", "base64"}, {"a", "b\nc", ""}, {"empty", "", ""}, {"n", "42", ""}, {"ação", "maçã", ""}}

// sampleEntries are the entries that sampleRows encodes.
var sampleEntries = []Entry{{Key: "config/color", Value: "green"},
	{Key: "config/greeting", Value: `hello, "world"; hi`},
	{Key: "config/code", Value: "007"},
	{Key: "config/blob", Value: "\xff\x00\xfe"}, {Key: "a", Value: "b\nc"}, {Key: "empty"}, {Key: "n", Value: "42"},
	{Key: "ação", Value: "maçã"}}

func formatCSV(comma rune, rows [][]string) string {
	var b strings.Builder
	w := csv.NewWriter(&b)
	w.Comma = comma
	_ = w.WriteAll(rows)
	return b.String()
}

// formatQuotedCSV returns the rows as CSV, with every cell in quotation marks.
func formatQuotedCSV(rows [][]string) string {
	var b strings.Builder
	for _, row := range rows {
		for i, cell := range row {
			b.WriteString([]string{"", ","}[min(i, 1)] + `"` + strings.ReplaceAll(cell, `"`, `""`) + `"`)
		}
		b.WriteString("\n")
	}
	return b.String()
}

// mapSampleRows returns a copy of sampleRows with f applied to each row.
func mapSampleRows(f func(i int, row []string) []string) [][]string {
	rows := make([][]string, len(sampleRows))
	for i, row := range sampleRows {
		rows[i] = f(i, slices.Clone(row))
	}
	return rows
}

var compareKeysAndValues = cmp.Comparer(func(a, b Entry) bool { return a.Key == b.Key && a.Value == b.Value })

// withCRLF ends the rows of a CSV form of sampleRows with CR LF. The line feed within a cell stays, as Excel saves it.
func withCRLF(text string) string {
	return strings.NewReplacer("b\nc", "b\nc", "\n", "\r\n").Replace(text)
}

func utf16(order unicode.Endianness, mark unicode.BOMPolicy, text string) string {
	b, err := unicode.UTF16(order, mark).NewEncoder().String(text)
	if err != nil {
		panic(err)
	}
	return b
}

func TestReaderAcceptsFilesFromEditorsAndSpreadsheets(t *testing.T) {
	plain := formatCSV(',', sampleRows)
	checkAllReadAsSample(t, map[string]string{
		"unchanged":             plain,
		"semicolons":            formatCSV(';', sampleRows),
		"tabs":                  formatCSV('\t', sampleRows),
		"all cells quoted":      formatQuotedCSV(sampleRows),
		"CR LF":                 withCRLF(plain),
		"two kinds of line end": strings.Replace(plain, "\n", "\r\n", 3),
		"no last line end":      strings.TrimSuffix(plain, "\n"),
		"a byte order mark":     "\ufeff" + plain,
		"UTF-16, little endian": utf16(unicode.LittleEndian, unicode.UseBOM, plain),
		"UTF-16, big endian":    utf16(unicode.BigEndian, unicode.UseBOM, plain),
		"Excel's Unicode text": utf16(unicode.LittleEndian, unicode.UseBOM,
			withCRLF(formatCSV('\t', sampleRows))),
		"empty rows":     strings.Replace(plain, "green,\n", "green,\n\n   \n,,\n", 1) + "\n,,\n\n",
		"a title":        "Keys of the cluster,,\n,,\n" + plain,
		"comments above": "# Exported: 2019-04-02\n# Source: a\n" + plain,
		"sep=":           "sep=,\n" + plain,
		"upper case": formatCSV(',', mapSampleRows(func(i int, row []string) []string {
			if i == 0 {
				return []string{"KEY ", "Value ", " ENCODING"}
			}
			row[2] = strings.ToUpper(row[2])
			return row
		})),
		"reversed columns": formatCSV(',', mapSampleRows(func(_ int, row []string) []string {
			slices.Reverse(row)
			return row
		})),
		"trailing separators": formatCSV(',', mapSampleRows(func(_ int, row []string) []string {
			return append(row, "", "")
		})),
		"an extra column": formatCSV(',', mapSampleRows(func(i int, row []string) []string {
			return append(row, []string{"Remarks", "checked"}[min(i, 1)])
		})),
		"encoding left out where it is empty": formatCSV(',', mapSampleRows(func(i int, row []string) []string {
			if row[2] == "" {
				return row[:2]
			}
			return row
		})),
		"spaces after separators": strings.ReplaceAll(strings.ReplaceAll(plain, ",", ", "), "hello,  ", "hello, "),
	})
}

func TestReaderAcceptsJSONFromEditorsAndOtherPrograms(t *testing.T) {
	lines := string(encodeEntries(t, JSONLines, sampleEntries))
	list := strings.TrimSuffix(strings.ReplaceAll(lines, "}\n", "},\n"), ",\n")
	checkAllReadAsSample(t, map[string]string{
		"JSON Lines":               lines,
		"JSON Lines, CR LF":        strings.ReplaceAll(lines, "\n", "\r\n"),
		"JSON Lines in UTF-16":     utf16(unicode.LittleEndian, unicode.UseBOM, lines),
		"JSON Lines, empty lines":  "\n" + strings.ReplaceAll(lines, "\n", "\n  \n"),
		"commas after the lines":   strings.ReplaceAll(lines, "\n", ",\n"),
		"an array":                 "[" + list + "]\n",
		"as jq writes it":          strings.NewReplacer(`{"`, "{\n  \"", `","`, "\",\n  \"", "}\n", "\n}\n").Replace(lines),
		"paxosctl get -o ndjson":   strings.ReplaceAll(lines, "}\n", `,"create_revision":"5","mod_revision":"7","version":"2","lease":"00000000000000ab"}`+"\n"),
		"paxosctl get -o json":     "{\n  \"keys\": [\n" + list + "],\n\"count\": \"8\"}\n",
		"consul kv export":         consulExport,
		"etcdctl get --prefix '' ": etcdGet,
	})
}

func TestEtcdDumpHasItsRevisionInAnySpellingAndOrder(t *testing.T) {
	const keys = `"kvs":[{"key":"YQ==","mod_revision":5,"lease":0.0,"value":"YQ=="}]`
	for dump, want := range map[string]string{
		`{"header":{"revision":9},` + keys + `}`:               "revision 9, leased false",
		`{"count":1,` + keys + `,"header":{"revision":9}}`:     "revision 9, leased false",
		`{"header":{"revision":"9"},"count":"1",` + keys + `}`: "revision 9, leased false",
		`{"count":1.0,"header":{"revision":9.0},` + keys + `}`: "revision 9, leased false",
		`{"header":{"revision":1.7e+15},` + keys + `}`:         "revision 1700000000000000, leased false",
		`{` + keys + `}`: "revision 5, leased false",
		`{"header":{"revision":"n/a"},` + keys + `}`:                 `the revision "n/a" is not a whole number`,
		`{"header":{"revision":NaN},` + keys + `}`:                   "malformed",
		`{"more":true,` + keys + `}`:                                 "some keys are missing",
		`{"kvs":[{"key":"YQ==","mod_revision":5.5,"value":"YQ=="}]}`: "the revision 5.5 is not a whole number",
	} {
		r, err := NewReader(strings.NewReader(dump), "")
		var e Entry
		if err == nil {
			e, err = r.Next()
		}
		if err == nil {
			_, err = r.Next()
		}
		got := fmt.Sprint(err)
		if errors.Is(err, io.EOF) {
			got = fmt.Sprintf("revision %d, leased %v", r.Revision(), e.Leased)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", dump, got, want)
		}
	}
}

// checkAllReadAsSample checks that each form of the file is read as sampleEntries.
func checkAllReadAsSample(t *testing.T, forms map[string]string) {
	t.Helper()
	for name, text := range forms {
		for _, byteByByte := range []bool{false, true} {
			source := bytes.NewReader([]byte(text))
			got, err := readEntries(source, "")
			if byteByByte { // as a pipe may deliver it
				source.Reset([]byte(text))
				got, err = readEntries(iotest.OneByteReader(source), "")
			}
			if diff := cmp.Diff(sampleEntries, got, compareKeysAndValues); err != nil || diff != "" {
				t.Errorf("%s: %v\n%s\n%q", name, err, diff, text)
				break
			}
		}
	}
}

const (
	consulExport = `[
	{
		"key": "config/color",
		"flags": 0,
		"value": "Z3JlZW4="
	},
	{"key": "config/greeting", "flags": 42, "value": "aGVsbG8sICJ3b3JsZCI7IGhp"},
		{"key": "config/code", "flags": 0, "value": "MDA3"},
	{"key": "config/blob", "flags": 0, "value": "/wD+"}, {"key": "a", "flags": 0, "value": "Ygpj"},
		{"key": "empty", "flags": 0, "value": ""},
	{"key": "n", "flags": 0, "value": "NDI="},
		{"key": "ação", "flags": 0, "value": "bWHDp8Oj", "namespace": "default", "partition": "default"}
]`
	etcdGet = `{"header":{"cluster_id":14841639068965178418,"member_id":10276657743932975437,"revision":9,"raft_term":2},"kvs":[` +
		`{"key":"Y29uZmlnL2NvbG9y","create_revision":2,"mod_revision":2,"version":1,"value":"Z3JlZW4="},` +
		`{"key":"Y29uZmlnL2dyZWV0aW5n","create_revision":3,"mod_revision":3,"version":1,"value":"aGVsbG8sICJ3b3JsZCI7IGhp","lease":7587862094988369415},` +
		`{"key":"Y29uZmlnL2NvZGU=","value":"MDA3"},{"key":"Y29uZmlnL2Jsb2I=","value":"/wD+"},{"key":"YQ==","value":"Ygpj"},{"key":"ZW1wdHk="},` +
		`{"key":"bg==","value":"NDI="},{"key":"YcOnw6Nv","value":"bWHDp8Oj"}],"count":8}` + "\n"
)
