package keyfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

var formats = []Format{JSONLines, CSV}

// trickyStrings lists strings that a file format, a decoder or a spreadsheet may change.
var trickyStrings = []string{"", "0", "007", "-5", "-0", "1.0", "1e5", "12E4", "1234567890123456", "=1+1", "+49 30",
	"-x", "@a",
	"TRUE", "false",
	"2024-01-02", "1/2", "10:30", "5 pm", "MARCH1", "2-Sep", "Jan 5, 2024", "€ 5", "50%",
	" a", "a ", "a\n", "\n", "a\nb", "a\r\nb", "\r", "a\tb", "\t",
	`"`, `""`, `"a"`, `say "hi"`, "a,b", "a;b", `\.`, "'x", "a\x00b", "\x1b[31m", "\ufeffa", "\ufffd", "\u2028", "null",
	"{}", "[1]", "json",
	"base64", "key", "value", "encoding", "# a", "sep=,", "ação", "日本", "👨‍🔬", "<b>&amp;"}

func genEntries() *rapid.Generator[[]Entry] {
	text := rapid.OneOf(rapid.SampledFrom(trickyStrings), rapid.String())
	value := rapid.OneOf(text, rapid.Custom(func(t *rapid.T) string {
		return string(rapid.SliceOf(rapid.Byte()).Draw(t, "bytes"))
	}))
	return rapid.SliceOf(rapid.Custom(func(t *rapid.T) Entry {
		key := value.Filter(func(s string) bool { return s != "" }).Draw(t, "key")
		return Entry{Key: key, Value: value.Draw(t, "value")}
	}))
}

