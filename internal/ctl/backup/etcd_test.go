package backup

import (
	"bytes"
	"crypto/sha256"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/internal/ctl/cli"
	"paxos/internal/disk/etcddb"
	"paxos/internal/kv"
	"paxos/test/support/testutil"
)

// writeEtcdSnapshot writes an empty store in etcd's format, and returns the file's name.
func writeEtcdSnapshot(t *testing.T) string {
	t.Helper()
	var state, content bytes.Buffer
	_, err := kv.New().View().WriteTo(&state)
	testutil.Must(t, err)
	w, err := etcddb.Create(t.Context(), 0)
	testutil.Must(t, err)
	name := filepath.Join(t.TempDir(), "snapshot.db")
	testutil.Must(t, w.Fill(&state, true), w.Copy(func(int64) io.Writer { return &content }), w.Close())
	sum := sha256.Sum256(content.Bytes())
	testutil.Must(t, os.WriteFile(name, append(content.Bytes(), sum[:]...), 0o600))
	return name
}

// A snapshot of etcd holds no time, and the time of its file may be that of a copy.
func TestEtcdSnapshotDoesNotTakeTheTimeOfItsFile(t *testing.T) {
	name, copied := writeEtcdSnapshot(t), time.Date(2001, 2, 3, 4, 5, 6, 0, time.UTC)
	testutil.Must(t, os.Chtimes(name, copied, copied))
	for _, format := range []string{"table", "json"} {
		var out strings.Builder
		cmd := showBackup(&cli.NewEnv(cli.Streams{Out: &out, Err: io.Discard}, nil).Printer)
		cmd.SetArgs([]string{name, "-o", format})
		testutil.Must(t, cmd.ExecuteContext(t.Context()))
		if text := out.String(); !strings.Contains(text, "revision") || strings.Contains(text, "2001-02-03") {
			t.Errorf("show -o %s: want a summary without the file's time, got\n%s", format, text)
		}
	}
	b, err := quietLoader(t, nil).loadBackup(t.Context(), []string{name})
	testutil.Must(t, err)
	if !b.time.IsZero() {
		t.Errorf("restore takes %v as the time of the state", b.time)
	}
}
