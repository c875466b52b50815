//go:build release

package release

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"paxos/client"
	"paxos/internal/base/sleep"
	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/testutil"
)

// putLog sends puts of distinct values, and remembers the revision of each.
type putLog struct {
	mu   sync.Mutex
	puts map[paxos.Number]testPut
}

func (l *putLog) write(ctx context.Context, store *client.Client, p testPut) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	written, err := store.Put(ctx, p.key, p.value())
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if other, taken := l.puts[paxos.Number(written.Revision)]; taken {
		return fmt.Errorf("both %v and %v have revision %d", other, p, written.Revision)
	}
	l.puts[paxos.Number(written.Revision)] = p
	return nil
}

func (l *putLog) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.puts)
}

// check verifies that a learner's history is exactly the acknowledged puts, and that each key has its latest value.
func (l *putLog) check(t *testing.T, learner *client.Client) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), stepTimeout)
	defer cancel()
	left, latest := len(l.puts), map[string]testPut{}
	for changes, err := range learner.Watch(ctx, client.Prefix("ledger/"), client.WatchFrom(uint64(1))) {
		testutil.Must(t, err)
		p, known := l.puts[changes.Revision]
		if e := changes.Events[0]; !known || e.Key != p.key || e.Text() != p.value() {
			t.Fatalf("revision %d is not %v", changes.Revision, p)
		}
		if left, latest[p.key] = left-1, p; left == 0 {
			break
		}
	}
	for got, err := range learner.Range(ctx, client.Prefix("ledger/")) {
		if testutil.Must(t, err); got.Text() != latest[got.Key].value() {
			t.Fatalf("%s is not %v", got.Key, latest[got.Key])
		}
		delete(latest, got.Key)
	}
	if left > 0 || len(latest) > 0 {
		t.Errorf("%d revisions and %d keys are missing", left, len(latest))
	}
}

// TestUpgradeToPacksLosesNothing upgrades a cluster of the last release and moves its values to disk, under writes.
// Every step ends with a kill, and learner1 also dies at each failpoint of the move. Once its values are in packs, a
// learner writes its snapshots as *.root files instead of *.snapshot. With PAXOS_LONG the store has 100 MB.
func TestUpgradeToPacksLosesNothing(t *testing.T) {
	t.Parallel()
	keys, args := 100, []string{"--snapshot-slots=50", "--snapshot-bytes=1048576", "--segment-bytes=1048576"}
	if testutil.Long() {
		keys, args = 10_000, []string{"--snapshot-slots=500"}
	}
	m := startCluster(t, lastRelease(t),
		local.Options{Args: append(args, "--history-revisions=0", "--history-bytes=0")})
	processes := m.processes()
	began, l, store := time.Now(), &putLog{puts: map[paxos.Number]testPut{}}, m.Store()
	filling, ctx := errgroup.WithContext(t.Context())
	filling.SetLimit(64)
	for n := range keys {
		filling.Go(func() error { return l.write(ctx, store, testPut{fmt.Sprint("ledger/", n), 0, 10 << 10}) })
	}
	testutil.Must(t, filling.Wait())
	load := harness.NewLoad(t)
	for i, store := range m.Stores(4) {
		load.Go(func(n int) error {
			sleep.For(t.Context(), 10*time.Millisecond)
			return l.write(t.Context(), store, testPut{fmt.Sprint("ledger/", (4*n+i)%keys), n + 1, 1 << 10})
		})
	}
	restart := func(after string, ids ...paxos.NodeID) {
		testutil.Must(t, m.Kill(ids...), m.Start(ids...))
		enough := l.count() + 10
		m.Await(stepTimeout, "writes go on after "+after, func() bool {
			return t.Failed() ||
				l.count() > enough && !slices.ContainsFunc(ids, func(id paxos.NodeID) bool {
					return m.whyNotReady(id) != ""
				})
		})
		t.Logf("%v: %d writes after %s", time.Since(began).Round(100*time.Millisecond), l.count(), after)
	}
	for _, id := range processes {
		m.setPrograms(todaysPrograms(t), id)
		restart("the upgrade of "+string(id), id)
	}
	m.Await(stepTimeout, "the version is raised", func() bool {
		v, err := client.NodeClientOf(store).RaiseVersion(t.Context(),
			m.NodesWithRole(paxos.LearnerRole)[0].Address)
		return err == nil && v.Version == paxos.Reads // the newest version
	})
	restart("the raise", processes...)
	for _, step := range []string{"pack-before-sync", "pack-before-dir-sync", "snapshot-before-rename",
		"snapshot-before-dir-sync", "pack-before-sync" /* leaves a stray pack */, "pack-before-delete"} {
		for m.moveValuesToDiskUntil(step); len(m.filesOf("learner1", "*.pack")) == 0; m.moveValuesToDiskUntil(step) {
			m.moveValuesToDiskUntil("pack-before-sync") // the kill hit a snapshot without packs
		}
	}
	restart("the move", processes...)
	m.Await(stepTimeout, "both learners have only roots", func() bool {
		return len(m.filesOf("learner1", "*.snapshot"))+len(m.filesOf("learner2", "*.snapshot")) == 0
	})
	restart("the removal of the last *.snapshot file", processes...)
	load.Stop()
	for _, id := range m.IDs(paxos.LearnerRole) {
		if l.check(t, m.Store(id)); len(m.filesOf(id, "*.root")) == 0 {
			t.Errorf("%s has no root", id)
		}
	}
}
