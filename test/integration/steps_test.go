//go:build full

package integration

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/base/failpoint"
	"paxos/internal/cluster/local"
	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/testutil"
)

// crashLoad is a load whose effects can be counted after crashes. Every write is repeated until it is acknowledged,
// whatever happens to the cluster.
type crashLoad struct {
	c          *cluster
	increments atomic.Int64
	items      []int    // by worker, how many were appended to its list
	puts       []string // by worker, the last value
	longLease  kv.LeaseID

	mu          sync.Mutex
	shortLeases []kv.LeaseID
}

const crashWorkers = 8

func newCrashLoad(c *cluster) *crashLoad {
	l := &crashLoad{c: c, items: make([]int, crashWorkers), puts: make([]string, crashWorkers)}
	ctx := harness.Context(c.t)
	store := c.Store()
	// Make the state larger than one part of a snapshot.
	for n := range 48 {
		_, err := store.Put(ctx, fmt.Sprintf("crash/ballast/%d", n), strings.Repeat("b", 64<<10))
		c.must(err)
	}
	lease, err := store.Grant(ctx, time.Hour)
	c.must(err)
	l.longLease = lease.ID
	_, err = store.Put(ctx, "crash/held", "by a lease of an hour", client.WithLease(l.longLease))
	c.must(err)
	return l
}

func (l *crashLoad) start() *harness.Load {
	load := harness.NewLoad(l.c.t)
	for i := range crashWorkers {
		store := l.c.Store()
		load.Go(func(n int) error {
			ctx, cancel := context.WithTimeout(context.Background(), harness.Patience)
			defer cancel()
			return l.write(ctx, store, i, n)
		})
	}
	return load
}

// write sends one write, and counts it if it is acknowledged.
func (l *crashLoad) write(ctx context.Context, store *client.Client, i, n int) error {
	switch n % 8 {
	case 0, 1, 2:
		_, err := store.Increment(ctx, "crash/counter", 1)
		if err == nil {
			l.increments.Add(1)
		}
		return err
	case 3, 4:
		_, err := store.Append(ctx, fmt.Sprintf("crash/list/%d", i), l.items[i])
		if err == nil {
			l.items[i]++
		}
		return err
	case 5, 6:
		value := fmt.Sprintf("%s%d", strings.Repeat("p", 2000), n)
		_, err := store.Put(ctx, fmt.Sprintf("crash/put/%d", i), value)
		if err == nil {
			l.puts[i] = value
		}
		return err
	}
	if i == 0 {
		return l.compact(ctx, store)
	}
	return l.grantShortLease(ctx, store)
}

// grantShortLease grants a lease that is never renewed, and attaches a key to it.
func (l *crashLoad) grantShortLease(ctx context.Context, store *client.Client) error {
	lease, err := store.Grant(ctx, time.Second)
	if errors.Is(err, client.ErrNotFound) {
		return nil // the lease expired before a retry of the grant was answered
	} else if err != nil {
		return err
	}
	l.mu.Lock()
	l.shortLeases = append(l.shortLeases, lease.ID)
	l.mu.Unlock()
	_, err = store.Put(ctx, leasedKey(lease.ID), "x", client.WithLease(lease.ID))
	if errors.Is(err, client.ErrNotFound) {
		return nil // the lease expired first
	}
	return err
}

func leasedKey(id kv.LeaseID) string { return "crash/leased/" + id.String() }

func (l *crashLoad) compact(ctx context.Context, store *client.Client) error {
	page, err := store.Count(ctx, client.One("crash/counter"))
	if err != nil || page.Revision < 200 {
		return err
	}
	_, err = store.Compact(ctx, uint64(page.Revision-50))
	if errors.Is(err, client.ErrCompacted) {
		return nil // a learner's automatic compaction came first
	}
	return err
}

// checkWrites checks at one learner that each acknowledged write took effect exactly once.
func (l *crashLoad) checkWrites(id paxos.NodeID) {
	t := l.c.t
	t.Helper()
	ctx, store := harness.Context(t), l.c.Store(id)
	counter, err := store.Get(ctx, "crash/counter")
	l.c.must(err)
	if n, err := counter.Int(); err != nil || n != l.increments.Load() {
		t.Errorf("%s: the counter is %d %v; %d increments were acknowledged, and none is under way", id, n, err,
			l.increments.Load())
	}
	for i, n := range l.items {
		var wantItems []string
		for item := range n {
			wantItems = append(wantItems, fmt.Sprint(item))
		}
		list, err := store.Get(ctx, fmt.Sprintf("crash/list/%d", i))
		if expected := "[" + strings.Join(wantItems, ",") + "]"; err != nil || list.Text() != expected {
			t.Errorf("%s: list %d is %.200q %v; %d items were acknowledged", id, i, list.Text(), err, n)
		}
	}
	for i, value := range l.puts {
		got, err := store.Get(ctx, fmt.Sprintf("crash/put/%d", i))
		if err != nil || got.Text() != value {
			t.Errorf("%s: worker %d's key is %.20q… %v", id, i, got.Text(), err)
		}
	}
	lease, err := store.Lease(ctx, l.longLease)
	if err != nil || !slices.Equal(lease.Keys, []string{"crash/held"}) {
		t.Errorf("%s: the one-hour lease = %+v, %v; want it to hold crash/held", id, lease, err)
	}
	if _, err := store.Get(ctx, "crash/held"); err != nil {
		t.Errorf("%s: the key of the one-hour lease is gone: %v", id, err)
	}
}

