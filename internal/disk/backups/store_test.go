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

func testStoreAndRead(t *testing.T, place testPlace) {
	content := backupOf(t, testCluster, 7, 20<<20) // more than one part of an upload
	writer := beginBackup(t.Context(), t, place, "first", []byte("what a learner sent before it failed"))
	to, err := writer.Begin(t.Context(), backups.NameOf(testCluster, noon.Add(1500*time.Millisecond)), 0)
	testutil.Must(t, err)
	_, err = to.Write(content)
	testutil.Must(t, err)
	e, err := writer.Store(nil)
	testutil.Must(t, err)
	writer.Discard()
	want := backups.Entry{Name: "paxos-01020300000000000000000000000000-20261223T120001.500Z.backup",
		Size: int64(len(content))}
	if e != want || !bytes.Equal(place.read(t, e.Name), content) {
		t.Errorf("stored %+v, want %+v with the written content", e, want)
	}
	if got := listNames(t, place); !cmp.Equal(got, []string{want.Name}) {
		t.Errorf("files = %q, want only the backup", got)
	}
	address := place.Address(e.Name)
	if address != place.address+"/"+e.Name {
		t.Errorf("Address = %s, want the place's address and the file's name", address)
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
		t.Errorf("Open reports %d bytes and %d were read, want the stored content", f.Size, len(got))
	}
	if _, err := backups.Open(t.Context(), address+"s", backups.S3{}); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("Open of a missing backup = %v, want ErrNotExist", err)
	}
	testutil.Must(t, place.Remove(t.Context(), "nothing"))
}

func testDiscardLeavesNoFile(t *testing.T, place testPlace) {
	t.Setenv("TMPDIR", t.TempDir())
	writer := beginBackup(t.Context(), t, place, "half", make([]byte, 20<<20))
	left, err := os.ReadDir(os.TempDir())
	writer.Discard()
	testutil.Must(t, err)
	if got := listNames(t, place); len(got)+len(left) > 0 {
		t.Errorf("files in the place: %q; temporary files: %v", got, left)
	}
	ctx, stop := context.WithCancel(t.Context())
	writer = beginBackup(ctx, t, place, "whole", backupOf(t, testCluster, 7, 100))
	stop()
	if _, err := writer.Store(nil); !errors.Is(err, context.Canceled) {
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

func testStoreDetectsDamage(t *testing.T, place testPlace) {
	for what, tamper := range map[string]func(*backups.File){
		"cut off": func(f *backups.File) { f.Reader = io.LimitReader(f.Reader, 60) },
		"something else": func(f *backups.File) {
			f.Reader = io.MultiReader(io.LimitReader(f.Reader, 0), bytes.NewReader(make([]byte, f.Size)))
		},
	} {
		writer := beginBackup(t.Context(), t, tamperingPlace{place.Place, tamper}, backups.NameOf(testCluster, noon),
			backupOf(t, testCluster, 7, 100))
		if _, err := writer.Store(nil); err == nil || !strings.Contains(err.Error(), "damaged") {
			t.Errorf("file read back as %s: Store returned %v, want damage", what, err)
		}
		if got := listNames(t, place); len(got) > 0 {
			t.Errorf("file read back as %s was not removed: %q", what, got)
		}
	}
}

// Store verifies a backup by reading it back. If that read fails, the file stays and is listed with a Damage, and
// Newest returns the previous backup.
func testUnreadFileIsUnverified(t *testing.T, place testPlace) {
	good := storeBackup(t, place, testCluster, noon, backupOf(t, testCluster, 7, 100))
	broken := tamperingPlace{place.Place, func(f *backups.File) { f.Reader = iotest.ErrReader(io.ErrUnexpectedEOF) }}
	writer := beginBackup(t.Context(), t, broken, backups.NameOf(testCluster, noon.Add(time.Hour)),
		backupOf(t, testCluster, 8, 100))
	if _, err := writer.Store(nil); err == nil {
		t.Fatal("Store succeeded although reading back failed")
	}
	list, err := backups.Backups(t.Context(), place, testCluster)
	testutil.Must(t, err)
	newest, err := backups.Newest(t.Context(), place, testCluster)
	if err != nil || len(list) != 2 || list[1].Damage == nil || newest.Name != good.Name {
		t.Errorf("Backups = %+v and Newest = %+v, %v; want the second backup unusable", list, newest, err)
	}
}

func TestDirectoryIsCreatedButNotItsParents(t *testing.T) {
	p, err := backups.At(filepath.Join(t.TempDir(), "volume", "kept"), backups.S3{})
	testutil.Must(t, err)
	if err := p.Prepare(t.Context()); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("Prepare without the parent directory = %v, want ErrNotExist", err)
	}
}

func TestPrepareRemovesAbandonedPartialFiles(t *testing.T) {
	place := newDirectoryPlace(t)
	for _, name := range []string{"paxos-1.backup.partial", "paxos-2.backup.partial", "other.partial"} {
		place.write(t, name, []byte("half"))
		if name != "paxos-2.backup.partial" {
			testutil.Must(t, os.Chtimes(place.Address(name), noon.AddDate(-5, 0, 0), noon.AddDate(-5, 0, 0)))
		}
	}
	testutil.Must(t, place.Prepare(t.Context()))
	if got := listNames(t, place); !slices.Equal(got, []string{"other.partial", "paxos-2.backup.partial"}) {
		t.Errorf("files = %q, want all but our own old partial file", got)
	}
}
