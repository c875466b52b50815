package backups_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/google/go-cmp/cmp"

	"paxos/internal/disk/backups"
	"paxos/test/support/testutil"
)

// The lower-case tests in this file are run by placeTests, on a directory and on a bucket.
func testStoreAndRead(t *testing.T, w testPlace) {
	content := backupOf(t, testCluster, 7, 20<<20) // more than one part of an upload
	d := beginBackup(t.Context(), t, w, "first", []byte("what a learner sent before it failed"))
	to, err := d.Begin(t.Context(), backups.NameOf(testCluster, noon.Add(1500*time.Millisecond)), 0)
	testutil.Must(t, err)
	_, err = to.Write(content)
	testutil.Must(t, err)
	e, err := d.Store(nil)
	testutil.Must(t, err)
	d.Discard()
	want := backups.Entry{Name: "paxos-01020300000000000000000000000000-20261223T120001.500Z.backup",
		Size: int64(len(content))}
	if e != want || !bytes.Equal(w.read(t, e.Name), content) {
		t.Errorf("stored %+v, want %+v with the written content", e, want)
	}
	if got := listNames(t, w); !cmp.Equal(got, []string{want.Name}) {
		t.Errorf("there are %q", got)
	}
	address := w.Address(e.Name)
	if address != w.address+"/"+e.Name {
		t.Errorf("its address is %s", address)
	}
	f, err := backups.Open(t.Context(), address, backups.S3{})
	testutil.Must(t, err)
	defer f.Close()
	got, err := io.ReadAll(f.Reader)
	testutil.Must(t, err)
	part := make([]byte, 5)
	_, err = f.ReadAt(part, 3)
	testutil.Must(t, err)
	if f.Size != e.Size || !bytes.Equal(got, content) || !bytes.Equal(part, content[3:8]) {
		t.Errorf("it is opened with %d bytes, of which %d are read", f.Size, len(got))
	}
	if _, err := backups.Open(t.Context(), address+"s", backups.S3{}); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a backup that is not there: %v", err)
	}
	testutil.Must(t, w.Remove(t.Context(), "nothing"))
}

func testDiscardLeavesNoFile(t *testing.T, w testPlace) {
	t.Setenv("TMPDIR", t.TempDir())
	d := beginBackup(t.Context(), t, w, "half", make([]byte, 20<<20))
	left, err := os.ReadDir(os.TempDir())
	d.Discard()
	testutil.Must(t, err)
	if got := listNames(t, w); len(got)+len(left) > 0 {
		t.Errorf("files in the place: %q; temporary files: %v", got, left)
	}
	ctx, stop := context.WithCancel(t.Context())
	d = beginBackup(ctx, t, w, "whole", backupOf(t, testCluster, 7, 100))
	stop()
	if _, err := d.Store(nil); !errors.Is(err, context.Canceled) {
		t.Errorf("Store after cancellation: %v, want context.Canceled", err)
	}
}

// tamperingPlace is a place that alters the files that are opened for reading.
type tamperingPlace struct {
	backups.Place
	tamper func(*backups.File)
}

// Open implements backups.Place.
func (l tamperingPlace) Open(ctx context.Context, name string) (*backups.File, error) {
	f, err := l.Place.Open(ctx, name)
	if err == nil {
		l.tamper(f)
	}
	return f, err
}

func testStoreDetectsDamage(t *testing.T, w testPlace) {
	for what, tamper := range map[string]func(*backups.File){
		"cut off": func(f *backups.File) { f.Reader = io.LimitReader(f.Reader, 60) },
		"something else": func(f *backups.File) {
			f.Reader = io.MultiReader(io.LimitReader(f.Reader, 0), bytes.NewReader(make([]byte, f.Size)))
		},
	} {
		d := beginBackup(t.Context(), t, tamperingPlace{w.Place, tamper}, backups.NameOf(testCluster, noon),
			backupOf(t, testCluster, 7, 100))
		if _, err := d.Store(nil); err == nil || !strings.Contains(err.Error(), "damaged") {
			t.Errorf("file read back as %s: Store returned %v, want damage", what, err)
		}
		if got := listNames(t, w); len(got) > 0 {
			t.Errorf("file read back as %s was not removed: %q", what, got)
		}
	}
}

func testUnreadFileIsUnverified(t *testing.T, w testPlace) {
	good := storeBackup(t, w, testCluster, noon, backupOf(t, testCluster, 7, 100))
	broken := tamperingPlace{w.Place, func(f *backups.File) { f.Reader = iotest.ErrReader(io.ErrUnexpectedEOF) }}
	d := beginBackup(t.Context(), t, broken, backups.NameOf(testCluster, noon.Add(time.Hour)),
		backupOf(t, testCluster, 8, 100))
	if _, err := d.Store(nil); err == nil {
		t.Fatal("it is stored without being read back")
	}
	list, err := backups.Backups(t.Context(), w, testCluster)
	testutil.Must(t, err)
	newest, err := backups.Newest(t.Context(), w, testCluster)
	if err != nil || len(list) != 2 || list[1].Damage == nil || newest.Name != good.Name {
		t.Errorf("the list is %+v, and the newest %+v, %v", list, newest, err)
	}
}

func TestDirectoryIsCreatedButNotItsParents(t *testing.T) {
	p, err := backups.At(filepath.Join(t.TempDir(), "volume", "kept"), backups.S3{})
	testutil.Must(t, err)
	if err := p.Prepare(t.Context()); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the volume is not mounted: %v", err)
	}
}

func TestPrepareRemovesAbandonedPartialFiles(t *testing.T) {
	w := newDirectoryPlace(t)
	for _, name := range []string{"paxos-1.backup.partial", "paxos-2.backup.partial", "other.partial"} {
		w.write(t, name, []byte("half"))
		if name != "paxos-2.backup.partial" {
			testutil.Must(t, os.Chtimes(w.Address(name), noon.AddDate(-5, 0, 0), noon.AddDate(-5, 0, 0)))
		}
	}
	testutil.Must(t, w.Prepare(t.Context()))
	if got := listNames(t, w); !slices.Equal(got, []string{"other.partial", "paxos-2.backup.partial"}) {
		t.Errorf("%q are left", got)
	}
}
