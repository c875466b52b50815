package greedy

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"golang.org/x/sync/errgroup"

	"paxos/client"
)

const (
	prefix     = "greedy/"
	fillPrefix = prefix + "fill/"
	putPrefix  = prefix + "put/"
	service    = "greedy"

	fillWriters = 8
	fillTimeout = 5 * time.Minute
	leaseTTL    = 10 * time.Second
)

func (t Target) client() (*client.Client, error) {
	return client.New([]string{t.REST}, client.WithDialer(t.Dial))
}

// newValue returns random letters, so that compression would gain little.
func newValue(bytes int) string {
	value := make([]byte, bytes)
	for i := range value {
		value[i] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"[rand.N(64)]
	}
	return string(value)
}

// Fill writes the keys that the callers of List read, each in a revision of its own. A second Fill overwrites them.
func (t Target) Fill(ctx context.Context, keys, valueBytes int) error {
	store, err := t.client()
	if err != nil {
		return err
	}
	defer store.Close()
	ctx, cancel := context.WithTimeout(ctx, fillTimeout)
	defer cancel()
	writers, ctx := errgroup.WithContext(ctx)
	writers.SetLimit(fillWriters)
	value := newValue(valueBytes)
	for i := range keys {
		writers.Go(func() error {
			_, err := store.Put(ctx, fmt.Sprintf("%s%07d", fillPrefix, i), value)
			return err
		})
	}
	return writers.Wait()
}

// Register registers instances of the service that callers of DNS ask for.
func (t Target) Register(ctx context.Context, instances int) (err error) {
	for i := 1; i <= instances && err == nil; i++ {
		body := fmt.Sprintf(`{"Name":%q,"ID":"instance%d","Port":%d}`, service, i, i)
		_, err = t.send(ctx, http.MethodPut, t.Consul+"/v1/agent/service/register", body)
	}
	return err
}

// HoldLeases simulates a well-behaved program at each target, which renews a lease of 10 s until release is called.
// release returns an error if a lease was not granted, or not renewed in time.
func HoldLeases(ctx context.Context, targets ...Target) (release func() error) {
	ctx, cancel := context.WithCancel(ctx)
	results := make(chan error, len(targets))
	for _, t := range targets {
		if err := t.holdLease(ctx, results); err != nil {
			results <- fmt.Errorf("grant a lease at %s: %w", t, err)
		}
	}
	return func() (err error) {
		cancel()
		for range targets {
			err = errors.Join(err, <-results)
		}
		return err
	}
}

func (t Target) holdLease(ctx context.Context, result chan<- error) error {
	store, err := t.client()
	if err != nil {
		return err
	}
	grantCtx, cancel := context.WithTimeout(ctx, leaseTTL)
	defer cancel()
	lease, err := store.Grant(grantCtx, leaseTTL)
	if err != nil {
		store.Close()
		return err
	}
	go func() {
		defer store.Close()
		err := store.KeepAliveUntil(ctx, lease.ID)
		if err == nil { // the first renewal has no deadline, and may still be waiting
			checkCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaseTTL)
			defer cancel()
			_, err = store.KeepAlive(checkCtx, lease.ID)
		}
		if err != nil {
			err = fmt.Errorf("the lease at %s is lost: %w", t, err)
		}
		result <- err
	}()
	return nil
}
