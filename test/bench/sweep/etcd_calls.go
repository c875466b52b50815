package sweep

import (
	"context"
	"errors"
	"fmt"
	"time"

	v3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"paxos/client"
)

// storeCall is a call of etcd's client, and the same call of our Go client if that has one.
type storeCall struct {
	name         string
	etcd, client func(c caller) error
}

var (
	prefix = v3.WithPrefix()
	page   = v3.WithLimit(pageKeys)
	pods   = client.Prefix("pods/")
)

// storeCalls lists the calls that are measured. They run against a store that was filled with keys below pods/, and
// c.pod returns one of these keys. c.own returns a key that no other caller writes.
var storeCalls = []storeCall{
	{"get",
		func(c caller) error { return errorOf(c.etcd.Get(c, c.pod())) },
		func(c caller) error { return errorOf(c.ours.Get(c, c.pod())) }},
	{"get-old",
		func(c caller) error { return errorOf(c.etcd.Get(c, c.pod(), v3.WithRev(c.filled))) },
		func(c caller) error { return errorOf(c.ours.Get(c, c.pod(), client.AtRevision(uint64(c.filled)))) }},
	{"page",
		func(c caller) error { return errorOf(c.etcd.Get(c, "pods/", prefix, page)) },
		func(c caller) error { return errorOf(c.ours.Page(c, pods, "", client.Limit(pageKeys))) }},
	{"page-old",
		func(c caller) error { return errorOf(c.etcd.Get(c, "pods/", prefix, page, v3.WithRev(c.filled))) },
		func(c caller) error {
			return errorOf(c.ours.Page(c, pods, "", client.Limit(pageKeys), client.AtRevision(uint64(c.filled))))
		}},
	{"page-deleted",
		func(c caller) error { return errorOf(c.etcd.Get(c, "gone/", prefix, page, v3.WithRev(c.filled))) }, nil},
	{"page-of-names",
		func(c caller) error { return errorOf(c.etcd.Get(c, "pods/", prefix, page, v3.WithKeysOnly())) },
		func(c caller) error {
			return errorOf(c.ours.Page(c, pods, "", client.Limit(pageKeys), client.KeysOnly()))
		}},
	{"count",
		func(c caller) error { return errorOf(c.etcd.Get(c, "pods/", prefix, v3.WithCountOnly())) },
		func(c caller) error { return errorOf(c.ours.Count(c, pods)) }},
	{"newest", func(c caller) error { return errorOf(c.etcd.Get(c, "pods/", v3.WithLastCreate()...)) }, nil},
	{"watch-open",
		func(c caller) error { return c.watchEtcd(c.etcd, "pods/", prefix, v3.WithCreatedNotify()) }, nil},
	{"watch-stream", // unlike watch-open, it leaves the server without a stream between two calls
		func(c caller) error {
			stream := v3.NewWatcher(c.etcd)
			defer stream.Close()
			return c.watchEtcd(stream, "pods/", prefix, v3.WithCreatedNotify())
		}, nil},
	{"watch-old",
		func(c caller) error { return c.watchEtcd(c.etcd, c.pod(), v3.WithRev(2)) },
		func(c caller) error {
			for _, err := range c.ours.Watch(c, client.One(c.pod()), client.WatchFrom(uint64(2))) {
				return err
			}
			return errors.New("the watch has ended")
		}},
	{"lease-info",
		func(c caller) error { return errorOf(c.etcd.TimeToLive(c, c.lease(), v3.WithAttachedKeys())) },
		func(c caller) error { return errorOf(c.ours.Lease(c, client.LeaseID(c.lease()))) }},
	{"lease-list",
		func(c caller) error { return errorOf(c.etcd.Leases(c)) }, nil},
	{"status", func(c caller) error { return errorOf(c.etcdStatus.Status(c, c.address)) }, nil},
	{"members", func(c caller) error { return errorOf(c.etcd.MemberList(c)) }, nil},
	{"alarms", func(c caller) error { return errorOf(c.etcd.AlarmList(c)) }, nil},
	{"hash", func(c caller) error { return errorOf(c.etcdStatus.HashKV(c, c.address, 0)) }, nil},

	// The writes come last, so that the reads above find the same history in every system.
	{"put",
		func(c caller) error { return errorOf(c.etcd.Put(c, c.own(), value)) },
		func(c caller) error { return errorOf(c.ours.Put(c, c.own(), value)) }},
	{"put-if",
		func(c caller) error {
			exists := v3.Compare(v3.Version(c.pod()), ">", 0)
			return errorOf(c.etcd.Txn(c).If(exists).Then(v3.OpPut(c.pod(), value)).Commit())
		},
		func(c caller) error { return errorOf(c.ours.Put(c, c.pod(), value, client.IfExists())) }},
	{"put-delete",
		func(c caller) error {
			return errors.Join(errorOf(c.etcd.Put(c, c.own(), value)), errorOf(c.etcd.Delete(c, c.own(), prefix)))
		},
		func(c caller) error {
			return errors.Join(errorOf(c.ours.Put(c, c.own(), value)), errorOf(c.ours.DeletePrefix(c, c.own())))
		}},
	{"grant-revoke",
		func(c caller) error {
			lease, err := c.etcd.Grant(c, 60)
			if err != nil {
				return err
			}
			return errorOf(c.etcd.Revoke(c, lease.ID))
		},
		func(c caller) error {
			lease, err := c.ours.Grant(c, time.Minute)
			if err != nil {
				return err
			}
			return errorOf(c.ours.Revoke(c, lease.ID))
		}},
	{"lock-unlock",
		func(c caller) error {
			lock := concurrency.NewMutex(c.session, c.own())
			return errors.Join(lock.Lock(c), lock.Unlock(c))
		},
		func(c caller) error {
			lease := client.OnLease(client.LeaseID(c.session.Lease()))
			lock, err := c.ours.Lock(c, fmt.Sprint("lock", c.machine), lease)
			if err != nil {
				return err
			}
			return lock.Unlock(c)
		}},
}

// watchEtcd opens a watch, waits for its first response, and cancels it.
func (c caller) watchEtcd(stream v3.Watcher, key string, options ...v3.OpOption) error {
	ctx, cancel := context.WithCancel(c)
	defer cancel()
	response, open := <-stream.Watch(ctx, key, options...)
	if !open {
		return errors.New("the watch has ended")
	}
	return response.Err()
}
