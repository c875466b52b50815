package auditlog

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"paxos/test/support/testutil"
)

// fakeDisk is an output with space for room more bytes. If stuck is not nil, writes block until it is closed.
type fakeDisk struct {
	strings.Builder
	room  int
	stuck chan struct{}
}

func (d *fakeDisk) Write(b []byte) (int, error) {
	if d.stuck != nil {
		<-d.stuck
	}
	n, _ := d.Builder.Write(b[:min(len(b), d.room)])
	if d.room -= n; n < len(b) {
		return n, syscall.ENOSPC
	}
	return n, nil
}

func (d *fakeDisk) Close() error { return nil }

func TestFullDiskDropsLinesAndCountsThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, warnings := &fakeDisk{room: 5}, 0
		l := New(disk, "client1", func(error) { warnings++ })
		for range 3 {
			l.Record(Entry{Verb: "delete"})
			synctest.Wait()
		}
		disk.room = 1000
		l.Record(Entry{Verb: "put", Keys: []Key{{Key: "a\nb"}}, Verdict: OK})
		testutil.Must(t, l.Close())
		const head = `{"time":"2000-01-01T00:00:00Z","node":"client1",`
		want := head[:5] + "\n" +
			head + `"caller":"","address":"","verb":"put","keys":[{"key":"a\nb"}],"verdict":"ok"}` + "\n" +
			head + `"lost":3}` + "\n"
		if disk.String() != want || warnings != 1 {
			t.Errorf("%d warnings, and\n%swant 1, and\n%s", warnings, disk, want)
		}
	})
}

func TestStuckDiskBlocksNoCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &fakeDisk{room: 4 * maxBuffered, stuck: make(chan struct{})}
		l := New(disk, "client1", func(err error) { t.Error(err) })
		for range 20 {
			l.Record(Entry{Subject: strings.Repeat("s", maxBuffered/16)})
			synctest.Wait()
		}
		if err := l.Close(); err == nil || l.Lost() != 3 { // one line is being written, and 16 are buffered
			t.Errorf("Lost() = %d and Close() = %v, want 3 and a timeout", l.Lost(), err)
		}
		close(disk.stuck)
	})
}

func TestMovedFileIsCreatedAgain(t *testing.T) {
	path := filepath.Join(t.TempDir(), "audit")
	testutil.Must(t, os.WriteFile(path, []byte("1"), 0o600))
	f, err := Open(path)
	testutil.Must(t, err)
	_, err = fmt.Fprint(f, "2")
	testutil.Must(t, err, os.Rename(path, path+".1"))
	_, err = fmt.Fprint(f, "3")
	testutil.Must(t, err, f.Close())
	for name, want := range map[string]string{path + ".1": "12", path: "3"} {
		if got, err := os.ReadFile(name); string(got) != want {
			t.Errorf("%s has %q (%v), want %q", name, got, err, want)
		}
	}
}
