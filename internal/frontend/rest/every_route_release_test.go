//go:build release

package rest

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"paxos/paxos"
)

// The nodes must behave as the table in docs/reference/access.md says. It has a row for each route, a column for each
// kind of caller, and in each cell the expected result.
func TestAccessTableMatchesTheNodes(t *testing.T) {
	g := newAuthCluster(t, "--pprof")
	for version := paxos.FirstVersion + 2; version <= paxos.Reads; version++ { // the table describes the newest
		g.raiseVersionTo(t, version)
	}
	g.mustRequest(t, "POST /send", `{"value":"`+secretText+`"}`)
	g.mustRequest(t, "PUT /kv/k-"+secretText, secretText, "Idempotency-Key", "roots")
	callers, rows := readAccessTable(t)
	unused, cells := maps.Clone(rows), 0
	for _, n := range g.all() {
		for _, route := range routesOf(n) {
			name := strings.Replace(route.Method, "HEAD", "GET", 1) + " " + route.Path
			if delete(unused, name); len(rows[name]) != len(callers) {
				t.Errorf("%s has no row for %s", accessPage, name)
				continue
			}
			for i, caller := range callers {
				got, answer := g.tryRoute(t, n, route, caller)
				if cells++; got != rows[name][i] {
					t.Errorf("%v at %s for %s: want %s, got %.200s", route, n.id, caller, rows[name][i], answer)
				}
				if strings.Contains(answer, secretText) &&
					!slices.Contains([]string{"reader", "root", "operator"}, caller) {
					t.Errorf("%v at %s tells %s what they may not read: %.200s", route, n.id, caller, answer)
				}
			}
		}
	}
	if len(unused) > 0 {
		t.Errorf("%s has rows for routes that no node has: %v", accessPage, unused)
	}
	t.Logf("%d routes and streams, %d callers, %d requests", len(rows), len(callers), cells)
}
