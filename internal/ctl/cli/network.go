package cli

import (
	"context"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"paxos/client"
	"paxos/internal/cluster/diagnose"
)

const (
	dialTimeout   = time.Second
	lookupTimeout = 12 * time.Second // a resolver waits 5 s for each silent server, and has at most three
)

func (env *Env) dial(ctx context.Context, _, address string) (net.Conn, error) {
	return env.Network.Dial(ctx, address, dialTimeout)
}

// awaitNames looks up the hosts of addresses concurrently. env.Network caches the answers, so a slow resolver does not
// use up the short timeouts of later requests. awaitNames takes at most half of the time that ctx has left. If
// firstOnly is set, it returns at the first answer. A failed lookup is left for the dial to report.
func (env *Env) awaitNames(ctx context.Context, addresses []string, firstOnly bool) {
	limit := lookupTimeout
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var lookups sync.WaitGroup
	for _, address := range addresses {
		if u, _, err := (endpoints{}).parse(address); err == nil {
			lookups.Go(func() {
				if _, err := env.Network.Resolve(ctx, u.Hostname()); err == nil && firstOnly {
					cancel()
				}
			})
		}
	}
	lookups.Wait()
}

// awaitEndpoints waits until the host name of one endpoint is resolved. It also makes p resolve the members' host names
// when they are first listed. That wait ends with ctx, not with the short timeout of the request that lists them.
func (env *Env) awaitEndpoints(ctx context.Context, p *Cluster) {
	env.awaitNames(ctx, p.Endpoints, true)
	var done atomic.Bool
	p.awaitMembers = func(members []client.Member) {
		addresses := slices.Concat(env.proposers, env.acceptors)
		for _, m := range members {
			if m.State != "left" {
				addresses = append(addresses, m.REST)
			}
		}
		if !done.Swap(true) {
			env.awaitNames(ctx, addresses, false)
		}
	}
}

// retryAtEndpoints looks for a silent client service at the endpoints, because the address that it advertises may be
// unreachable from this host. It returns silent unchanged if the service is at none of them.
func retryAtEndpoints(ctx context.Context, p *Cluster, silent diagnose.NodeStatus) diagnose.NodeStatus {
	ctx, cancel := context.WithTimeout(ctx, p.AnswerTimeout())
	defer cancel()
	status := silent
	var first sync.Once
	var asking sync.WaitGroup
	for _, address := range p.Endpoints {
		asking.Go(func() {
			t := silent.Target
			t.Address = address
			if h, err := p.Nodes.Health(ctx, address); err == nil && h.Node == t.ID && h.Role == t.Role {
				first.Do(func() { status = diagnose.StatusOf(t, h, nil); cancel() })
			}
		})
	}
	asking.Wait()
	return status
}
