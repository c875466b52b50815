package style

import (
	"slices"
	"strings"
	"testing"
)

// TestNoFrontEndImportsAnother follows imports through all packages of the module. The store imports no front end,
// and REST and the other front ends do not import each other.
func TestNoFrontEndImportsAnother(t *testing.T) {
	forbidden := map[string][]string{
		"internal/store":           {"internal/frontend/rest", "internal/frontend/edge"},
		"internal/frontend/rest":   {"internal/frontend/edge"},
		"internal/frontend/edge":   {"internal/frontend/rest"},
		"internal/frontend/etcd":   {"internal/frontend/consul"},
		"internal/frontend/consul": {"internal/frontend/etcd"},
	}
	graph := map[string][]string{}
	for _, s := range sources(t) {
		for _, path := range imports(s) {
			if other, ours := strings.CutPrefix(path, "paxos/"); ours && !s.test {
				graph[s.pkg] = append(graph[s.pkg], other)
			}
		}
	}
	within := func(pkg, tree string) bool { return strings.HasPrefix(pkg+"/", tree+"/") }
	for tree, others := range forbidden {
		if graph[tree] == nil {
			t.Errorf("there is no package %s", tree)
		}
		seen := map[string]bool{}
		var follow func(chain []string)
		follow = func(chain []string) {
			pkg := chain[len(chain)-1]
			if slices.ContainsFunc(others, func(other string) bool { return within(pkg, other) }) {
				t.Errorf("forbidden import: %s", strings.Join(chain, " → "))
			} else if !seen[pkg] {
				seen[pkg] = true
				for _, next := range graph[pkg] {
					follow(append(chain, next))
				}
			}
		}
		for pkg := range graph {
			if within(pkg, tree) {
				follow([]string{pkg})
			}
		}
	}
}
