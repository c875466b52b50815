package etcd

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"paxos/bench/peers/members"
)

const (
	// startPatience bounds the start of a large store.
	startPatience = 10 * time.Minute
	putPatience   = 500 * time.Millisecond
)

// KillAndRestart implements system.Restarter.
func (n *networked) KillAndRestart(ctx context.Context) error { return killAndRestart(ctx, n.Cluster) }

// KillAndRestart implements system.Restarter.
func (m *machines) KillAndRestart(ctx context.Context) error { return killAndRestart(ctx, &m.Cluster) }

// killAndRestart tries the first write at all machines, each time over a new connection: a client would back off.
func killAndRestart(ctx context.Context, c *members.Cluster) error {
	if err := c.Restart(); err != nil {
		return err
	}
	c.Ready = startPatience
	return c.Until(ctx, "the first write", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, putPatience)
		defer cancel()
		var errs [members.Size]error
		var putting sync.WaitGroup
		for i, address := range c.Network.Addresses(grpcPort) {
			putting.Go(func() {
				if errs[i] = putAt(ctx, c.Network, address); errs[i] == nil {
					cancel()
				}
			})
		}
		if putting.Wait(); slices.Contains(errs[:], nil) {
			return nil
		}
		return errors.Join(errs[:]...)
	})
}

func putAt(ctx context.Context, network *members.Network, address string) error {
	c, err := dial(network, address)
	if err != nil {
		return err
	}
	_, err = c.Put(ctx, "first", "first")
	return errors.Join(err, c.Close())
}
