package auth

import (
	"context"
	"slices"
	"time"

	"paxos/client"
	"paxos/internal/base/sleep"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/ctl/cli"
	"paxos/paxos"
)

// After users are enabled, a client service needs up to a second to try the user with which it reads the catalog of
// services. warnOfDiscovery polls every discoveryPoll, for up to discoveryWait.
const discoveryWait, discoveryPoll = 2 * time.Second, 100 * time.Millisecond

// warnOfDiscovery warns if enabling users has broken service discovery: DNS and health checks. It asks the client
// services, because only they can tell whether their user, password and rights work.
func warnOfDiscovery(ctx context.Context, env *cli.Env, p *cli.Cluster) {
	env.CancelSlowWarning()
	nodes, err := env.Nodes(ctx, p)
	if err != nil {
		env.Warn("cannot check that DNS and health checks still work: %s", cli.Sentence(err))
	}
	nodes = slices.DeleteFunc(nodes, func(n diagnose.Target) bool { return n.Role != paxos.ClientRole })
	// Consul's API and DNS use the catalog. etcd's API does not.
	hasCatalog := func(l client.Listener) bool { return l.API != "etcd" && l.Error == "" }
	for end, isLast := time.Now().Add(discoveryWait), false; len(nodes) > 0 && !isLast; {
		isLast = !sleep.For(ctx, discoveryPoll) || time.Now().After(end)
		statuses := cli.Examine(ctx, p, nodes).Nodes
		nodes = nil
		for _, n := range statuses {
			if n.Health != nil && n.Health.Discovery != "" {
				env.Warn("warning: at %s, %s\nuntil the client services have that user, paxosctl auth disable "+
					"brings them back", n.ID, n.Health.Discovery)
				return
			}
			if n.Health != nil && slices.ContainsFunc(n.Health.Listeners, hasCatalog) {
				nodes = append(nodes, n.Target)
			}
		}
	}
}
