//go:build full

package keyfile_test

import (
	"strings"
	"testing"

	"paxos/test/support/testutil"
)

func TestDecodersRefuseExtremeInputWithLittleMemory(t *testing.T) {
	const size = 3 << 20
	files := testutil.ExtremeJSON(`{"key":"a","value":%s}`, `{"key":"a","value":"","other":%s}`, size)
	files["commas"] = "key,value\n" + strings.Repeat(",", size)
	files["quotes"] = "key,value\n\"" + strings.Repeat(`""`, size/2)
	files["zeros"] = strings.Repeat("\x00", size)
	for name, text := range files {
		testutil.CheckAllocationBound(t, name, len(text), func() {
			if got := readAndDescribe(text, ""); !strings.HasPrefix(got, "refused") {
				t.Errorf("%s: got %.100s, want a refusal", name, got)
			}
		})
	}
}
