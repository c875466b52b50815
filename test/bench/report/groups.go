package report

import "slices"

// group has the names of the rows that answer one question of users. Its own name is that of its block in the page.
type group struct {
	name string
	rows []string
}

// groups has each row with a bound once, apart from those of the sweep. The page and the chart follow this order.
var groups = []group{
	{"latency", []string{"put-latency", "put-latency-leader", "get-latency", "steady-small", "steady-large",
		"steady-maintenance", "overload-listers"}},
	{"rates", []string{"client-gets", "secure-gets", "client-puts", "secure-puts", "get-rate", "put-rate", "rest-gets",
		"rest-puts"}},
	{"cost", []string{"get-cpu", "put-cpu", "conditional-cpu", "busy-leases", "idle-cpu", "put-memory"}},
	{"faults", []string{"leader-killed", "leader-silent", "overload-bulk-rate", "overload-bulk-latency",
		"overload-catch-up"}},
	{"large", []string{"values-fill", "values-slowest", "values-replace", "values-list", "values-watchers",
		"values-written", "values-memory", "values-start", "keys-leases", "keys-written", "keys-memory", "keys-start",
		"busy-list", "busy-replace"}},
	{"replica", []string{"counter", "counter-reads", "jobs"}},
}

// Group returns the name of the page's block that shows a row, or "" if there is none.
func (r Row) Group() string {
	if r.Ours.Op == Sweep {
		return Sweep
	}
	for _, g := range groups {
		if slices.Contains(g.rows, r.Name) {
			return g.name
		}
	}
	return ""
}

// selectRows returns the group's rows in its order, if list has them with a bound.
func (g group) selectRows(list []Comparison) (selected []Comparison) {
	for _, name := range g.rows {
		if i := slices.IndexFunc(list, func(c Comparison) bool { return c.Name == name && c.Bound != 0 }); i >= 0 {
			selected = append(selected, list[i])
		}
	}
	return selected
}
