package etcd

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"paxos/test/bench/load"
)

// ListUnderWrites reads all keys in pages at one revision. Before each later page, it overwrites one of the keys.
func (l *Large) ListUnderWrites(ctx context.Context) error {
	_, err := l.list(ctx, len(l.replaced)/PageKeys, func(page int) error {
		i := page * 7919 % len(l.replaced)
		return errorOf(l.client.Put(ctx, podKey(i), l.value(i)))
	})
	return err
}

// RenewSteadily renews each lease once in every period, by a call of its own. The calls are spread evenly.
func (l *Large) RenewSteadily(ctx context.Context, leases Leases, period time.Duration, periods int) error {
	var group errgroup.Group
	begun := time.Now()
	for i, lease := range leases {
		group.Go(func() error {
			due := begun.Add(period * time.Duration(i) / time.Duration(len(leases)))
			for range periods {
				if err := load.Wait(ctx, time.Until(due)); err != nil {
					return err
				}
				if _, err := l.client.KeepAliveOnce(ctx, lease); err != nil {
					return err
				}
				due = due.Add(period)
			}
			return nil
		})
	}
	return group.Wait()
}

// ReplaceWatched is like Replace, while one watcher follows all keys, and one each of the first namespaces.
func (l *Large) ReplaceWatched(ctx context.Context, puts, namespaces int) error {
	watching, cancel := context.WithCancel(ctx)
	defer cancel()
	all := l.client.Watch(watching, podPrefix, clientv3.WithPrefix(), clientv3.WithPrevKV())
	var delivered atomic.Int64
	for n := range namespaces {
		watch := l.client.Watch(watching, fmt.Sprintf("%sns-%04d/", podPrefix, n), clientv3.WithPrefix())
		go func() {
			for got := range watch {
				delivered.Add(int64(len(got.Events)))
			}
		}()
	}
	var group errgroup.Group
	group.Go(func() error {
		for events := 0; events < puts; {
			got, open := <-all
			if !open || got.Err() != nil {
				return fmt.Errorf("the watch ended after %d of %d events: %v", events, puts, got.Err())
			}
			events += len(got.Events)
		}
		return nil
	})
	if err := l.Replace(ctx, puts); err != nil {
		return err
	}
	if err := group.Wait(); err != nil || delivered.Load() > 0 {
		return err
	}
	return fmt.Errorf("none of %d watchers of a namespace got an event", namespaces)
}
