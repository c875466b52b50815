package custom

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"paxos/test/support/testutil"
)

func TestCopyToMemoryKeepsTheBytesAndAllocatesThemOnce(t *testing.T) {
	want := make([]byte, 5*maxChunkBytes+1)
	_, _ = rand.NewChaCha8([32]byte{}).Read(want)
	for _, writeBytes := range []int{1000, minChunkBytes, len(want)} {
		var data io.WriterTo
		allocated := testutil.Allocated(func() {
			data = copyToMemory(func(w io.Writer) error {
				for part := range slices.Chunk(want, writeBytes) {
					if n, err := w.Write(part); n != len(part) || err != nil {
						t.Errorf("Write of %d bytes returns %d, %v", len(part), n, err)
					}
				}
				return nil
			})
		})
		if allocated > len(want)+2*maxChunkBytes {
			t.Errorf("writes of %d bytes: %d bytes are allocated for %d", writeBytes, allocated, len(want))
		}
		var got bytes.Buffer
		if n, err := data.WriteTo(&got); err != nil || n != int64(len(want)) || !bytes.Equal(got.Bytes(), want) {
			t.Errorf("writes of %d bytes: WriteTo returns %d, %v, or other bytes", writeBytes, n, err)
		}
		if _, err := data.WriteTo(&stickyWriter{err: io.ErrClosedPipe}); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("WriteTo a failing writer returns %v", err)
		}
	}
}