// awaitLeasesExpired waits until the short leases have expired and their keys are gone, on both learners.
func (l *crashLoad) awaitLeasesExpired() {
	c := l.c
	c.t.Helper()
	for _, id := range c.IDs(paxos.LearnerRole) {
		store := c.Store(id)
		c.Within(3*time.Second, fmt.Sprintf("%d leases are over at %s", len(l.shortLeases), id), func() bool {
			ctx, cancel := context.WithTimeout(context.Background(), testutil.Patience)
			defer cancel()
			leases, err := store.Leases(ctx)
			return err == nil && slices.Equal(leases.Leases, []kv.LeaseID{l.longLease})
		})
		count, err := store.Count(harness.Context(c.t), client.Prefix("crash/leased/"))
		if err != nil || count.Count != 0 {
			c.t.Errorf("%s: %d keys outlived their leases %v", id, count.Count, err)
		}
	}
	l.shortLeases = nil
}

// nodeForStep returns the node that reaches a step (the name of a failpoint), and whether its disk must be emptied
// first. The transfer of a snapshot needs a learner with an empty disk.
func nodeForStep(step string) (id paxos.NodeID, blank bool) {
	switch kind, _, _ := strings.Cut(step, "-"); kind {
	case "truncate":
		return "acceptor1", false
	case "transfer":
		return "learner2", true
	}
	return "learner1", false
}

// withFailpoints is a script that passes a node the failpoint that restartWithFailpoint wrote, for one start. A
// failpoint names a step in the code at which the process kills itself. "$5" is the node's id.
const withFailpoints = `[ ! -e "$5.failpoint" ] || { export ` + failpoint.Variable + `="$(cat "$5.failpoint")"; rm "$5.failpoint"; }
exec "$@"`

// restartWithFailpoint starts a node that will kill itself at the step. Steps for chunks and parts occur several times,
// so the node dies at the second occurrence, which is in the middle.
func (c *cluster) restartWithFailpoint(step string) paxos.NodeID {
	c.t.Helper()
	id, blank := nodeForStep(step)
	c.must(c.Kill(id))
	if blank {
		c.must(os.RemoveAll(c.DataDir(id)))
	}
	action := "kill"
	if strings.HasSuffix(step, "-chunk") || strings.HasSuffix(step, "-write") {
		action = "kill:2"
	}
	c.must(os.WriteFile(filepath.Join(c.Dir(), string(id)+".failpoint"), []byte(step+"="+action), 0o600))
	c.must(c.Start(id))
	return id
}

// All nodes are killed with SIGKILL at each step of a snapshot, a truncation, a compaction, the end of a lease, and the
// transfer of a snapshot. A run tests a third of the steps, chosen by its seed. With PAXOS_LONG it tests all.
func TestAllNodesKilledAtEachStep(t *testing.T) {
	t.Parallel()
	c := startClusterWith(t, local.Options{Program: viaShellScript(withFailpoints),
		Args: []string{"--snapshot-bytes=262144", "--segment-bytes=131072", "--history-revisions=60"}})
	l := newCrashLoad(c)
	began := time.Now()
	// This store keeps its values in memory, so it never reaches the steps of packs. test/release tests those.
	steps := slices.DeleteFunc(slices.Clone(failpoint.Names), func(step string) bool {
		return strings.HasPrefix(step, "pack-")
	})
	if !testutil.Long() {
		// A step takes seconds; each run takes a third of them.
		first := int(testutil.Seed(t) % 3)
		steps = slices.DeleteFunc(slices.Clone(steps),
			func(step string) bool { return slices.Index(failpoint.Names, step)%3 != first })
	}
	for _, step := range steps {
		l.killAllAt(step)
		if t.Failed() {
			t.Fatalf("after %s", step)
		}
	}
	t.Logf("%d steps in %v, %d increments", len(steps), time.Since(began).Round(time.Millisecond), l.increments.Load())
}

// killAllAt lets one node kill itself at step, under load. It then kills and restarts all nodes, and checks the writes.
func (l *crashLoad) killAllAt(step string) {
	c := l.c
	c.t.Helper()
	began := time.Now()
	load := l.start()
	id := c.restartWithFailpoint(step)
	c.Within(5*time.Second, fmt.Sprintf("%s kills itself at %s", id, step), func() bool {
		return c.State(id).Status == local.Stopped
	})
	c.must(c.Kill())
	before := l.increments.Load()
	c.must(c.Start())
	c.Within(5*time.Second, "writes go on after all were killed", func() bool {
		return l.increments.Load() > before+20 || c.t.Failed()
	})
	load.Stop()
	c.Within(5*time.Second, "no process refuses to start", func() bool {
		return !slices.ContainsFunc(c.IDs(""), func(id paxos.NodeID) bool {
			return !c.Get(id, "/health", &client.Health{})
		})
	})
	for _, id := range c.IDs(paxos.LearnerRole) {
		l.checkWrites(id)
	}
	l.awaitLeasesExpired()
	c.AwaitEqualStates()
	c.t.Logf("%s: all nodes restarted, and no write is lost or repeated: %v",
		step, time.Since(began).Round(time.Millisecond))
}
