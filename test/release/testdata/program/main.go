// Command program is written against the client package of the last release, and must
// compile and work unchanged. Its first argument is the prefix of its keys. The others
// are the client services through which it writes.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"paxos/client"
)

const (
	writers = 4
	each    = 50 // writes per writer
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c, err := client.New(os.Args[2:])
	if err == nil {
		err = work(ctx, c, os.Args[1])
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	c.Close()
}

// work makes every kind of write, and reads the results back. A counter shows whether a write was lost or took effect
// twice.
func work(ctx context.Context, c *client.Client, name string) error {
	var all sync.WaitGroup
	failed := make([]error, writers)
	for w := range writers {
		all.Go(func() {
			for i := range each {
				_, put := c.Put(ctx, fmt.Sprintf("%s/put/%d/%d", name, w, i), fmt.Sprint(i))
				_, sum := c.Increment(ctx, name+"/sum", 1)
				if failed[w] = errors.Join(put, sum); failed[w] != nil {
					return
				}
			}
		})
	}
	all.Wait()
	if err := errors.Join(failed...); err != nil {
		return err
	}
	sum, err := c.Get(ctx, name+"/sum")
	if err != nil || sum.Text() != fmt.Sprint(writers*each) {
		return fmt.Errorf("the sum is %q, not %d: %w", sum.Text(), writers*each, err)
	}
	keys, err := c.Count(ctx, client.Prefix(name+"/put/"))
	if err != nil || keys.Count != writers*each {
		return fmt.Errorf("%d keys are there, not %d: %w", keys.Count, writers*each, err)
	}
	if _, err := c.Send(ctx, name+" was here"); err != nil {
		return fmt.Errorf("send: %w", err)
	}
	txn := client.Txn{If: []client.Condition{client.Missing(name + "/txn")}, Then: []client.Operation{client.ThenPut(name+"/txn", "1")}}
	if w, err := c.Txn(ctx, txn); err != nil || !w.Succeeded {
		return fmt.Errorf("txn: %+v: %w", w, err)
	}
	if w, err := c.DeletePrefix(ctx, name+"/put/0/"); err != nil || w.Deleted != each {
		return fmt.Errorf("delete: %+v: %w", w, err)
	}
	return errors.Join(locked(ctx, c, name), leased(ctx, c, name))
}

// locked writes under a lock, and checks that a watch delivers the write. After the unlock, a write that is fenced by
// the lock must fail.
func locked(ctx context.Context, c *client.Client, name string) error {
	lock, err := c.Lock(ctx, name)
	if err != nil {
		return fmt.Errorf("lock: %w", err)
	}
	w, err := c.Put(ctx, name+"/fenced", "1", lock.Fence())
	if err != nil {
		return fmt.Errorf("fenced put: %w", err)
	}
	for changes, err := range c.Watch(ctx, client.One(name+"/fenced"), client.WatchFrom(w.Revision)) {
		if err != nil || changes.Revision != w.Revision || len(changes.Events) != 1 {
			return fmt.Errorf("watch: %+v, not revision %d: %w", changes, w.Revision, err)
		}
		break
	}
	if err := lock.Unlock(ctx); err != nil {
		return fmt.Errorf("unlock: %w", err)
	}
	if _, err = c.Put(ctx, name+"/fenced", "2", lock.Fence()); !errors.Is(err, client.ErrConflict) {
		return fmt.Errorf("a put after the lock was left: %w", err)
	}
	return nil
}

// leased checks that a key is deleted when its lease is revoked.
func leased(ctx context.Context, c *client.Client, name string) error {
	lease, err := c.Grant(ctx, time.Minute)
	if err == nil {
		_, err = c.Put(ctx, name+"/leased", "1", client.WithLease(lease.ID))
	}
	if err == nil {
		_, err = c.Revoke(ctx, lease.ID)
	}
	if err != nil {
		return fmt.Errorf("lease: %w", err)
	}
	if _, err = c.Get(ctx, name+"/leased"); !errors.Is(err, client.ErrNotFound) {
		return fmt.Errorf("a key after its lease has ended: %w", err)
	}
	return nil
}
