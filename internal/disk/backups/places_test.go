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
	testCluster  = paxos.ClusterID{1, 2, 3}
	otherCluster = paxos.ClusterID{9}
	noon         = time.Date(2026, 12, 23, 12, 0, 0, 0, time.UTC)
)

// testPlace is a backup place, with direct access to its files that bypasses the package.
type testPlace struct {
	backups.Place
	address string
	write   func(t *testing.T, name string, content []byte)
	read    func(t *testing.T, name string) []byte
}

// placeTests run on both directories and buckets.
var placeTests = []struct {
	name string
	test func(t *testing.T, w testPlace)
}{
	{"what is stored is there as it was", testStoreAndRead},
	{"a draft that is given up leaves nothing", testDiscardLeavesNoFile},
	{"what is damaged on the way is not kept", testStoreDetectsDamage},
	{"what cannot be read back is listed as unverified", testUnreadFileIsUnverified},
	{"old ones are removed", testPruneRemovesOldBackups},
	{"the last good one is kept", testPruneKeepsLastGoodBackup},
	{"what is not ours stays", testPruneKeepsForeignFiles},
	{"several that prune leave one", testConcurrentPrunesKeepABackup},
}

func TestPlaces(t *testing.T) {
	for _, x := range placeTests {
		t.Run(x.name, func(t *testing.T) { x.test(t, newDirectoryPlace(t)) })
	}
}

func newDirectoryPlace(t *testing.T) testPlace {
	dir := filepath.Join(t.TempDir(), "kept")
	p, err := backups.At(dir, backups.S3{})
	testutil.Must(t, err)
	return testPlace{p, dir, func(t *testing.T, name string, content []byte) {
		testutil.Must(t, os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}, func(t *testing.T, name string) []byte {
		b, err := os.ReadFile(filepath.Join(dir, name))
		testutil.Must(t, err)
		return b
	}}
}

// rawState is a state that consists of arbitrary bytes.
type rawState []byte

func (s rawState) WriteTo(w io.Writer) (int64, error) { return io.Copy(w, bytes.NewReader(s)) }

// backupOf returns the content of a backup whose state is size random bytes.
func backupOf(t *testing.T, clusterID paxos.ClusterID, slot paxos.Slot, size int) []byte {
	t.Helper()
	body := make([]byte, size)
	rng := rand.New(rand.NewPCG(uint64(slot), uint64(size)))
	for i := range body {
		body[i] = byte(rng.Uint32())
	}
	var b bytes.Buffer
	_, err := snapshot.Write(&b, snapshot.Header{Cluster: clusterID, Slot: slot}, rawState(body))
	testutil.Must(t, err)
	return b.Bytes()
}

// storeBackup stores content as a cluster's backup of the given time.
func storeBackup(t *testing.T, p backups.Place, clusterID paxos.ClusterID, at time.Time, content []byte) backups.Entry {
	t.Helper()
	e, err := beginBackup(t.Context(), t, p, backups.NameOf(clusterID, at), content).Store(nil)
	testutil.Must(t, err)
	return e
}

// beginBackup returns a Writer to which content has been written, but not stored yet.
func beginBackup(ctx context.Context, t *testing.T, p backups.Place, name string, content []byte) *backups.Writer {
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

func listNames(t *testing.T, p backups.Place) []string {
	t.Helper()
	list, err := p.List(t.Context(), "")
	testutil.Must(t, err)
	all := []string{}
	for _, e := range list {
		all = append(all, e.Name)
	}
	return all
}
