package gossip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"paxos/paxos"
)

// To join an address is to exchange member lists with the process there. The seeds are the addresses that the settings
// name. A process refuses the list of another cluster.

// Join contacts every address of the given hosts (host:port or DNS names) once, and waits up to 2 s
// for them. It returns how many it has joined. If none, the error lists each failure. Seeds are
// joined automatically and need no call of Join.
func (g *Gossip) Join(hosts []string) (int, error) {
	if len(hosts) == 0 {
		return 0, errors.New("gossip: no address to join")
	}
	addresses, failed := g.resolve(hosts)
	results, _ := g.join(addresses, addresses)
	for _, r := range results {
		if r.err != nil {
			failed = append(failed, r.err)
		}
	}
	if n := len(slices.DeleteFunc(results, func(r joinResult) bool { return r.err != nil })); n > 0 {
		return n, nil
	}
	return 0, fmt.Errorf("gossip: could not join any node: %w", joinErrors(failed))
}

// seedList holds the gossip addresses that rejoin uses. remembered are those that it contacts besides Options.Seeds
// (see Remember). addresses is the result of the last lookup of both kinds.
type seedList struct {
	remembered, addresses atomic.Pointer[[]string]
}

func loadList(list *atomic.Pointer[[]string]) []string {
	if p := list.Load(); p != nil {
		return *p
	}
	return nil
}

func (s *seedList) resolved() []string { return loadList(&s.addresses) }

// Remember replaces Options.Remembered, the addresses that are joined besides the seeds. It keeps the slice.
func (g *Gossip) Remember(addresses []string) { g.seeds.remembered.Store(&addresses) }

// AwaitSeeds waits until this process has met its cluster or has tried all seeds, and for 2 s at most.
func (g *Gossip) AwaitSeeds() {
	limit := time.NewTimer(streamTimeout)
	defer limit.Stop()
	for changed := g.Changed(); !g.hasMetCluster(); changed = g.Changed() {
		select {
		case <-changed:
		case <-g.seedsTried:
			return
		case <-limit.C:
			return
		}
	}
}

// rejoin joins the seeds periodically. A single join at the start would miss seeds that start
// later, and would not heal a partition: memberlist stops talking to a process that it calls dead.
func (g *Gossip) rejoin() {
	warning := ""
	for first := true; ; first = false {
		whyUndecided, unreachable, err := g.joinSeeds()
		if first {
			close(g.seedsTried)
		}
		alone, last := g.table.isAlone(), warning
		switch {
		case g.ctx.Err() != nil:
			return
		case whyUndecided != "":
			warning = "joining no cluster, because one of them may be a stranger: " + whyUndecided +
				"; check --machines and --join"
		case err != nil && alone:
			warning = "no seed answers yet, retrying"
		default:
			warning = ""
		}
		switch {
		case warning != last && whyUndecided != "":
			g.log.warnf("gossip: %s", warning)
		case warning != last && warning != "":
			g.log.warnf("gossip: %s: %v", warning, err)
		case err != nil:
			g.log.debugf("gossip: rejoin: %v", err)
		}
		wait := g.options.RejoinInterval
		if alone || unreachable || whyUndecided != "" {
			wait = min(wait, quickRejoinInterval)
		}
		if !g.sleep(wait, g.delegate.rejoin) {
			return
		}
	}
}

// joinSeeds joins the seeds and the remembered addresses once. err lists all failures, even if other addresses
// answered. whyUndecided is the reason why no cluster was chosen, or "". unreachable reports whether some address
// accepted no connection.
func (g *Gossip) joinSeeds() (whyUndecided string, unreachable bool, err error) {
	seeds, failed := g.resolve(slices.Concat(g.options.Seeds, loadList(&g.seeds.remembered)))
	seeds = slices.DeleteFunc(seeds, func(address string) bool { return address == g.address })
	g.seeds.addresses.Store(&seeds)
	results, whyUndecided := g.join(seeds, slices.DeleteFunc(slices.Clone(seeds), g.table.needsNoJoin))
	for _, r := range results {
		if r.err != nil {
			failed = append(failed, r.err)
			// memberlist passes on only the text of the error.
			unreachable = unreachable || strings.Contains(r.err.Error(), "dial tcp")
		}
	}
	return whyUndecided, unreachable, joinErrors(failed)
}

// joinResult is the result of a join with one address.
type joinResult struct {
	address string
	cluster paxos.Lineage // the cluster there, if this process refused it
	err     error
}

