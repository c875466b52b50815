package jsonlines_test

import (
	"errors"
	"strings"
	"testing"

	"paxos/internal/base/codec"
	"paxos/internal/base/jsonlines"
)

func TestCheckShapeCountsTheItemsOfAllLists(t *testing.T) {
	for text, items := range map[string]int{
		`{}`: 0, `[ ]`: 0, `[1]`: 1, `[[],[]]`: 2, `{"a":[1,2],"b":[{"c":[3],"d":4}]}`: 4,
		`["a,b]","\",[", "\\", 1]`: 4, `{"a":"[1,2,3]"}`: 0, `["no end,,,`: 1,
	} {
		if err := jsonlines.CheckShape([]byte(text), items); err != nil {
			t.Errorf("CheckShape(%s, %d) = %v, want nil", text, items, err)
		}
		if _, tooMany := errors.AsType[codec.SizeError](jsonlines.CheckShape([]byte(text), items-1)); !tooMany {
			t.Errorf("CheckShape(%s, %d) returned no SizeError", text, items-1)
		}
	}
	for _, text := range []string{strings.Repeat(`{"a":`, 65), "{" + strings.Repeat(`"a":1,`, 64)} {
		if jsonlines.CheckShape([]byte(text), 100) == nil {
			t.Errorf("CheckShape(%.20s…) = nil, want an error for its depth or number of fields", text)
		}
	}
}
