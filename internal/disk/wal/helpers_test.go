package wal_test

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

const dir = "/data"

var bind = wal.Binding{Cluster: paxos.ClusterID{1, 2, 3}, Store: 0xfeed}

// small returns options for segments of one header and seven sectors.
func small(create bool) wal.Options {
	return wal.Options{SegmentBytes: 8 * wal.SectorBytes, Create: create, Inline: true}
}

// record formats a record for comparisons.
func record(kind byte, payload []byte) string { return fmt.Sprintf("%d:%s", kind, payload) }

// body returns n nonzero bytes that depend on seed.
func body(seed, n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte('a' + (seed*7+i)%26)
	}
	return b
}

func read(fs wal.FS, opts wal.Options) (*wal.Journal, []string, error) {
	var got []string
	j, err := wal.Open(fs, dir, bind, opts, func(kind byte, payload []byte) error {
		got = append(got, record(kind, payload))
		return nil
	})
	return j, got, err
}

func mustOpen(t testing.TB, fs wal.FS, opts wal.Options) (*wal.Journal, []string) {
	t.Helper()
	j, got, err := read(fs, opts)
	if err != nil {
		t.Fatal(err)
	}
	return j, got
}

// put appends and syncs one batch with a record for each size, and returns the records.
func put(t testing.TB, j *wal.Journal, sizes ...int) (all []string) {
	t.Helper()
	for i, n := range sizes {
		seed := int(j.Position().Batch)*31 + i
		kind, payload := byte(seed%5), body(seed, n)
		j.Append(kind, payload)
		all = append(all, record(kind, payload))
	}
	testutil.Must(t, j.Sync())
	return all
}

func same(t testing.TB, got, want []string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Fatalf("got %d records, want %d:\n got %.300q\nwant %.300q", len(got), len(want), got, want)
	}
}

// wantDamage checks that err is a *wal.DamageError whose text names the file.
func wantDamage(t testing.TB, err error, file string) {
	t.Helper()
	var damage *wal.DamageError
	if !errors.As(err, &damage) {
		t.Fatalf("got %v, want damage in %s", err, file)
	}
	for _, part := range []string{file, "is damaged at byte", "must not vote"} {
		if !strings.Contains(err.Error(), part) {
			t.Fatalf("%q does not say %q", err, part)
		}
	}
}

// image maps the names of a directory's files to their content.
type image map[string][]byte

func imageOf(t testing.TB, disk *memfs.Disk) image {
	t.Helper()
	im := image{}
	for _, name := range disk.Files() {
		content, err := disk.Content(name)
		testutil.Must(t, err)
		im[filepath.Base(name)] = content
	}
	return im
}

// with returns a copy of the image with one file replaced, or removed if content is nil.
func (im image) with(name string, content []byte) image {
	out := image{}
	for n, c := range im {
		if n != name {
			out[n] = c
		}
	}
	if content != nil {
		out[name] = content
	}
	return out
}

func (im image) disk(t testing.TB) *memfs.Disk {
	t.Helper()
	disk := memfs.NewWith(dir)
	for name, content := range im {
		testutil.Must(t, disk.Put(filepath.Join(dir, name), content))
	}
	return disk
}

func segment(n int) string { return fmt.Sprintf("%016x.wal", n) }

// zeroed returns a copy of a file in which one sector was never written.
func zeroed(content []byte, sector int) []byte {
	out := bytes.Clone(content)
	clear(out[sector*wal.SectorBytes:][:wal.SectorBytes])
	return out
}
