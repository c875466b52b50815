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

const dataDir = "/data"

var testBinding = wal.Binding{Cluster: paxos.ClusterID{1, 2, 3}, Store: 0xfeed}

// smallOptions returns options for segments of one header and seven sectors.
func smallOptions(create bool) wal.Options {
	return wal.Options{SegmentBytes: 8 * wal.SectorBytes, Create: create, Inline: true}
}

// formatRecord formats a record for comparisons.
func formatRecord(kind byte, payload []byte) string { return fmt.Sprintf("%d:%s", kind, payload) }

// testPayload returns n nonzero bytes that depend on seed.
func testPayload(seed, n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte('a' + (seed*7+i)%26)
	}
	return b
}

func openJournal(fs wal.FS, opts wal.Options) (*wal.Journal, []string, error) {
	var got []string
	j, err := wal.Open(fs, dataDir, testBinding, opts, func(kind byte, payload []byte) error {
		got = append(got, formatRecord(kind, payload))
		return nil
	})
	return j, got, err
}

func mustOpen(t testing.TB, fs wal.FS, opts wal.Options) (*wal.Journal, []string) {
	t.Helper()
	j, got, err := openJournal(fs, opts)
	if err != nil {
		t.Fatal(err)
	}
	return j, got
}

// syncBatch appends and syncs one batch with a record for each size, and returns the records.
func syncBatch(t testing.TB, j *wal.Journal, sizes ...int) (all []string) {
	t.Helper()
	for i, n := range sizes {
		seed := int(j.Position().Batch)*31 + i
		kind, payload := byte(seed%5), testPayload(seed, n)
		j.Append(kind, payload)
		all = append(all, formatRecord(kind, payload))
	}
	testutil.Must(t, j.Sync())
	return all
}

func checkRecordsEqual(t testing.TB, got, want []string) {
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

// dirImage maps the names of a directory's files to their content.
type dirImage map[string][]byte

func imageOf(t testing.TB, disk *memfs.Disk) dirImage {
	t.Helper()
	im := dirImage{}
	for _, name := range disk.Files() {
		content, err := disk.Content(name)
		testutil.Must(t, err)
		im[filepath.Base(name)] = content
	}
	return im
}

// with returns a copy of the image with one file replaced, or removed if content is nil.
func (im dirImage) with(name string, content []byte) dirImage {
	out := dirImage{}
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

func (im dirImage) disk(t testing.TB) *memfs.Disk {
	t.Helper()
	disk := memfs.NewWith(dataDir)
	for name, content := range im {
		testutil.Must(t, disk.Put(filepath.Join(dataDir, name), content))
	}
	return disk
}

func segment(n int) string { return fmt.Sprintf("%016x.wal", n) }

// withZeroSector returns a copy of a file in which one sector was never written.
func withZeroSector(content []byte, sector int) []byte {
	out := bytes.Clone(content)
	clear(out[sector*wal.SectorBytes:][:wal.SectorBytes])
	return out
}
