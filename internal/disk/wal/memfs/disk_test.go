package memfs_test

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"testing"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
)

// must fails the test if err is not nil, and otherwise returns v. Use it as must(f())(t), or as must(0, err)(t) for a
// bare error.
func must[T any](v T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func fillAt(t testing.TB, f wal.File, at int, c byte, n int) {
	t.Helper()
	must(f.WriteAt(slices.Repeat([]byte{c}, n), int64(at)))(t)
}

// summarizeSectors condenses a file to the first byte of each sector, '.' for zero.
func summarizeSectors(t testing.TB, d *memfs.Disk, name string) (out string) {
	t.Helper()
	content := must(d.Content(name))(t)
	for at := 0; at < len(content); at += wal.SectorBytes {
		if content[at] == 0 {
			content[at] = '.'
		}
		out += string(content[at])
	}
	return out
}

// crashOutcomes returns the distinct results of observe for all possible outcomes of a crash.
func crashOutcomes(d *memfs.Disk, observe func(*memfs.Disk) string) (all []string) {
	outcomes := 1
	d.Clone().Crash(func(n int) int { outcomes *= n; return 0 })
	for outcome := range outcomes {
		crashed := d.Clone()
		crashed.Crash(func(n int) int { defer func() { outcome /= n }(); return outcome % n })
		all = append(all, observe(crashed))
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func TestUnsyncedSectorsSurviveIndependently(t *testing.T) {
	d := memfs.New()
	f := must(d.Create("/f"))(t)
	fillAt(t, f, 0, 'a', 1024)
	for _, err := range []error{f.Sync(), d.SyncDir("/")} {
		must(0, err)(t)
	}
	fillAt(t, f, 512, 'b', 512)
	fillAt(t, f, 0, 'c', 1024)
	got := crashOutcomes(d, func(d *memfs.Disk) string { return summarizeSectors(t, d, "/f") })
	if want := []string{"aa", "ab", "ac", "ca", "cb", "cc"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	must(0, f.SyncData())(t)
	got = crashOutcomes(d, func(d *memfs.Disk) string { return summarizeSectors(t, d, "/f") })
	if !slices.Equal(got, []string{"cc"}) {
		t.Errorf("outcomes after a sync = %q, want only cc", got)
	}
	fillAt(t, f, 1024, 'd', 512)
	got = crashOutcomes(d, func(d *memfs.Disk) string { return summarizeSectors(t, d, "/f") })
	if want := []string{"cc", "cc.", "ccd"}; !slices.Equal(got, want) {
		t.Errorf("grown: got %q, want %q", got, want)
	}
}

func TestUnsyncedNamesSurviveIndependently(t *testing.T) {
	d := memfs.New()
	must(d.Create("/a"))(t)
	must(0, d.SyncDir("/"))(t)
	must(0, d.Rename("/a", "/b"))(t)
	must(d.Create("/c"))(t)
	got := crashOutcomes(d, func(d *memfs.Disk) string { return fmt.Sprint(d.Files()) })
	if want := []string{"[/a /c]", "[/a]", "[/b /c]", "[/b]"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCrashAtDescribesEachUnsyncedChange(t *testing.T) {
	d := memfs.New()
	must(0, d.Mkdir("/dir"))(t)
	must(0, d.SyncDir("/"))(t)
	f := must(d.Create("/dir/a"))(t)
	must(d.Create("/dir/c"))(t)
	must(0, d.Rename("/dir/a", "/dir/b"))(t)
	must(0, d.Remove("/dir/c"))(t)
	fillAt(t, f, 0, 'a', 600)
	fillAt(t, f, 512, 'b', 10)
	var got []string
	d.CrashAt(func(x memfs.UnsyncedChange) int { got = append(got, fmt.Sprint(x)); return x.N - 1 })
	want := []string{ // kind, number of outcomes, directory, name, old name, sector or size
		"{name 2 /dir a  0}", "{name 2 /dir c  0}", "{name 2 /dir b a 0}", "{name 2 /dir  c 0}",
		"{growth 2 /dir b  600}", "{sector 2 /dir b  0}", "{sector 3 /dir b  1}",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFailedSyncLeavesPagesCleanAndUnwritten(t *testing.T) {
	d := memfs.New()
	f := must(d.Create("/f"))(t)
	fillAt(t, f, 0, 'a', 1024)
	for _, err := range []error{f.Sync(), d.SyncDir("/")} {
		must(0, err)(t)
	}
	fillAt(t, f, 0, 'b', 1024)
	broken := errors.New("broken")
	d.Inject(func(memfs.Op) *memfs.Fault { return &memfs.Fault{Err: broken} })
	if err := f.SyncData(); !errors.Is(err, broken) {
		t.Fatal(err)
	}
	d.Inject(nil)
	fillAt(t, f, 512, 'c', 512)
	must(0, f.Sync())(t)
	if seen := summarizeSectors(t, d, "/f"); seen != "bc" {
		t.Errorf("visible sectors = %s, want bc", seen)
	}
	got := crashOutcomes(d, func(d *memfs.Disk) string { return summarizeSectors(t, d, "/f") })
	if want := []string{"ac", "bc"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	for _, want := range []string{"bc", "ac"} {
		must(0, wal.Forget(f))(t)
		if seen := summarizeSectors(t, d, "/f"); seen != want {
			t.Errorf("sectors after Forget = %s, want %s", seen, want)
		}
		d.EnableEviction()
	}
}

// Writing the same bytes again adds no outcome to a crash, but it makes a sync after a failed one write the sector.
func TestIdenticalWriteAddsNoOutcomeButDirtiesSector(t *testing.T) {
	d := memfs.New()
	f := must(d.Create("/f"))(t)
	fillAt(t, f, 0, 'a', 512)
	for _, err := range []error{f.Sync(), d.SyncDir("/")} {
		must(0, err)(t)
	}
	outcomes := 0
	count := func() int {
		outcomes = 1
		d.Clone().Crash(func(n int) int { outcomes *= n; return 0 })
		return outcomes
	}
	fillAt(t, f, 0, 'a', 512)
	fillAt(t, f, 512, 0, 512)
	if n := count(); n != 2 {
		t.Errorf("an unchanged sector and an appended zero sector: %d outcomes, want 2 (grown or not)", n)
	}
	must(0, f.Sync())(t)
	fillAt(t, f, 0, 'b', 512)
	fillAt(t, f, 0, 'b', 512)
	if n := count(); n != 2 {
		t.Errorf("two identical writes of a sector: %d outcomes, want 2", n)
	}
	d.Inject(func(memfs.Op) *memfs.Fault { return &memfs.Fault{Err: errors.New("broken")} })
	if f.Sync() == nil {
		t.Fatal("the sync did not fail")
	}
	d.Inject(nil)
	must(0, f.Sync())(t)
	got := crashOutcomes(d, func(d *memfs.Disk) string { return summarizeSectors(t, d, "/f") })
	if !slices.Equal(got, []string{"a.", "b."}) {
		t.Errorf("outcomes = %q, want a. and b.: a sync after a failed one must not write the sector", got)
	}
	fillAt(t, f, 0, 'b', 512)
	must(0, f.Sync())(t)
	got = crashOutcomes(d, func(d *memfs.Disk) string { return summarizeSectors(t, d, "/f") })
	if !slices.Equal(got, []string{"b."}) {
		t.Errorf("outcomes after another write and sync = %q, want only b.", got)
	}
}

func TestCloneIsIndependent(t *testing.T) {
	d := memfs.New()
	f := must(d.Create("/f"))(t)
	fillAt(t, f, 0, 'a', 1024)
	for _, err := range []error{f.Sync(), d.SyncDir("/")} {
		must(0, err)(t)
	}
	fillAt(t, f, 512, 'b', 512)
	copied := d.Clone()
	if d.Fingerprint() != copied.Fingerprint() {
		t.Error("a copy has another fingerprint")
	}
	g := must(copied.Open("/f"))(t)
	fillAt(t, f, 0, 'c', 512)
	if d.Fingerprint() == copied.Fingerprint() {
		t.Error("different disks have the same fingerprint")
	}
	fillAt(t, g, 512, 'd', 1024)
	must(0, g.Sync())(t)
	all := func(d *memfs.Disk) []string {
		return crashOutcomes(d, func(d *memfs.Disk) string { return summarizeSectors(t, d, "/f") })
	}
	if got := all(d); summarizeSectors(t, d, "/f") != "cb" || !slices.Equal(got, []string{"aa", "ab", "ca", "cb"}) {
		t.Errorf("the original was affected by its copy: outcomes %q", got)
	}
	if got := all(copied); summarizeSectors(t, copied, "/f") != "add" || !slices.Equal(got, []string{"add"}) {
		t.Errorf("outcomes of the copy = %q, want only add", got)
	}
	copied.Crash(memfs.Lose)
	g = must(copied.Open("/f"))(t)
	fillAt(t, g, 0, 'e', 512)
	copied.Crash(memfs.Lose)
	if got := summarizeSectors(t, copied, "/f"); got != "add" {
		t.Errorf("sectors = %s, want add: the unsynced write must be lost", got)
	}
	before := copied.Fingerprint()
	must(0, copied.Rename("/f", "/g"))(t)
	if now := copied.Fingerprint(); now == before || now != copied.Clone().Fingerprint() {
		t.Error("the fingerprint does not follow the names")
	}
}

func TestKillAndCrashInvalidateOpenFiles(t *testing.T) {
	for name, end := range map[string]func(*memfs.Disk){
		"kill":  (*memfs.Disk).Kill,
		"crash": func(d *memfs.Disk) { d.Crash(memfs.Keep) },
	} {
		d := memfs.New()
		f := must(d.Create("/f"))(t)
		fillAt(t, f, 0, 'a', 512)
		end(d)
		if _, err := f.WriteAt([]byte{1}, 0); !errors.Is(err, fs.ErrClosed) {
			t.Errorf("%s: WriteAt = %v, want ErrClosed", name, err)
		}
		if err := f.Sync(); !errors.Is(err, fs.ErrClosed) {
			t.Errorf("%s: Sync = %v, want ErrClosed", name, err)
		}
		if seen := summarizeSectors(t, d, "/f"); seen != "a" {
			t.Errorf("%s: visible sectors = %s, want a", name, seen)
		}
	}
}

func TestFaultsAndShortWrites(t *testing.T) {
	d := memfs.New()
	f := must(d.Create("/f"))(t)
	broken := errors.New("broken")
	d.Inject(func(op memfs.Op) *memfs.Fault {
		if op.Changes() {
			return &memfs.Fault{Err: broken, Short: op.Size / 2}
		}
		return nil
	})
	if n, err := f.WriteAt(make([]byte, 100), 0); n != 50 || !errors.Is(err, broken) {
		t.Errorf("WriteAt = %d, %v; want 50 and the injected error", n, err)
	}
	if err := d.Mkdir("/x"); !errors.Is(err, broken) {
		t.Errorf("Mkdir = %v, want the injected error", err)
	}
	if _, err := f.ReadAt(make([]byte, 50), 0); err != nil {
		t.Errorf("read: %v", err)
	}
}

func TestNameOperationsReturnStandardErrors(t *testing.T) {
	d := memfs.New()
	must(0, d.Mkdir("/dir"))(t)
	must(d.Create("/dir/f"))(t)
	for name, c := range map[string]struct{ err, want error }{
		"create again":     {errorOf(d.Create("/dir/f")), fs.ErrExist},
		"open missing":     {errorOf(d.Open("/dir/g")), fs.ErrNotExist},
		"open directory":   {errorOf(d.Open("/dir")), fs.ErrNotExist},
		"create nowhere":   {errorOf(d.Create("/no/f")), fs.ErrNotExist},
		"list nowhere":     {errorOf(d.ReadDir("/no")), fs.ErrNotExist},
		"sync nowhere":     {d.SyncDir("/no"), fs.ErrNotExist},
		"remove missing":   {d.Remove("/dir/g"), fs.ErrNotExist},
		"remove directory": {d.Remove("/dir"), fs.ErrInvalid},
		"rename missing":   {d.Rename("/dir/g", "/dir/h"), fs.ErrNotExist},
		"rename elsewhere": {d.Rename("/dir/f", "/f"), fs.ErrInvalid},
		"mkdir again":      {d.Mkdir("/dir"), fs.ErrExist},
		"mkdir the root":   {d.Mkdir("/"), fs.ErrInvalid},
	} {
		if !errors.Is(c.err, c.want) {
			t.Errorf("%s: got %v, want %v", name, c.err, c.want)
		}
	}
	if names := must(d.ReadDir("dir"))(t); !slices.Equal(names, []string{"f"}) {
		t.Errorf("ReadDir = %q, want only f", names)
	}
}

func errorOf[T any](_ T, err error) error { return err }
