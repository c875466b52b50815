package assembly

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"golang.org/x/net/netutil"

	"paxos/internal/base/budget"
	"paxos/internal/base/network"
	"paxos/internal/base/sleep"
	"paxos/internal/base/tuning"
	"paxos/internal/disk/wal"
	"paxos/internal/node/config"
	"paxos/internal/node/routes"
)

// Environment is what the nodes of one process get from their host. They reach sockets, the resolver and their data
// directories in no other way, so a test can run a whole cluster in memory.
type Environment struct {
	Network *network.Network
	Disk    wal.Volume
	Limits  budget.Limits
	// ReadLimits returns the limits as they are now. It is nil if they never change.
	ReadLimits func() budget.Limits
}

// OS returns the operating system's environment.
func OS() Environment {
	return Environment{Network: network.New(network.OS()), Disk: wal.OS(), Limits: tuning.Limits(),
		ReadLimits: tuning.Limits}
}

// A new pod or host may start before its name is published, and resolvers remember a missing name for up to 30 s.
const (
	ownNameLimit = time.Minute
	ownNameRetry = 500 * time.Millisecond
)

// awaitOwnNames waits until the addresses that a process needs to start resolve. It returns nil if ctx ends first.
func (o Options) awaitOwnNames(ctx context.Context, s *config.Settings) error {
	limited, cancel := context.WithTimeout(ctx, ownNameLimit)
	defer cancel()
	for _, address := range []string{s.Listen, s.GossipListen, s.GossipAdvertise} {
		for first := error(nil); address != "" && ctx.Err() == nil; sleep.For(limited, ownNameRetry) {
			_, err := o.Network.ResolveAddress(limited, address)
			if err == nil {
				break
			}
			if first == nil {
				first = err
				o.Log.Warnf("waiting at most %v for this node's own address %s: %v", ownNameLimit, address, err)
			}
			if limited.Err() != nil && ctx.Err() == nil {
				return fmt.Errorf("this node's own address %s did not resolve within %v: %w; correct the name, or "+
					"use an IP address", address, ownNameLimit, first)
			}
		}
	}
	return nil
}

const (
	// limitsEvery is how often a process looks for new limits.
	limitsEvery = 5 * time.Second
	// probeConnections limits the connections to --metrics-listen, which are outside the budget.
	probeConnections = 32
)

// startProcessTasks starts the tasks that all nodes of a process share: tracking the process's resource limits, and
// serving --metrics-listen.
func (o Options) startProcessTasks(s *config.Settings, probes routes.Probes) (stop func(), _ error) {
	ctx, cancel := context.WithCancel(context.Background())
	var tasks sync.WaitGroup
	if s.MetricsListen != "" {
		l, err := o.Network.Listen(ctx, s.MetricsListen)
		if err != nil {
			cancel()
			return nil, fmt.Errorf("--metrics-listen: %w", err)
		}
		server := probes.NewServer()
		context.AfterFunc(ctx, func() { _ = server.Close() })
		tasks.Go(func() {
			if err := server.Serve(netutil.LimitListener(l, probeConnections)); err != http.ErrServerClosed {
				o.Log.WithError(err).Warn("--metrics-listen no longer answers")
			}
		})
	}
	if o.ReadLimits != nil {
		tasks.Go(func() { o.followLimits(ctx) })
	}
	return func() { cancel(); tasks.Wait() }, nil
}

func (o Options) followLimits(ctx context.Context) {
	last := o.Limits
	_ = every(ctx, limitsEvery, func() error {
		if now := o.ReadLimits(); now != last {
			o.Log.Infof("this process may now use %d bytes of memory and %d files", now.Memory, now.Files)
			o.budget.Resize(now)
			last = now
		}
		return nil
	})
}
