package etcd

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"paxos/test/bench/load"
	"paxos/test/bench/system"
)

const (
	// Fillers is the number of callers in Large.Fill.
	Fillers = 8
	// PageKeys is the number of keys in a page of a list.
	PageKeys = 500

	podPrefix = "/registry/pods/"
)

// Large runs the workloads of a large Kubernetes installation over one connection, and checks their results.
type Large struct {
	client   *clientv3.Client
	size     int           // bytes of a value
	replaced []atomic.Bool // for each key, whether Replace has written it
	// ShouldRetry, if not nil, reports whether a write that failed with this error is retried. Fill ignores it and
	// retries every error.
	ShouldRetry func(error) bool
	// Retries counts the writes that failed and were sent again.
	Retries atomic.Int64
	// Slowest is the longest time that a transaction of Fill took, with its retries.
	Slowest time.Duration
}

// NewLarge returns a Large for the given number of keys and size of values. The user must be a gRPC user of this
// package.
func NewLarge(user system.User, keys, size int) *Large {
	return &Large{client: user.(*grpcUser).client(), size: size, replaced: make([]atomic.Bool, keys)}
}

// podKey spreads consecutive numbers over 1,000 namespaces.
func podKey(i int) string { return fmt.Sprintf("%sns-%04d/pod-%09d", podPrefix, i*7919%1000, i) }

// value returns the incompressible bytes that key i should have now.
func (l *Large) value(i int) string {
	var seed [32]byte
	binary.PutVarint(seed[1:], int64(i))
	if l.replaced[i].Load() {
		seed[0] = 1
	}
	value := make([]byte, l.size)
	_, _ = rand.NewChaCha8(seed).Read(value) // never fails
	return string(value)
}

// runConcurrently calls f for 0 to n-1 from several goroutines, until a call fails.
func runConcurrently(n, callers int, f func(int) error) error {
	var next atomic.Int64
	var group errgroup.Group
	for range callers {
		group.Go(func() error {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				if err := f(i); err != nil {
					next.Store(int64(n))
					return err
				}
			}
			return nil
		})
	}
	return group.Wait()
}

// IsStalled reports whether a write failed because the server has stopped applying writes. etcd times out after seven
// seconds, and refuses new writes while 5,000 are waiting to be applied.
func IsStalled(err error) bool {
	return errors.Is(err, rpctypes.ErrTimeout) || errors.Is(err, rpctypes.ErrTimeoutDueToLeaderFail) ||
		errors.Is(err, rpctypes.ErrTooManyRequests)
}

// retryIfStalled retries a write for up to a minute while l.ShouldRetry accepts its error. The write must be safe to
// apply twice.
func retryIfStalled[T any](ctx context.Context, l *Large, write func() (T, error)) (T, error) {
	const pause = 500 * time.Millisecond
	for begun := time.Now(); ; l.Retries.Add(1) {
		done, err := write()
		if l.ShouldRetry == nil || !l.ShouldRetry(err) || time.Since(begun) > time.Minute ||
			load.Wait(ctx, pause) != nil {
			return done, err
		}
	}
}

// Fill writes all keys, in transactions.
func (l *Large) Fill(ctx context.Context) error {
	const maxPuts, maxBytes, maxRetries, pause = 100, 200_000, 60, 500 * time.Millisecond
	keys, batch := len(l.replaced), min(maxPuts, max(1, maxBytes/l.size))
	took := make([]time.Duration, (keys+batch-1)/batch)
	defer func() { l.Slowest = slices.Max(took) }()
	return runConcurrently(len(took), Fillers, func(n int) error {
		var puts []clientv3.Op
		for i := n * batch; i < min((n+1)*batch, keys); i++ {
			puts = append(puts, clientv3.OpPut(podKey(i), l.value(i)))
		}
		for try, begun := 0, time.Now(); ; try++ {
			_, err := l.client.Txn(ctx).Then(puts...).Commit()
			if took[n] = time.Since(begun); err == nil || try == maxRetries || load.Wait(ctx, pause) != nil {
				return err
			}
			l.Retries.Add(1)
		}
	})
}

// Check reads n random keys back, over the connection of another user.
func (l *Large) Check(ctx context.Context, user system.User, n int) error {
	for range n {
		i := rand.IntN(len(l.replaced))
		value, err := user.Get(ctx, podKey(i))
		if err != nil {
			return fmt.Errorf("read %s: %w", podKey(i), err)
		}
		if string(value) != l.value(i) {
			return fmt.Errorf("%s does not have its acknowledged value", podKey(i))
		}
	}
	return nil
}

// List reads the first pages at one revision, as a kube-apiserver does. It returns each page's latency in milliseconds.
func (l *Large) List(ctx context.Context, pages int) (took []float64, _ error) {
	return l.list(ctx, pages, func(int) error { return nil })
}

// list calls afterPage with the number of each page that it has read.
func (l *Large) list(ctx context.Context, pages int, afterPage func(int) error) (took []float64, _ error) {
	from, end, revision := podPrefix, clientv3.WithRange(clientv3.GetPrefixRangeEnd(podPrefix)), int64(0)
	for page := range pages {
		begun := time.Now()
		got, err := l.client.Get(ctx, from, end, clientv3.WithLimit(PageKeys), clientv3.WithRev(revision))
		if err != nil {
			return nil, err
		}
		took = append(took, 1000*time.Since(begun).Seconds())
		if left := len(l.replaced) - page*PageKeys; int(got.Count) != left || len(got.Kvs) != PageKeys {
			return nil, fmt.Errorf("page %d has %d of %d keys, not %d of %d",
				page, len(got.Kvs), got.Count, PageKeys, left)
		}
		from = string(got.Kvs[PageKeys-1].Key) + "\x00"
		if revision == 0 {
			revision = got.Header.Revision
		}
		if err := afterPage(page); err != nil {
			return nil, err
		}
	}
	return took, nil
}