// join joins the addresses, which are some of the seeds. A process without a cluster first refuses every seed that has
// one. It then chooses a cluster from their answers, and joins again. If it cannot choose, whyUndecided is the reason.
func (g *Gossip) join(seeds, addresses []string) (results []joinResult, whyUndecided string) {
	if !g.announce().IsZero() {
		return g.joinAll(addresses, func([]joinResult) bool { return false }), ""
	}
	results = g.joinAll(addresses, func(got []joinResult) bool { return hasMajority(got, len(seeds)) })
	members, whyUndecided := g.chooseCluster(seeds, results)
	if g.Lineage().IsZero() {
		return results, whyUndecided
	}
	return g.join(seeds, paxos.Union(addresses, members))
}

// joinAll joins the addresses concurrently. It returns their results when it has all, or when enough reports true.
func (g *Gossip) joinAll(addresses []string, enough func([]joinResult) bool) (results []joinResult) {
	done := make(chan joinResult, len(addresses))
	for _, address := range addresses {
		go func() { done <- g.joinOne(address) }() // ends at most streamTimeout after it connects
	}
	for range addresses {
		if results = append(results, <-done); enough(results) {
			break
		}
	}
	slices.SortFunc(results, func(a, b joinResult) int { return strings.Compare(a.address, b.address) })
	return results
}

func (g *Gossip) joinOne(address string) joinResult {
	r := joinResult{address: address}
	if g.ctx.Err() != nil {
		r.err = errors.New("gossip has stopped")
		return r
	}
	g.joinMu.RLock()
	defer g.joinMu.RUnlock()
	if _, r.err = g.list.Join([]string{address}); r.err == nil {
		return r
	}
	// memberlist wraps the error in a list, which prints as several lines.
	r.err = cmp.Or(errors.Unwrap(r.err), r.err)
	cluster, refused := refusedCluster(r.err)
	switch text := r.err.Error(); {
	case refused && cluster.IsZero():
		r.err = fmt.Errorf("%s has not chosen a cluster yet", address)
	case refused:
		// A member list can have processes of several clusters. Use the cluster of the process that answered.
		seen := g.delegate.sightings.recent(time.Now())
		if at := slices.IndexFunc(seen, func(s sighting) bool { return s.address == address }); at >= 0 {
			cluster = seen[at].meta.Lineage
		}
		r.cluster, r.err = cluster, fmt.Errorf("%s is a stranger, of cluster %s", address, cluster.Cluster)
	case strings.HasSuffix(text, ": EOF") || strings.HasSuffix(text, "reset by peer"):
		r.err = fmt.Errorf("%s hung up: it belongs to another cluster, or is not a gossip port", address)
	}
	return r
}

// resolve returns the sorted, distinct addresses of the hosts, and an error for each host that failed.
func (g *Gossip) resolve(hosts []string) (addresses []string, failed []error) {
	ctx, cancel := context.WithTimeout(g.ctx, lookupTimeout)
	defer cancel()
	found, failed := make([][]string, len(hosts)), make([]error, len(hosts))
	var resolving sync.WaitGroup
	for i, host := range hosts {
		resolving.Go(func() { found[i], failed[i] = g.resolveOne(ctx, host) })
	}
	resolving.Wait()
	addresses = slices.Concat(found...)
	slices.Sort(addresses)
	return slices.Compact(addresses), slices.DeleteFunc(failed, func(err error) bool { return err == nil })
}

func (g *Gossip) resolveOne(ctx context.Context, host string) (addresses []string, err error) {
	name, port, err := g.splitHostPort(host)
	if err != nil {
		return nil, err
	}
	ips, err := g.options.Network.Resolve(ctx, name)
	if err != nil {
		return nil, fmt.Errorf("%q: %w", host, err)
	}
	for _, ip := range ips {
		addresses = append(addresses, net.JoinHostPort(ip.String(), port))
	}
	return addresses, nil
}

func (g *Gossip) splitHostPort(host string) (name, port string, err error) {
	name, port, err = net.SplitHostPort(host)
	if err != nil {
		// A name or an IP without a port; an IPv6 address may be in brackets.
		name, port = strings.Trim(host, "[]"), strconv.Itoa(g.port)
		if strings.Contains(name, ":") && net.ParseIP(name) == nil {
			return "", "", fmt.Errorf("%q is not host:port", host)
		}
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return "", "", fmt.Errorf("%q: the port must be from 1 to 65535", host)
	}
	if name == "" {
		return "", "", fmt.Errorf("%q: the host is missing", host)
	}
	return name, port, nil
}

// joinErrors is like errors.Join, but the result prints as one line.
func joinErrors(failed []error) error {
	if len(failed) == 0 {
		return nil
	}
	texts := make([]string, len(failed))
	for i, err := range failed {
		texts[i] = err.Error()
	}
	return errors.New(strings.Join(texts, "; "))
}
