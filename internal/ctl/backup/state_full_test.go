//go:build full

package backup

import (
	"hash/crc32"
	"io"
	"os"
	"strings"
	"testing"

	"paxos/internal/ctl/cli"
	"paxos/internal/disk/snapshot"
	"paxos/test/support/testutil"
)

func TestCustomStateStaysOutOfMemory(t *testing.T) {
	const size = 16 << 20
	dir := t.TempDir()
	t.Setenv("TMPDIR", t.TempDir())
	path, want := writeSnapshot(t, dir, paddingMachine(size).machine().Freeze())
	in, err := os.Open(path)
	testutil.Must(t, err)
	defer func() { _ = in.Close() }()
	var b *loadedBackup
	for _, source := range []string{"-", dir, path} {
		before, got := liveHeap(), crc32.NewIEEE()
		b, err = quietLoader(t, in).loadBackup(t.Context(), []string{source})
		testutil.Must(t, err)
		grown := liveHeap() - before
		testutil.Must(t, cli.WriteState(got, snapshot.Header{Slot: 1}, b.state))
		if left, _ := os.ReadDir(os.TempDir()); got.Sum32() != want || grown > size/2 || len(left) > 0 {
			t.Errorf("%s: checksum = %x, want %x; heap grew by %d bytes; temporary files left: %v", source, got.Sum32(),
				want, grown, left)
		}
	}
	writeSnapshot(t, dir, paddingMachine(1).machine().Freeze())
	if _, err := b.state.WriteTo(io.Discard); err == nil || !strings.Contains(err.Error(), "has changed") {
		t.Errorf("after the file was overwritten: %v", err)
	}
}
