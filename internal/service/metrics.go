package service

import (
	"paxos/internal/base/metrics"
	"paxos/internal/kv"
	"paxos/paxos"
)

// addMetrics adds the metrics of the store.
func (n *storeNode) addMetrics() {
	set, s := n.Metrics, n.Settings
	set.Counter("paxos_audit_lines_lost_total", "Lines of the audit log that could not be written.",
		func() float64 { return float64(n.Shared.Audit.Lost()) })
	switch s.Role {
	case paxos.LearnerRole:
		n.addStateMetrics(n.LoopMetrics)
		set.Gauge("paxos_watchers", watchersHelp, n.countWatches)
		n.addBudgetMetrics()
		n.addSlowMetric()
	case paxos.ClientRole:
		n.served = set.OpenCounts("paxos_reads_served_total",
			"Reads that were passed on, by the learner that answered.", "learner", s.Learners...)
		set.Gauge("paxos_watchers", watchersHelp, n.countWatches)
		n.addBudgetMetrics()
		n.addSlowMetric()
	}
}

func (n *storeNode) addSlowMetric() {
	n.Metrics.Counter("paxos_slow_requests_total", "Requests that took at least --slow-request.",
		func() float64 { return float64(n.Shared.Slow.Count()) })
}

const watchersHelp = "Watches, and waits for locks and elections, that are open at this node. Its memory limits them."

// addStateMetrics adds a learner's metrics of its state. Those in g are read in the node's loop.
func (n *storeNode) addStateMetrics(g *metrics.Group) {
	m := n.stateMachine
	var sizes kv.Sizes
	g.First(func() { sizes = m.Sizes() }) // once for each scrape
	g.Gauge("paxos_keys", "Keys in the store.", func() float64 { return float64(sizes.Keys) })
	g.Gauge("paxos_revision", "The store's revision.", func() float64 { return float64(m.Revision()) })
	g.Gauge("paxos_compacted_revision",
		"History below this revision is compacted; 0 if none is.", func() float64 { return float64(m.Compacted()) })
	g.Gauge("paxos_sessions", "Sessions in the state.", func() float64 { return float64(sizes.Sessions) })
	g.Gauge("paxos_idempotency_keys", "Idempotency keys that are remembered; there is room for a million.", func() float64 { return float64(sizes.IdempotencyKeys) })
	g.Gauge("paxos_leases", "Leases in the store.", func() float64 { return float64(sizes.Leases) })
	g.Gauge("paxos_state_bytes", "About how many bytes of memory the state takes.", func() float64 { return float64(sizes.StateBytes) })
	g.Gauge("paxos_state_full", "1 while the state lacks memory or disk, and writes are refused.",
		func() float64 { return metrics.Bool(m.limit.isFull()) })
	g.Gauge("paxos_history_bytes",
		"Bytes that compaction can free, in memory and on disk.", func() float64 { return float64(m.HistoryBytes()) })
	addQuotaMetrics(g, m.Machine)
	g.Gauge("paxos_state_used_ratio", "The state against its limit, in memory or on disk.", func() float64 {
		if r := m.TightestRoom(); r.Limit > 0 {
			return float64(r.Used) / float64(r.Limit)
		}
		return 0
	})
	g.Gauge("paxos_stored_bytes", "Keys and values in packs, history included.",
		func() float64 { return float64(m.limit.diskUsed.Load()) })
	g.Gauge("paxos_stored_limit_bytes", "The lowest --stored-limit-bytes; 0 without packs.",
		func() float64 { return float64(m.limit.diskLimit.Load()) })
	n.Metrics.Gauge("paxos_pack_files", "Open packs and twins.",
		func() float64 { return float64(m.packs.Stats().Files) })
	n.Metrics.Counter("paxos_pack_flaws_total", "Packs found damaged.",
		func() float64 { return float64(m.packs.Stats().DamagedPacks) })
	n.Metrics.Counter("paxos_values_repaired_total", "Damaged values that were repaired.",
		func() float64 { return float64(m.packs.Stats().Repairs) })
	n.Metrics.Gauge("paxos_lost_keys", "Keys whose value is damaged here, and that no other learner has sent.",
		func() float64 { return float64(m.lost.Load().count) })
}

// countWatches returns the number of open watches and waits for locks.
func (n *storeNode) countWatches() float64 {
	switch {
	case n.Reader != nil:
		return float64(n.Reader.Watches.Count())
	case n.Store != nil:
		return float64(n.Learners.Watches.Count() + n.Store.Watching())
	}
	return 0
}
