//go:build full

package keyfile

import (
	"bytes"
	"strings"
	"testing"
)

// A missing quotation mark would turn the whole file into one cell.
func TestUnterminatedRowIsNotReadIntoMemory(t *testing.T) {
	row := strings.Repeat("a", 1<<20) + "\n"
	endless := bytes.NewReader([]byte("key,value\nb,\"" + strings.Repeat(row, 64)))
	_, err := readEntries(endless, "")
	if err == nil || !strings.Contains(err.Error(), "32 MiB") || endless.Len() < 16<<20 {
		t.Errorf("err = %v with %d bytes unread, want the 32 MiB limit and at least 16 MiB unread",
			err, endless.Len())
	}
}