func encodeEntries(t testing.TB, format Format, list []Entry) []byte {
	t.Helper()
	var b bytes.Buffer
	var err error
	w := NewWriter(&b, format)
	for _, e := range list {
		err = errors.Join(err, w.Write(e))
	}
	if err = errors.Join(err, w.Flush()); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func readEntries(in io.Reader, format Format) (list []Entry, err error) {
	r, err := NewReader(in, format)
	for err == nil {
		var e Entry
		if e, err = r.Next(); err == nil {
			e.Line = 0
			list = append(list, e)
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return list, err
}

func TestKeysRoundTripThroughAFile(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		list := genEntries().Draw(rt, "entries")
		for _, format := range formats {
			text := encodeEntries(t, format, list)
			for _, givenFormat := range []Format{"", format} {
				got, err := readEntries(bytes.NewReader(text), givenFormat)
				if diff := cmp.Diff(list, got); err != nil || diff != "" && len(list) > 0 {
					rt.Fatalf("%s: %v\n%s\n%q", format, err, diff, text)
				}
			}
		}
	})
}

// A spreadsheet saves a cell unchanged if it treats the cell as text. It does so if the cell begins with a letter or a
// quotation mark.
func TestSpreadsheetDoesNotChangeCells(t *testing.T) {
	for text, want := range map[string]string{
		"green": "green", "42": "42", "-5": "-5", "0": "0", "a/1": "a/1", "config/color": "config/color",
		"10 apples": "10 apples", "may": "may",
		"007": `"007"`, "1.50": `"1.50"`, "1e5": `"1e5"`, "12E4": `"12E4"`, "1234567890123456": `"1234567890123456"`,
		"true": `"true"`, "1,000": `"1,000"`,
		"2024-01-02": `"2024-01-02"`, "10:30": `"10:30"`, "SEPT2": `"SEPT2"`, "2-Jan": `"2-Jan"`, "5 pm": `"5 pm"`,
		"€ 5":  `"€ 5"`,
		"=1+1": `"=1+1"`, "+1": `"+1"`, "-x": `"-x"`, "@SUM(1)": `"@SUM(1)"`, " a": `" a"`, "a\r\nb": `"a\r\nb"`,
		"a\x00": `"a\u0000"`,
	} {
		if got := csvRow(Entry{Key: "k", Value: text}); got[1] != want {
			t.Errorf("%q is written as %q, want %q", text, got[1], want)
		}
	}
	// These bytes are 0123 in base64, a number to a spreadsheet.
	if got := csvRow(Entry{Key: "k", Value: "\xd3\x5d\xb7"}); !slices.Equal(got, []string{"k", `"0123"`, "base64"}) {
		t.Errorf("csvRow = %q, want the base64 value in quotation marks", got)
	}
}

func TestWriterOutputIsPlainJSONLinesAndCSV(t *testing.T) {
	list := []Entry{{Key: "config/color", Value: "green"}, {Key: "config/code", Value: "007"},
		{Key: "config/logo", Value: "\x89PNG"}, {Key: "<a>", Value: ""}}
	for format, want := range map[Format]string{
		JSONLines: `{"key":"config/color","value":"green","first":true}` + "\n" +
			`{"key":"config/code","value":"007"}` + "\n" + `{"key":"config/logo","value_base64":"iVBORw=="}` + "\n" +
			`{"key":"<a>","value":"","last":true}` + "\n",
		CSV: "\ufeffkey,value,encoding,export_row\nconfig/color,green,,row 1\n" +
			"config/code,\"\"\"007\"\"\",json,row 2\nconfig/logo,iVBORw==,base64,row 3\n<a>,,,row 4 of 4\n",
	} {
		if got := string(encodeEntries(t, format, list)); got != want {
			t.Errorf("%s:\n%s\nwant\n%s", format, got, want)
		}
	}
}

// FuzzFile reads arbitrary bytes as a file. Accepted keys must survive being written and read again.
func FuzzFile(f *testing.F) {
	rng := rand.New(rand.NewPCG(1, 2))
	for _, format := range formats {
		var list []Entry
		for i, text := range trickyStrings {
			list = append(list, Entry{Key: fmt.Sprint("k", i, text),
				Value: trickyStrings[rng.IntN(len(trickyStrings))]})
		}
		f.Add(encodeEntries(f, format, list), "")
	}
	for _, x := range invalidFiles {
		f.Add([]byte(x.text), string(x.format))
	}
	f.Fuzz(func(t *testing.T, text []byte, format string) {
		if !slices.Contains([]Format{"", JSONLines, CSV}, Format(format)) {
			return
		}
		list, err := readEntries(bytes.NewReader(text), Format(format))
		if fileErr := (*Error)(nil); err != nil &&
			(!errors.As(err, &fileErr) || fileErr.Detail == "" || fileErr.Hint == "") {
			t.Fatalf("error %v lacks a detail or a hint", err)
		}
		for _, format := range formats {
			again, err := readEntries(bytes.NewReader(encodeEntries(t, format, list)), format)
			if diff := cmp.Diff(list, again, compareKeysAndValues); err != nil || diff != "" && len(list) > 0 {
				t.Fatalf("%s: %v\n%s", format, err, diff)
			}
		}
	})
}

// invalidFiles lists invalid files. want is a substring of the expected error.
var invalidFiles = []struct {
	name   string
	format Format
	text   string
	want   string
}{
	{"no header", "", "a,1\nb,2\n", `line 1: "a,1" is neither JSON nor a row that names the columns`},
	{"no column key", CSV, "value,encoding\n1,\n", "line 1: no row names the columns key and value"},
	{"another column", "", "key,value,Remarks\na,1,ok\n", `line 1: the column "Remarks" is not key, value`},
	{"a duplicate column", "", "\nkey,value,KEY\na,1,ok\n", `line 2: there are two columns "KEY"`},
	{"half a value", "", "key,value,encoding\na,1,\nlogo,iVBORw0K", "line 3: the row ends before its encoding"},
	{"no bytes", "", "", "the file is empty"},
	{"a backup", "", "paxossnp\x01\x00\x00\x00", "it is a backup"},
	{"an unquoted separator", "", "key,value\na,1\nb,1,5\n", `line 3: cell 3, "5", is not in a named column`},
	{"half a row", "", "key,value\na,1\nconf", "line 3: the row ends before its value"},
	{"an unclosed quotation mark", "", "key,value\na,\"1\nb,2\n",
		"line 2: a cell that begins with a quotation mark does not end"},
	{"a lone quotation mark", "", "key,value\na,1\nb,6\" nail\n", "line 3: an unquoted cell contains a quotation mark"},
	{"a space after a key", "", "key,value\na ,1\n", `line 2: the key "a " begins or ends with a space`},
	{"no key", "", "key,value\n,1\n", "line 2: the key is empty"},
	{"an unknown encoding", "", "key,value,encoding\na,1,hex\n",
		`line 2: the encoding "hex" is not json, base64`},
	{"invalid base64", "", "key,value,encoding\na,1,base64\n", "line 2: the encoding is base64: invalid base64"},
	{"Latin-1", "", "key,value\na,ma\xe7\xe3\n", "line 2: cell 2 is not valid UTF-8"},
	{"Latin-1 after a byte order mark", "", "\ufeffkey,value\na,ma\xe7\xe3\n", "line 2: cell 2 is not valid UTF-8"},
	{"UTF-16 without a mark, little endian", "", "k\x00e\x00y\x00", "UTF-16 without a byte order mark"},
	{"UTF-16 without a mark, big endian", JSONLines, "\x00{\x00}", "UTF-16 without a byte order mark"},
	{"UTF-32", "", "\xff\xfe\x00\x00k\x00\x00\x00", "UTF-32"},
	{"CR", "", "key,value\ra,1\r", "line 1: the line ends with a carriage return"},
	{"CR CR LF", CSV, "key,value\r\r\na,1\r\r\n", "line 1: the line ends with a carriage return"},
	{"CR in JSON Lines", "", `{"key":"a","value":"1"}` + "\r" + `{"key":"b","value":"2"}`, "a carriage return"},
	{"a code fence", "", "```csv\nkey,value\na,1\n```\n", "line 4: the row ends before its value"},
	{"an empty file as CSV", CSV, "", "the file is empty"},
	{"a spreadsheet", "", "PK\x03\x04\x14\x00", "it is a ZIP archive"},
	{"gzip", "", "\x1f\x8b\x08", "it is compressed with gzip"},
	{"a comment above JSON", JSONLines, "// exported\n{\"key\":\"a\",\"value\":\"1\"}\n", "line 1: malformed JSON"},
	{"a comma too many", "", "{\"key\":\"a\",\"value\":\"1\"}\n{\"key\":\"b\",\"value\":\"1\",}\n",
		"line 2: malformed JSON"},
	{"a number", "", `{"key":"a","value":1}`, `line 1: field "value" is a JSON number; a string is needed`},
	{"no value", "", `{"key":"a"}`, "line 1: there is no value"},
	{"Consul's HTTP API", "", `[{"LockIndex":0,"Key":"a","Value":"eA=="}]`, "an answer of Consul's HTTP API"},
	{"no key in JSON", "", `{"value":"a"}`, `line 1: there is no field "key"`},
	{"half a line of JSON", "", "{\"key\":\"a\",\"value\":\"1\"}\n{\"key\":\"b\",\"va",
		"line 2: the JSON ends too early"},
	{"half an array", "", "[{\"key\":\"a\",\"value\":\"1\"},\n{\"key\":\"b\"", "line 2: the last key is incomplete"},
	{"etcd's keys without values", "", `{"header":{"revision":5},"kvs":[{"key":"YQ==","create_revision":2}],"count":1}`,
		"line 1: no key has a value"},
	{"half a character of UTF-16", "",
		"\xff\xfe{\x00\"\x00k\x00e\x00y\x00\"\x00:\x00\"\x00\x00\xd8\"\x00,\x00" +
			"\"\x00v\x00a\x00l\x00u\x00e\x00\"\x00:\x00\"\x00\"\x00}\x00",
		"line 1: the UTF-16 text has an invalid character"},
}

func TestAmbiguousInputIsRefusedWithItsLine(t *testing.T) {
	for _, x := range invalidFiles {
		list, err := readEntries(strings.NewReader(x.text), x.format)
		if fileErr := (*Error)(nil); !errors.As(err, &fileErr) || !strings.Contains(err.Error(), x.want) ||
			fileErr.Hint == "" {
			t.Errorf("%s: got error %v and entries %v, want error %q", x.name, err, list, x.want)
		}
	}
}

func TestEtcdDumpOfEmptyValuesHasAWayOut(t *testing.T) {
	const dump, field = `{"kvs":[{%s"key":"YQ==","create_revision":2},{"key":"Yg==","create_revision":3}]}`, `"value":""`
	_, err := countKeys(fmt.Sprintf(dump, ""), false)
	if fileErr, ok := errors.AsType[*Error](err); !ok || !strings.Contains(fileErr.Hint, field) {
		t.Errorf("got %#v, want a hint at %s", err, field)
	}
	if n, err := countKeys(fmt.Sprintf(dump, field+","), false); n != 2 || err != nil {
		t.Errorf("with %s: got %d keys, %v; want 2", field, n, err)
	}
}

func TestExportOfNoKeysIsNotZeroBytes(t *testing.T) {
	for _, format := range formats {
		file := encodeEntries(t, format, nil)
		list, err := readEntries(bytes.NewReader(file), "")
		if len(file) == 0 || len(list) > 0 || err != nil || !LooksLikeExport(bytes.NewReader(file)) {
			t.Errorf("export %q is read as %v, %v; want a valid export without keys", file, list, err)
		}
	}
}
