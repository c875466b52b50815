package wal_test

import (
	"bytes"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// A journal consists of segment files, and each Sync writes one batch of records. The next segment is prepared ahead of
// time, and a roll switches to it. smallOptions selects segments of eight sectors. segment(n) is the name of segment n,
// and a dirImage maps the names of a directory's files to their content.

// Each case lists the record sizes of its batches. A sector holds 504 bytes of body, a batch header takes 40, and a
// record's framing takes 9.
func TestOpenReplaysSyncedRecords(t *testing.T) {
	cases := map[string][][]int{
		"nothing":                    {},
		"one empty record":           {{0}},
		"many records in a batch":    {{1, 0, 3, 500, 2}},
		"a body filled to the brim":  {{504 - 40 - 9}, {1008 - 40 - 9}, {504 - 40 - 9 + 1}},
		"a record over two sectors":  {{700}, {700}},
		"rolls":                      {{900}, {900}, {900}, {900}, {900}, {900}, {900}, {900}, {900}},
		"a segment filled exactly":   {{6*504 - 49}, {1}, {6*504 - 49}, {6*504 - 49}},
		"larger than a segment":      {{1}, {20_000}, {1}, {9_000, 9_000}, {5}},
		"larger than all, and first": {{50_000}, {1}},
	}
	for name, batches := range cases {
		t.Run(name, func(t *testing.T) {
			disk := memfs.NewWith(dataDir)
			j, want := mustOpen(t, disk, smallOptions(true))
			for i, sizes := range batches {
				want = append(want, syncBatch(t, j, sizes...)...)
				if i%2 == 1 { // Opened again at every other batch.
					testutil.Must(t, j.Close())
					disk.Crash(memfs.Lose)
					var got []string
					j, got = mustOpen(t, disk, smallOptions(false))
					checkRecordsEqual(t, got, want)
				}
			}
			disk.Crash(memfs.Lose)
			_, got := mustOpen(t, disk, smallOptions(false))
			checkRecordsEqual(t, got, want)
		})
	}
}

func TestJournalOnRealDisk(t *testing.T) {
	opts := wal.Options{SegmentBytes: 64 << 10, AllowUnsafeFS: true, Create: true}
	path := filepath.Join(t.TempDir(), "journal")
	var want, got []string
	open := func() *wal.Journal {
		got = nil
		j, err := wal.Open(wal.OS(), path, testBinding, opts, func(kind byte, payload []byte) error {
			got = append(got, formatRecord(kind, payload))
			return nil
		})
		testutil.Must(t, err)
		checkRecordsEqual(t, got, want)
		return j
	}
	j := open()
	for range 3 {
		for range 20 {
			want = append(want, syncBatch(t, j, 3000, 5000)...)
		}
		testutil.Must(t, j.Close())
		j = open()
	}
	if s := j.Stats(); s.Segments < 8 || s.DiskBytes != s.Segments*opts.SegmentBytes {
		t.Errorf("Stats after about 480 kB = %+v, want at least 8 segments of 64 KiB", s)
	}
	testutil.Must(t, j.Close())
}

func TestOpenCreatesJournalOnlyWithCreate(t *testing.T) {
	disk := memfs.New()
	_, _, err := openJournal(disk, smallOptions(false))
	wantDamage(t, err, dataDir)
	testutil.Must(t, disk.Mkdir(dataDir))
	testutil.Must(t, disk.Put(dataDir+"/"+segment(1)+".tmp", []byte("left by a crash")))
	_, _, err = openJournal(disk, smallOptions(false))
	wantDamage(t, err, dataDir)
	if found, err := wal.Exists(disk, dataDir); found || err != nil {
		t.Errorf("Exists without segments: %v, %v", found, err)
	}
	j, _ := mustOpen(t, disk, smallOptions(true))
	testutil.Must(t, j.Close())
	if found, err := wal.Exists(disk, dataDir); !found || err != nil {
		t.Errorf("Exists with a segment: %v, %v", found, err)
	}
	if files := disk.Files(); !slices.Equal(files, []string{dataDir + "/" + segment(1)}) {
		t.Errorf("files = %q, want only segment 1", files)
	}
}

func TestOpenRefusesForeignSegment(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	j, _ := mustOpen(t, disk, smallOptions(true))
	syncBatch(t, j, 1)
	for _, other := range []wal.Binding{{Cluster: testBinding.Cluster, Store: 1},
		{Cluster: paxos.ClusterID{9}, Store: testBinding.Store}} {
		var foreign *wal.ForeignError
		_, err := wal.Open(disk, dataDir, other, smallOptions(true), nil)
		if !errors.As(err, &foreign) || foreign.Have != testBinding || foreign.Want != other {
			t.Errorf("Open = %v, want a ForeignError with both bindings", err)
		}
		if !strings.Contains(err.Error(), "000000000000feed") {
			t.Errorf("%q does not name the store", err)
		}
	}
	if _, err := wal.Open(disk, dataDir, wal.Binding{}, smallOptions(true), nil); err == nil {
		t.Error("Open accepted a zero Binding")
	}
}

func TestReplayErrorNamesFileAndOffset(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	j, _ := mustOpen(t, disk, smallOptions(true))
	syncBatch(t, j, 600, 10)
	before := imageOf(t, disk)
	unknown := errors.New("kind unknown")
	calls := 0
	_, err := wal.Open(disk, dataDir, testBinding, smallOptions(false), func(byte, []byte) error {
		if calls++; calls == 2 {
			return unknown
		}
		return nil
	})
	var at *wal.ReplayError
	// The batch header (40 bytes) and the first record (9+600) fill one sector and 145 bytes of the next.
	if !errors.Is(err, unknown) || !errors.As(err, &at) || at.Offset != 512+512+8+145 || !strings.HasSuffix(at.File, segment(1)) {
		t.Fatalf("Open = %v (%+v), want a ReplayError at the second record", err, at)
	}
	for name, content := range imageOf(t, disk) {
		if !bytes.Equal(content, before[name]) {
			t.Errorf("%s was changed by an Open that failed", name)
		}
	}
}

func TestDropBefore(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	j, _ := mustOpen(t, disk, smallOptions(true))
	kept := map[uint64][]string{}
	for range 12 {
		got := syncBatch(t, j, 1200)
		kept[j.Position().Segment] = append(kept[j.Position().Segment], got...)
	}
	if j.Position().Segment != 6 || j.Position().Batch != 12 {
		t.Fatalf("Position = %+v, want segment 6 and batch 12", j.Position())
	}
	if err := j.DropBefore(7); err == nil {
		t.Error("DropBefore accepted a segment that is not in use yet")
	}
	testutil.Must(t, j.DropBefore(1))
	j.Append(1, []byte("on the way"))
	testutil.Must(t, j.DropBefore(4))
	if s := j.Stats(); s.Segments != 4 || s.DiskBytes != 4*8*512 {
		t.Errorf("Stats = %+v, want four segments: 4, 5, 6 and the prepared 7", s)
	}
	testutil.Must(t, j.DropBefore(3))
	want := slices.Concat(kept[4], kept[5], kept[6], []string{formatRecord(1, []byte("on the way"))})
	disk.Crash(memfs.Lose)
	opts := smallOptions(false)
	var positions []wal.Position
	opts.AtBatch = func(p wal.Position) { positions = append(positions, p) }
	j, got := mustOpen(t, disk, opts)
	checkRecordsEqual(t, got, want)
	if p := positions[0]; p.Segment != 4 || p.Batch != 7 || positions[len(positions)-1] != j.Position() {
		t.Errorf("replayed positions = %+v, want from batch 7 in segment 4 to %+v", positions, j.Position())
	}
	testutil.Must(t, j.DropBefore(6))
	testutil.Must(t, j.DropBefore(6))
	disk.Crash(memfs.Lose)
	if files := disk.Files(); !slices.Equal(files,
		[]string{dataDir + "/" + segment(6), dataDir + "/" + segment(7), dataDir + "/" + segment(8)}) {
		t.Errorf("files = %q, want the segments 6 to 8", files)
	}
}

// If a crash interrupts a drop, any of the dropped segments may remain.
func TestOpenFinishesInterruptedDrop(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	j, _ := mustOpen(t, disk, smallOptions(true))
	for range 7 {
		syncBatch(t, j, 1200)
	}
	before := imageOf(t, disk)
	testutil.Must(t, j.DropBefore(4))
	after := imageOf(t, disk)
	_, want := mustOpen(t, after.disk(t), smallOptions(false))
	for left := range 1 << 3 {
		im := after
		for number := range 3 {
			if left>>number&1 == 1 {
				im = im.with(segment(number+1), before[segment(number+1)])
			}
		}
		disk := im.disk(t)
		_, got := mustOpen(t, disk, smallOptions(false))
		checkRecordsEqual(t, got, want)
		disk.Crash(memfs.Lose)
		if files := imageOf(t, disk); len(files) != len(after) {
			t.Errorf("%03b: %d files are left of %d", left, len(files), len(after))
		}
	}
}

func TestMissingAndMisplacedSegments(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	j, _ := mustOpen(t, disk, smallOptions(true))
	for range 7 {
		syncBatch(t, j, 1200)
	}
	testutil.Must(t, j.DropBefore(2))
	im := imageOf(t, disk) // 2, 3 and 4 hold batches, 5 is prepared.
	syncBatch(t, j, 10)
	later := imageOf(t, disk)
	cases := []struct {
		name string
		im   dirImage
		file string
	}{
		{"the first is missing", im.with(segment(2), nil), segment(2)},
		{"one in the middle is missing", im.with(segment(3), nil), segment(3)},
		{"the last is missing", im.with(segment(5), nil).with(segment(4), nil), "is missing"},
		{"the announced next one is missing", later.with(segment(5), nil), segment(5)},
		{"only the prepared one is left", dirImage{segment(5): im[segment(5)]}, segment(4)},
		{"one has the name of another", im.with(segment(3), im[segment(4)]), segment(3)},
		{"one is there twice", im.with(segment(6), im[segment(4)]), segment(6)},
		{"a prepared one is in the middle", im.with(segment(5), nil).with(segment(4), im[segment(5)]), segment(4)},
		{"an empty one too many", later.with(segment(6), emptySegment(t, 6)), segment(5)},
		{"an older state of one", later.with(segment(4), withZeroSector(later[segment(4)], 1)), segment(4)},
		{"no segment's name", im.with("5.wal", im[segment(5)]), "5.wal"},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			_, _, err := openJournal(c.im.disk(t), smallOptions(true))
			wantDamage(t, err, c.file)
		})
	}
}

