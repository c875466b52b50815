package etcd

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"paxos/test/bench/peers/members"
	"paxos/test/bench/system"
)

const (
	// startTimeout bounds the start of a large store.
	startTimeout = 10 * time.Minute
	putTimeout   = 500 * time.Millisecond

	catchUpTimeout = 2 * time.Minute
)

// KillAndRestart implements system.Restarter.
func (n *etcdMachines) KillAndRestart(ctx context.Context) error {
	return killAndRestart(ctx, n.Cluster)
}

// KillAndRestart implements system.Restarter.
func (m *paxosMachines) KillAndRestart(ctx context.Context) error {
	return killAndRestart(ctx, &m.Cluster)
}

// killAndRestart restarts all members, and waits until a write succeeds at any machine. Each attempt uses a new
// connection, because an existing client would back off.
func killAndRestart(ctx context.Context, c *members.Cluster) error {
	if err := c.Restart(); err != nil {
		return err
	}
	c.ReadyTimeout = startTimeout
	return c.WaitFor(ctx, "the first write", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, putTimeout)
		defer cancel()
		var errs [members.Size]error
		var wg sync.WaitGroup
		for i, address := range c.Network.Addresses(GRPCPort) {
			wg.Go(func() {
				if errs[i] = putAt(ctx, c.Network, address); errs[i] == nil {
					cancel()
				}
			})
		}
		if wg.Wait(); slices.Contains(errs[:], nil) {
			return nil
		}
		return errors.Join(errs[:]...)
	})
}

// StartMachine implements system.Restarter.
func (n *etcdMachines) StartMachine(ctx context.Context, machine int, key string) error {
	return startMachine(ctx, n.Cluster, machine, func(ctx context.Context) error {
		c, err := Dial(n.Network, n.Network.Addresses(GRPCPort)[machine])
		if err != nil {
			return err
		}
		answer, err := c.Get(ctx, key, clientv3.WithSerializable())
		if err == nil && answer.Count == 0 {
			err = system.ErrMissing
		}
		return errors.Join(err, c.Close())
	})
}

// StartMachine implements system.Restarter. It reads from the machine's learner directly, because a client service may
// read from another machine's learner.
func (m *paxosMachines) StartMachine(ctx context.Context, machine int, key string) error {
	learner := m.Network.Addresses(learnerPort)[machine]
	return startMachine(ctx, &m.Cluster, machine, func(ctx context.Context) error {
		_, err := m.request(ctx, http.MethodGet, learner, "/kv/"+key+"?consistency=stale")
		return err
	})
}

func startMachine(ctx context.Context, c *members.Cluster, machine int, read func(context.Context) error) error {
	if err := c.StartAgain(machine); err != nil {
		return err
	}
	c.ReadyTimeout = catchUpTimeout
	return c.WaitFor(ctx, "a machine to catch up", read)
}

// putAt writes one key at address, over a new connection.
func putAt(ctx context.Context, network *members.Network, address string) error {
	c, err := Dial(network, address)
	if err != nil {
		return err
	}
	_, err = c.Put(ctx, "first", "first")
	return errors.Join(err, c.Close())
}
