package wal_test

import (
	"errors"
	"slices"
	"testing"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// FuzzSegments opens a journal of two segments with arbitrary content. Open must refuse it, or replay the same records
// again after another batch is appended.
func FuzzSegments(f *testing.F) {
	disk := memfs.NewWith(dataDir)
	j, _ := mustOpen(f, disk, smallOptions(true))
	syncBatch(f, j, 1, 2, 300)
	one := imageOf(f, disk)
	f.Add(one[segment(1)], []byte{})
	f.Add(one[segment(1)], one[segment(2)])
	syncBatch(f, j, 1200)
	syncBatch(f, j, 1200)
	syncBatch(f, j, 0)
	two := imageOf(f, disk)
	f.Add(two[segment(1)], two[segment(2)])
	f.Add(withZeroSector(two[segment(1)], 4), two[segment(2)])
	f.Add(two[segment(1)], withZeroSector(two[segment(2)], 3))
	f.Add(two[segment(1)], withZeroSector(two[segment(2)], 1))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		disk := memfs.NewWith(dataDir)
		testutil.Must(t, disk.Put(dataDir+"/"+segment(1), first))
		if len(second) > 0 {
			testutil.Must(t, disk.Put(dataDir+"/"+segment(2), second))
		}
		j, got, err := openJournal(disk, smallOptions(false))
		if err != nil {
			var damage *wal.DamageError
			var foreign *wal.ForeignError
			if !errors.As(err, &damage) && !errors.As(err, &foreign) && !errors.As(err, new(*paxos.NewerError)) {
				t.Fatalf("Open = %v, want nil, a DamageError, a ForeignError or a NewerError", err)
			}
			return
		}
		want := append(slices.Clone(got), syncBatch(t, j, 77)...)
		_, got = mustOpen(t, disk, smallOptions(false))
		checkRecordsEqual(t, got, want)
	})
}

// FuzzIdentity reads an identity file with any content.
func FuzzIdentity(f *testing.F) {
	disk := memfs.NewWith(dataDir)
	testutil.Must(f, wal.WriteIdentity(disk, dataDir, sampleIdentity))
	f.Add(imageOf(f, disk)["identity"])
	f.Add(identityFile("{\"format\": 1}\n"))
	f.Add([]byte("crc32c 00000000\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		disk := memfs.NewWith(dataDir)
		testutil.Must(t, disk.Put(dataDir+"/identity", text))
		stored, found, err := wal.ReadIdentity(disk, dataDir)
		if errors.As(err, new(*paxos.NewerError)) {
			return
		}
		if err != nil {
			wantDamage(t, err, "/identity")
			return
		}
		if !found {
			t.Fatal("an existing file is reported as missing")
		}
		testutil.Must(t, wal.WriteIdentity(disk, dataDir, stored))
		if again := imageOf(t, disk)["identity"]; string(again) != string(text) {
			t.Fatalf("%q was read as %q", text, again)
		}
	})
}
