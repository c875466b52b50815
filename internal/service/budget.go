package service

import (
	"maps"
	"slices"
	"strings"

	"paxos/client/api"
	"paxos/internal/base/budget"
	"paxos/internal/base/metrics"
)

// accounts returns the shares of the process's budget (memory, connections and so on) for which this node's callers
// queue, by name.
func (n *storeNode) accounts() map[string]*budget.Account {
	b := &n.Budget
	all := map[string]*budget.Account{"memory": b.Memory, "connections": b.Open, "files": b.Files,
		"processors": b.Processors, "exports": b.Exports}
	if n.Store != nil {
		all["writes"] = n.Store.Window()
	}
	return all
}

// logConnectionLimit logs if the budget cannot honour --max-connections.
func (n *storeNode) logConnectionLimit() {
	limit := n.Budget.MaxConnections()
	// A node with a Host is part of a machine, in which only the client service (the node with a Store) logs this.
	if limit >= int64(n.Settings.MaxConnections) || n.Host != nil && n.Store == nil {
		return
	}
	n.Log.Infof("--max-connections is %d, but this process's memory and ulimit -n allow only %d connections",
		n.Settings.MaxConnections, limit)
}

// crowdedShares returns the shares that have waiters or are more than half used, for api.Health.Crowded. Only nodes
// that serve callers report them.
func (n *storeNode) crowdedShares() (list []api.Share) {
	if n.Store == nil && n.Reader == nil {
		return nil
	}
	accounts := n.accounts()
	for _, name := range slices.Sorted(maps.Keys(accounts)) {
		s := accounts[name].Status()
		if s.Waiters == 0 && s.Held <= max(s.Size/2, 1) {
			continue
		}
		share := api.Share{Name: name, Waiting: s.Waiters, Full: n.Budget.LimitsConnections(accounts[name])}
		for _, w := range s.Heaviest {
			share.Heaviest = append(share.Heaviest, api.HeavyCaller{Name: strings.ToValidUTF8(w.Caller, "?"),
				Percent: int(100 * w.Amount / max(s.Size, s.Held+s.Wanted))})
		}
		list = append(list, share)
	}
	return list
}

func (n *storeNode) addBudgetMetrics() {
	perAccount := func(read func(budget.Status) float64) func(metrics.Emit) {
		return func(emit metrics.Emit) {
			for name, account := range n.accounts() {
				emit(name, read(account.Status()))
			}
		}
	}
	set := n.Metrics
	set.Gauges("paxos_budget_used_ratio", "The part of a share that callers hold.", "share",
		perAccount(func(s budget.Status) float64 { return float64(s.Held) / float64(s.Size) }))
	set.Gauges("paxos_budget_waiting", "Requests that wait for their turn.", "share",
		perAccount(func(s budget.Status) float64 { return float64(s.Waiters) }))
	set.Counters("paxos_budget_refused_total", "Waits that ended without a turn.", "share",
		perAccount(func(s budget.Status) float64 { return float64(s.Refused) }))
	set.Gauges("paxos_heaviest_caller_ratio",
		"The part of a crowded share that each of its three heaviest callers holds or waits for.", "caller",
		func(emit metrics.Emit) {
			percents := map[string]int{"": 0} // so that the metric always exists
			for _, share := range n.crowdedShares() {
				for _, c := range share.Heaviest {
					percents[c.Name] = max(percents[c.Name], c.Percent)
				}
			}
			for name, percent := range percents {
				emit(name, float64(percent)/100)
			}
		})
}