// emptySegment returns an empty segment with the given number.
func emptySegment(t *testing.T, number int) []byte {
	t.Helper()
	disk := memfs.NewWith(dataDir)
	j, _ := mustOpen(t, disk, smallOptions(true))
	for range number - 1 {
		syncBatch(t, j, 6*504-49)
	}
	return imageOf(t, disk)[segment(number)]
}

func TestOpenDetectsMissingLastSegment(t *testing.T) {
	// The first batch fills segment 1, and was written before segment 2 existed. So the link, an empty batch at the end
	// of segment 1, must name segment 2.
	disk := memfs.NewWith(dataDir)
	j, _ := mustOpen(t, disk, smallOptions(true))
	syncBatch(t, j, 6*504-49)
	syncBatch(t, j, 9000)
	im := imageOf(t, disk).with(segment(3), nil)
	if _, got := mustOpen(t, im.disk(t), smallOptions(false)); len(got) != 2 {
		t.Errorf("without the prepared segment: %d records, want 2", len(got))
	}
	_, _, err := openJournal(im.with(segment(2), nil).disk(t), smallOptions(false))
	wantDamage(t, err, segment(2))
}

func TestStats(t *testing.T) {
	now := time.Unix(0, 0)
	opts := smallOptions(true)
	opts.Now = func() time.Time { now = now.Add(time.Millisecond); return now }
	var syncedCounts []int
	opts.Synced = func(records int, took time.Duration) {
		if took != time.Millisecond {
			t.Errorf("Synced reported %v, want 1ms", took)
		}
		syncedCounts = append(syncedCounts, records)
	}
	j, _ := mustOpen(t, memfs.NewWith(dataDir), opts)
	syncBatch(t, j, 1, 1)
	testutil.Must(t, j.Sync()) // Nothing to write.
	syncBatch(t, j, 600)
	want := wal.Stats{DiskBytes: 2 * 4096, Segments: 2, WrittenBytes: 3 * 512, Records: 3, Syncs: 2,
		LastSync: time.Millisecond}
	if got := j.Stats(); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if !slices.Equal(syncedCounts, []int{2, 1}) {
		t.Errorf("Synced reported %v records, want [2 1]", syncedCounts)
	}
}

func TestOptionsAreChecked(t *testing.T) {
	for _, size := range []int64{-512, 512, 1536, 4095} {
		if _, _, err := openJournal(memfs.NewWith(dataDir), wal.Options{SegmentBytes: size, Create: true}); err == nil {
			t.Errorf("segments of %d bytes were accepted", size)
		}
	}
}

func TestClosedJournalReturnsErrClosed(t *testing.T) {
	j, _ := mustOpen(t, memfs.NewWith(dataDir), smallOptions(true))
	j.Append(1, nil)
	testutil.Must(t, j.Close())
	j.Append(1, nil)
	for _, err := range []error{j.Sync(), j.DropBefore(2)} {
		if !errors.Is(err, wal.ErrClosed) {
			t.Errorf("got %v, want ErrClosed", err)
		}
	}
	testutil.Must(t, j.Close())
}
