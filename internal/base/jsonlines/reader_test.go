package jsonlines

import (
	"bufio"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
)

func TestObjectsAreFoundInAnyLayout(t *testing.T) {
	for name, tc := range map[string]struct {
		r     Reader
		text  string
		lines []int // the line on which each object begins
		// fails is a part of the expected error, or empty if the whole text is valid.
		fails string
	}{
		"lines":                      {Reader{Sized: true}, `{"a":1}` + "\n" + `{"a":2}`, []int{1, 2}, ""},
		"unterminated last line":     {Reader{}, `{"a":1}` + "\n" + `{"a":2}`, []int{1}, "EOF"},
		"an array":                   {Reader{}, "\xef\xbb\xbf [\n{\"a\":\n[1]},\n{\"a\":\"]}\"}]\n", []int{2, 4}, ""},
		"several lines":              {Reader{}, "{\n\"a\":1\n}\n{\n\"a\":2}", []int{1, 4}, ""},
		"within an array":            {Reader{Inside: true}, "\n{\"a\":1},{\"a\":2}], \"count\": 3}", []int{2, 2}, ""},
		"an array without end":       {Reader{Inside: true}, `{"a":1},`, []int{1}, "the list of keys is not closed"},
		"an object without end":      {Reader{}, `[{"a":1},{"a"`, []int{1}, "the last key is incomplete"},
		"item that is not an object": {Reader{}, `[{"a":1},7]`, []int{1}, "unexpected '7': each key must"},
		"too long": {Reader{MaxBytes: 10}, `{"a":1}` + "\n" + `{"a":"1234567"}` + "\n", []int{1},
			"more than 10 bytes"},
	} {
		r := tc.r
		r.In, r.Noun = bufio.NewReader(strings.NewReader(tc.text)), "key"
		if r.MaxBytes == 0 {
			r.MaxBytes = 1 << 10
		}
		var lines []int
		var text []byte
		var err error
		for err == nil {
			if text, err = r.Next(); err == nil && len(text) > 0 {
				lines = append(lines, r.Line())
			}
		}
		complete := errors.Is(err, io.EOF) && len(text) == 0
		if !slices.Equal(lines, tc.lines) || complete != (tc.fails == "") || !strings.Contains(err.Error(), tc.fails) {
			t.Errorf("%s: objects begin on lines %v, rest = %q, err = %v; want lines %v, error %q",
				name, lines, text, err, tc.lines, tc.fails)
		}
	}
}