// ReadPage reads a page that begins at a random key.
func (l *Large) ReadPage(ctx context.Context) error {
	from := podKey(rand.IntN(len(l.replaced)))
	_, err := l.client.Get(ctx, from, clientv3.WithFromKey(), clientv3.WithLimit(PageKeys))
	return err
}

// Watch puts one key repeatedly. Each put waits until all watchers have received the previous put.
func (l *Large) Watch(ctx context.Context, watchers, puts int) error {
	const key = "watched"
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watches := make([]clientv3.WatchChan, watchers)
	for i := range watches {
		watches[i] = l.client.Watch(ctx, key, clientv3.WithCreatedNotify())
		if got := <-watches[i]; !got.Created {
			return errors.Join(fmt.Errorf("watcher %d was not created", i), got.Err(), ctx.Err())
		}
	}
	for n := range puts {
		value := strconv.Itoa(n)
		if _, err := l.client.Put(ctx, key, value); err != nil {
			return err
		}
		for i, watch := range watches {
			if got := <-watch; len(got.Events) != 1 || string(got.Events[0].Kv.Value) != value {
				return errors.Join(fmt.Errorf("watcher %d got %v for put %d", i, got.Events, n), got.Err(), ctx.Err())
			}
		}
	}
	return nil
}

// leaseCallers is the number of callers that grant or renew leases at once.
const leaseCallers = 64

// Leases lists the ids of leases.
type Leases []clientv3.LeaseID

// Grant grants this many leases.
func (l *Large) Grant(ctx context.Context, leases int, ttl time.Duration) (Leases, error) {
	ids := make([]clientv3.LeaseID, leases)
	return ids, runConcurrently(leases, leaseCallers, func(i int) error {
		lease, err := l.client.Grant(ctx, int64(ttl.Seconds()))
		if err == nil {
			ids[i] = lease.ID
		}
		return err
	})
}

// RenewLeases grants leases, and renews each of them the given number of times.
func (l *Large) RenewLeases(ctx context.Context, leases, renewals int) error {
	ids, err := l.Grant(ctx, leases, time.Hour)
	if err != nil {
		return err
	}
	return runConcurrently(renewals*leases, leaseCallers, func(i int) error {
		_, err := l.client.KeepAliveOnce(ctx, ids[i%leases])
		return err
	})
}

// Replace sends conditional puts for random keys, and compacts the history as it goes.
func (l *Large) Replace(ctx context.Context, puts int) error {
	const callers, compactEvery, keptRevisions = 32, 20_000, 1000
	return runConcurrently(puts, callers, func(n int) error {
		i := rand.IntN(len(l.replaced))
		l.replaced[i].Store(true)
		exists := clientv3.Compare(clientv3.ModRevision(podKey(i)), ">", 0)
		done, err := retryIfStalled(ctx, l, func() (*clientv3.TxnResponse, error) {
			return l.client.Txn(ctx).If(exists).Then(clientv3.OpPut(podKey(i), l.value(i))).Commit()
		})
		switch {
		case err != nil:
			return err
		case !done.Succeeded:
			return fmt.Errorf("%s: %w", podKey(i), system.ErrMissing)
		case (n+1)%compactEvery != 0:
			return nil
		}
		return l.compact(ctx, done.Header.Revision-keptRevisions)
	})
}

func (l *Large) compact(ctx context.Context, revision int64) error {
	_, err := retryIfStalled(ctx, l, func() (*clientv3.CompactResponse, error) {
		return l.client.Compact(ctx, revision)
	})
	if errors.Is(err, rpctypes.ErrCompacted) { // the store has compacted further by itself
		return nil
	}
	return err
}

// BackUp reads a snapshot of the whole store, as etcdctl snapshot save does, and discards it.
func (l *Large) BackUp(ctx context.Context) error {
	got, err := l.client.SnapshotWithVersion(ctx)
	if err != nil {
		return err
	}
	size, err := io.Copy(io.Discard, got.Snapshot)
	if least := int64(len(l.replaced) * l.size); err == nil && size < least {
		err = fmt.Errorf("the snapshot has %d bytes, but the values have %d", size, least)
	}
	return errors.Join(err, got.Snapshot.Close())
}

// DeleteMostKeys deletes three quarters of the namespaces, one after another, and compacts the history. Keys that were
// written together are in different namespaces, so every file of values then holds mostly garbage.
func (l *Large) DeleteMostKeys(ctx context.Context) error {
	var revision int64
	for namespace := range 750 {
		done, err := retryIfStalled(ctx, l, func() (*clientv3.DeleteResponse, error) {
			return l.client.Delete(ctx, fmt.Sprintf("%sns-%04d/", podPrefix, namespace), clientv3.WithPrefix())
		})
		if err != nil {
			return err
		}
		revision = done.Header.Revision
	}
	return l.compact(ctx, revision)
}
