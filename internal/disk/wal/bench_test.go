package wal_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"paxos/internal/disk/wal"
	"paxos/test/support/testutil"
)

// BenchmarkSync measures one group commit: records of 256 bytes, and one Sync.
func BenchmarkSync(b *testing.B) {
	for _, records := range []int{1, 32} {
		b.Run(fmt.Sprintf("records=%d", records), func(b *testing.B) {
			opts := wal.Options{Create: true, AllowUnsafeFS: true}
			j, err := wal.Open(wal.OS(), filepath.Join(b.TempDir(), "journal"), testBinding, opts, nil)
			testutil.Must(b, err)
			payload := testPayload(1, 256)
			b.SetBytes(int64(records * len(payload)))
			b.ReportAllocs()
			for b.Loop() {
				for range records {
					j.Append(1, payload)
				}
				testutil.Must(b, j.Sync())
			}
			testutil.Must(b, j.Close())
		})
	}
}

// BenchmarkPages writes 16 MiB of a file, either into newly allocated pages, or into pages that the previous write has
// just freed.
func BenchmarkPages(b *testing.B) {
	piece := make([]byte, wal.DefaultSegmentBytes)
	for _, pages := range []string{"new", "freed"} {
		b.Run(pages, func(b *testing.B) {
			dir, err := os.MkdirTemp(".", "bench-data-") // on a real disk; /tmp may be in memory
			testutil.Must(b, err)
			defer func() { testutil.Must(b, os.RemoveAll(dir)) }()
			f, err := wal.OS().Create(filepath.Join(dir, "pages"))
			testutil.Must(b, err)
			for i := range b.N {
				_, err := f.WriteAt(piece, int64(i*len(piece)))
				testutil.Must(b, err)
				b.StopTimer()
				testutil.Must(b, f.Sync())
				if pages == "freed" {
					testutil.Must(b, wal.Forget(f))
				}
				b.StartTimer()
			}
			b.StopTimer()
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(piece)/4096), "ns/page")
			testutil.Must(b, f.Close())
		})
	}
}

// BenchmarkOpen reads a journal of about 16 MB back.
func BenchmarkOpen(b *testing.B) {
	path := filepath.Join(b.TempDir(), "journal")
	opts := wal.Options{Create: true, AllowUnsafeFS: true}
	skip := func(byte, []byte) error { return nil }
	j, err := wal.Open(wal.OS(), path, testBinding, opts, skip)
	testutil.Must(b, err)
	payload := testPayload(1, 256)
	for range 500 {
		for range 128 {
			j.Append(1, payload)
		}
		testutil.Must(b, j.Sync())
	}
	testutil.Must(b, j.Close())
	b.SetBytes(500 * 128 * 256)
	for b.Loop() {
		j, err := wal.Open(wal.OS(), path, testBinding, opts, skip)
		testutil.Must(b, err)
		testutil.Must(b, j.Close())
	}
}
