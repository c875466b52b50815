package backups_test

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"paxos/internal/disk/backups"
	"paxos/internal/disk/snapshot"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

var (
	cluster = paxos.ClusterID{1, 2, 3}
	other   = paxos.ClusterID{9}
	noon    = time.Date(2026, 12, 23, 12, 0, 0, 0, time.UTC)
)

// world is a backup place, with direct access to its files that bypasses the package.
type world struct {
	backups.Place
	address string
	write   func(t *testing.T, name string, content []byte)
	read    func(t *testing.T, name string) []byte
}

// placeTests run on both directories and buckets.
var placeTests = []struct {
	name string
	test func(t *testing.T, w world)
}{
	{"what is stored is there as it was", storesAndReads},
	{"a draft that is given up leaves nothing", leavesNothing},
	{"what is damaged on the way is not kept", noticesDamage},
	{"what cannot be read back is listed as unverified", flagsTheUnread},
	{"old ones are removed", prunes},
	{"the last good one is kept", keepsTheLastGoodOne},
	{"what is not ours stays", leavesOthers},
	{"several that prune leave one", prunesTogether},
}

func TestPlaces(t *testing.T) {
	for _, x := range placeTests {
		t.Run(x.name, func(t *testing.T) { x.test(t, inDirectory(t)) })
	}
}

func inDirectory(t *testing.T) world {
	dir := filepath.Join(t.TempDir(), "kept")
	p, err := backups.At(dir, backups.S3{})
	testutil.Must(t, err)
	return world{p, dir, func(t *testing.T, name string, content []byte) {
		testutil.Must(t, os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}, func(t *testing.T, name string) []byte {
		b, err := os.ReadFile(filepath.Join(dir, name))
		testutil.Must(t, err)
		return b
	}}
}

// state is a state that consists of arbitrary bytes.
type state []byte

func (s state) WriteTo(w io.Writer) (int64, error) { return io.Copy(w, bytes.NewReader(s)) }

// backupOf returns the content of a backup of the given size.
func backupOf(t *testing.T, of paxos.ClusterID, slot paxos.Slot, size int) []byte {
	t.Helper()
	body := make([]byte, size)
	dice := rand.New(rand.NewPCG(uint64(slot), uint64(size)))
	for i := range body {
		body[i] = byte(dice.Uint32())
	}
	var b bytes.Buffer
	_, err := snapshot.Write(&b, snapshot.Header{Cluster: of, Slot: slot}, state(body))
	testutil.Must(t, err)
	return b.Bytes()
}

// stored stores a backup.
func stored(t *testing.T, p backups.Place, of paxos.ClusterID, at time.Time, content []byte) backups.Entry {
	t.Helper()
	e, err := written(t.Context(), t, p, backups.NameOf(of, at), content).Store(nil)
	testutil.Must(t, err)
	return e
}

// written returns a writer with a file that is not stored yet.
func written(ctx context.Context, t *testing.T, p backups.Place, name string, content []byte) *backups.Writer {
	t.Helper()
	w := &backups.Writer{Place: p}
	t.Cleanup(w.Discard)
	testutil.Must(t, p.Prepare(ctx))
	to, err := w.Begin(ctx, name, 0)
	testutil.Must(t, err)
	_, err = to.Write(content)
	testutil.Must(t, err)
	return w
}

func names(t *testing.T, p backups.Place) []string {
	t.Helper()
	list, err := p.List(t.Context(), "")
	testutil.Must(t, err)
	all := []string{}
	for _, e := range list {
		all = append(all, e.Name)
	}
	return all
}
