//go:build full

package keyfile

import (
	"bytes"
	"strings"
	"testing"
)

// TestARowWithoutAnEndIsNotReadIntoMemory: a lost quotation mark would make one cell of a whole file.
func TestARowWithoutAnEndIsNotReadIntoMemory(t *testing.T) {
	row := strings.Repeat("a", 1<<20) + "\n"
	endless := bytes.NewReader([]byte("key,value\nb,\"" + strings.Repeat(row, 64)))
	_, err := read(endless, "")
	if err == nil || !strings.Contains(err.Error(), "32 MiB") || endless.Len() < 16<<20 {
		t.Errorf("%v, and %d bytes are left", err, endless.Len())
	}
}
