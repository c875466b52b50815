package service

import (
	"cmp"
	"slices"
	"sync/atomic"

	"paxos/client/api"
	"paxos/internal/base/metrics"
	"paxos/internal/kv"
	"paxos/paxos"
)

// /health and /metrics are public, so they show a quota by its label, and never by its prefix.

const (
	// alertPercent is the use from which /health lists a quota. The alert rules have the same number.
	alertPercent = 80
	maxAlerts    = 10
)

// quotaAlerts holds the fullest quotas, for goroutines outside the loop.
type quotaAlerts struct {
	list    atomic.Pointer[[]api.QuotaAlert]
	applied paxos.Slot // of the last update
}

// update lists the quotas that are nearly used up. It must be called in the loop.
func (a *quotaAlerts) update(m *kv.Machine) {
	if m.Applied() == a.applied || !m.HasQuotas() && a.get() == nil {
		return
	}
	var list []api.QuotaAlert
	for q := range m.Quotas() {
		if percent := int(100 * q.UsedRatio()); percent >= alertPercent {
			list = append(list, api.QuotaAlert{Label: q.Label, Percent: percent})
		}
	}
	slices.SortStableFunc(list, func(a, b api.QuotaAlert) int { return cmp.Compare(b.Percent, a.Percent) })
	list, a.applied = list[:min(len(list), maxAlerts)], m.Applied()
	a.list.Store(&list)
}

func (a *quotaAlerts) get() []api.QuotaAlert {
	if list := a.list.Load(); list != nil {
		return *list
	}
	return nil
}

// addQuotaMetrics adds the metrics of each quota. They are read in the node's loop.
func addQuotaMetrics(g *metrics.Group, m *kv.Machine) {
	add := func(name, help string, value func(*kv.QuotaUsage) float64) {
		g.Gauges(name, help, "quota", func(emit metrics.Emit) {
			for q := range m.Quotas() {
				emit(q.Label, value(&q))
			}
		})
	}
	add("paxos_quota_bytes", "The bytes that a quota allows.",
		func(q *kv.QuotaUsage) float64 { return float64(q.Bytes) })
	add("paxos_quota_used_bytes", "The bytes of the keys under a quota.",
		func(q *kv.QuotaUsage) float64 { return float64(q.Usage.Bytes) })
	add("paxos_quota_used_keys", "The keys under a quota.",
		func(q *kv.QuotaUsage) float64 { return float64(q.Usage.Keys) })
	add("paxos_quota_history_bytes", "The bytes of history under a quota.",
		func(q *kv.QuotaUsage) float64 { return float64(q.Usage.History) })
	add("paxos_quota_used_ratio", "The used part of a quota's bytes or keys, whichever is larger.",
		(*kv.QuotaUsage).UsedRatio)
}
