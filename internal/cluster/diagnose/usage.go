package diagnose

import (
	"fmt"
	"slices"
	"strings"

	"paxos/client/api"
	"paxos/internal/base/human"
)

// Usage says who uses the store's room. It names prefixes, so it needs a caller who may read them.
type Usage struct {
	Report api.UsageReport  `json:"report"`
	Quotas []api.QuotaUsage `json:"quotas"`
}

// NeedsUsage reports whether the store is full, or a quota nearly so. The caller should then set e.Usage if it may.
func (e *Explanation) NeedsUsage() bool { return e.IsFull() || len(e.quotaAlerts()) > 0 }

// IsFull reports whether the state is over its limit.
func (e *Explanation) IsFull() bool { return e.stateLimitProblem != "" }

// quotaAlerts returns the nearly full quotas, as the learner that has applied the most reports them.
func (e *Explanation) quotaAlerts() (alerts []api.QuotaAlert) {
	var newest api.RoleState
	for _, x := range e.Learners {
		if x.Health != nil && x.roleState.Applied >= newest.Applied {
			newest, alerts = x.roleState, x.Health.Quotas
		}
	}
	return alerts
}

// usageRows prints the quotas that are nearly used up, and what fills a full store.
func (e *Explanation) usageRows(row func(...any)) {
	for _, alert := range e.quotaAlerts() {
		name := alert.Label
		i := slices.IndexFunc(e.Usage.Quotas, func(q api.QuotaUsage) bool { return q.Label == alert.Label })
		if i >= 0 {
			name += " of " + human.Cell(e.Usage.Quotas[i].Prefix)
		}
		row(fmt.Sprintf("warning: the quota %s is %d %% used; at 100 %% the writes that add to it are refused: "+
			"delete keys, or raise it with paxosctl quota set", name, alert.Percent))
	}
	total := e.Usage.Report.Total
	if all := total.Bytes + total.History; all > 0 {
		var names []string
		for _, part := range e.Usage.Report.Largest {
			names = append(names, fmt.Sprintf("%s (%d %%)", human.Cell(part.Key), 100*(part.Bytes+part.History)/all))
		}
		row(fmt.Sprintf("usage:  %d %% of the store is history; the largest prefixes are %s", 100*total.History/all,
			strings.Join(names, ", ")))
	} else if e.IsFull() {
		row("usage:  paxosctl usage shows root the largest prefixes, and the share of history")
	}
}
