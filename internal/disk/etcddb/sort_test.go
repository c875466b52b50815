package etcddb

import (
	"bytes"
	"context"
	"errors"
	"runtime"
	"syscall"
	"testing"

	"paxos/internal/kv"
	"paxos/test/support/testutil"
)

func TestSorterSortsChangesAndFreesDiskSpace(t *testing.T) {
	const changes = 2000
	change := func(n int) (key, value []byte) {
		key = append(revisionKey(kv.Revision(n/3), uint64(n)), "t"[:n%2]...)
		if n == 7 { // one value is larger than a batch
			return key, bytes.Repeat(key, BatchBytes/revisionBytes+1)
		}
		return key, bytes.Repeat(key, n%500)
	}
	w, err := Create(t.Context(), 0)
	testutil.Must(t, err)
	for i := range changes { // 7919 is prime, so this adds each change once, out of order
		testutil.Must(t, w.sorter.add(change(i*7919%changes)))
	}
	if runs := w.sorter.runs.Len(); runs < 3 {
		t.Fatalf("only %d runs were written to the file, want at least 3", runs)
	}
	next := 0
	testutil.Must(t, w.sorter.drain(func(key, value []byte) error {
		if wantKey, want := change(next); !bytes.Equal(key, wantKey) || !bytes.Equal(value, want) {
			t.Fatalf("change %d is %x with %d bytes, want %x with %d", next, key, len(value), wantKey, len(want))
		}
		next++
		return nil
	}))
	var stat syscall.Stat_t
	testutil.Must(t, syscall.Fstat(int(w.sorter.file.Fd()), &stat), w.Close())
	if next != changes || runtime.GOOS == "linux" && stat.Blocks*512 > stat.Size/20 {
		t.Errorf("got %d of %d changes, and %d of %d bytes are still allocated; want all, and under 5%%",
			next, changes, stat.Blocks*512, stat.Size)
	}
}

func TestWriterStopsWhenContextIsCanceled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	w, err := Create(ctx, 0)
	cancel()
	testutil.Must(t, err)
	view, _ := kv.NewImporter().Finish(9)
	err = w.Fill(bytes.NewReader(successorState(t, &Database{State: view})), true)
	if !errors.Is(err, context.Canceled) {
		t.Errorf("Fill = %v, want context.Canceled", err)
	}
	testutil.Must(t, w.Close())
}
