package backup

import (
	"bytes"
	"io"
	"runtime"
	"strings"
	"testing"

	"paxos/internal/base/exit"
	"paxos/internal/ctl/cli"
	"paxos/internal/disk/snapshot"
	"paxos/internal/kv"
	"paxos/test/support/testutil"
)

// quietLoader returns a loader that reads standard input from in, and prints nothing.
func quietLoader(t *testing.T, in io.Reader) *loader {
	l := newLoader(&cli.NewEnv(cli.Streams{In: in, Out: io.Discard, Err: io.Discard}, nil).Printer, false)
	t.Cleanup(l.close)
	return l
}

// A root is a learner's snapshot file that only points to the pack files with the keys and values.
func TestRootWithoutItsPacksIsRefusedWithAHint(t *testing.T) {
	var root bytes.Buffer
	testutil.Must(t, cli.WriteState(&root, snapshot.Header{Slot: 1}, strings.NewReader(snapshot.RootMark+"\x01\x00")))
	_, err := quietLoader(t, &root).loadBackup(t.Context(), []string{"-"})
	if _, hint := cli.Describe(err); cli.ExitCode(err) != exit.Usage || !strings.Contains(hint, "whole directory") {
		t.Errorf("error = %v, hint = %q; want a usage error that asks for the whole directory", err, hint)
	}
}

// liveHeap returns the bytes in use after a garbage collection.
func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestValuesDiskMovesAnOldBackupToDisk(t *testing.T) {
	b := &loadedBackup{state: kv.New().View()}
	b.applyValuesFlag(nil, "disk")
	var encoded bytes.Buffer
	_, _ = b.state.(*kv.View).Successor(1).WriteTo(&encoded)
	if view, err := kv.Read(&encoded); err != nil || !view.OnDisk() {
		t.Errorf("the state is not on disk: %v", err)
	}
}
