package service

import (
	"context"
	"os"
	"os/signal"
	"time"

	"paxos/internal/cluster/local"
	"paxos/paxos"
)

// findInjectedFaults finds the file that lists the faults injected into a local cluster (kills, pauses and network
// cuts), if this node belongs to such a cluster. A local cluster is one that paxosctl local runs on this host.
func (n *storeNode) findInjectedFaults() {
	if offer := n.process.OfferCut; offer != nil {
		offer(n.Settings.ID, n.Hub.Cut)
	}
	if dir := os.Getenv(local.DirVariable); dir != "" && n.Settings.Local {
		n.LocalFaults = &local.Faults{Dir: dir}
		n.applyCuts() // before the first message
	}
}

// applyCuts reads the faults, and applies their network cuts to the hub, which holds this node's connections. It
// returns the time at which the next fault ends, or zero if no fault is active.
func (n *storeNode) applyCuts() (next time.Time) {
	faults, err := n.LocalFaults.List()
	if err != nil {
		n.Log.WithError(err).Warn("cannot read the faults of the local cluster")
	}
	var cut []paxos.NodeID
	for _, f := range faults {
		if time.Now().Before(f.Until) {
			cut = paxos.Union(cut, f.CutFrom(n.Settings.ID))
		} else if n.Settings.Role != paxos.ClientRole {
			continue // only a client service has to undo an expired fault
		}
		if next.IsZero() || f.Until.Before(next) {
			next = f.Until
		}
	}
	n.Hub.Cut(cut)
	return next
}

// followFaults applies the cuts of a local cluster whenever they change. A client service also undoes the faults whose
// time is over, so that they end even if the process that made them has died.
func (n *storeNode) followFaults(ctx context.Context) {
	if n.LocalFaults == nil {
		return
	}
	changed := make(chan os.Signal, 1)
	signal.Notify(changed, local.FaultsChanged)
	defer signal.Stop(changed)
	for {
		var due <-chan time.Time
		if next := n.applyCuts(); !next.IsZero() {
			due = time.After(max(time.Until(next), 100*time.Millisecond))
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-due:
			if n.Settings.Role == paxos.ClientRole {
				go n.healExpired(ctx) // it may wait for this node to apply a change of the cuts
			}
		}
	}
}

func (n *storeNode) healExpired(ctx context.Context) {
	if err := n.LocalFaults.HealExpired(ctx); err != nil && ctx.Err() == nil {
		n.Log.WithError(err).Warn("cannot end a fault; paxosctl local heal tries again")
	}
}
