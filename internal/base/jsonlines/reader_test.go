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
	for name, x := range map[string]struct {
		r     Reader
		text  string
		lines []int // where each object begins
		fails string
	}{
		"lines":                  {Reader{Sized: true}, `{"a":1}` + "\n" + `{"a":2}`, []int{1, 2}, ""},
		"half a line":            {Reader{}, `{"a":1}` + "\n" + `{"a":2}`, []int{1}, "EOF"},
		"an array":               {Reader{}, "\xef\xbb\xbf [\n{\"a\":\n[1]},\n{\"a\":\"]}\"}]\n", []int{2, 4}, ""},
		"several lines":          {Reader{}, "{\n\"a\":1\n}\n{\n\"a\":2}", []int{1, 4}, ""},
		"within an array":        {Reader{Inside: true}, "\n{\"a\":1},{\"a\":2}], \"count\": 3}", []int{2, 2}, ""},
		"an array without end":   {Reader{Inside: true}, `{"a":1},`, []int{1}, "the list of keys is not closed"},
		"an object without end":  {Reader{}, `[{"a":1},{"a"`, []int{1}, "the last key is incomplete"},
		"something else between": {Reader{}, `[{"a":1},7]`, []int{1}, "unexpected '7': each key must"},
		"too long": {Reader{Most: 10}, `{"a":1}` + "\n" + `{"a":"1234567"}` + "\n", []int{1},
			"more than 10 bytes"},
	} {
		r := x.r
		r.In, r.Noun = bufio.NewReader(strings.NewReader(x.text)), "key"
		if r.Most == 0 {
			r.Most = 1 << 10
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
		if !slices.Equal(lines, x.lines) || complete != (x.fails == "") || !strings.Contains(err.Error(), x.fails) {
			t.Errorf("%s: objects in the lines %v, then %q and %v; want %v, %q",
				name, lines, text, err, x.lines, x.fails)
		}
	}
}
