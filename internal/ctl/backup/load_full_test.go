//go:build full

package backup

import (
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"strings"
	"testing"

	"paxos/internal/ctl/cli"
	"paxos/internal/disk/snapshot"
	"paxos/internal/kv"
	"paxos/test/support/testutil"
)

func TestLoaderKeepsValuesOutOfMemory(t *testing.T) {
	const values, valueBytes = 64, 256 << 10
	t.Setenv("TMPDIR", t.TempDir())
	l, importer := quietLoader(t, nil), kv.NewImporter()
	importer.Spill = l.spill
	put := func(key int) {
		testutil.Must(t, importer.Put(kv.KeyValue{Key: fmt.Sprint(key), Create: 2, Mod: 2, Version: 1,
			Value: strings.Repeat(fmt.Sprintf("%8d", key), valueBytes/8)}))
	}
	// Use up the memory that the loader allows for values, so that all further values go to its temporary file.
	for range cli.SpoolAfter / valueBytes {
		put(0)
	}
	before := liveHeap()
	for key := range values {
		put(key)
	}
	state, _ := importer.Finish(3)
	in, out := io.Pipe()
	want, got := crc32.NewIEEE(), crc32.NewIEEE()
	go func() { out.CloseWithError(cli.WriteState(io.MultiWriter(want, out), snapshot.Header{}, state)) }()
	b, err := l.loadStream(t.Context(), "pipe", in)
	testutil.Must(t, err)
	if grown := liveHeap() - before; grown > values*valueBytes/2 {
		t.Errorf("two states with %d bytes of values each take %d bytes", values*valueBytes, grown)
	}
	testutil.Must(t, cli.WriteState(got, snapshot.Header{}, b.state))
	if left, _ := os.ReadDir(os.TempDir()); got.Sum32() != want.Sum32() || len(left) > 0 {
		t.Errorf("the checksum is %x, want %x; files: %v", got.Sum32(), want.Sum32(), left)
	}
	l.close()
	if cli.WriteState(io.Discard, snapshot.Header{}, state) == nil {
		t.Error("WriteState succeeded after the loader closed the file with the values")
	}
}
