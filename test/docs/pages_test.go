//go:build release

package docs

import (
	"slices"
	"strings"
	"testing"
)

// TestEveryCommandDoesWhatItSays plays the pages on one cluster.
func TestEveryCommandDoesWhatItSays(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.start()
	used := map[int]bool{}
	var offered string
	for _, p := range pages(t, order...) {
		if slices.Contains(onKubernetes, p.path) || p.path == ladderPage || p.path == translations[coursePage] {
			continue
		}
		if p.path == manual {
			offered = c.paths()
			c.stop()
			c.must("PAXOS_TRACE_DIR=$PWD/traces paxosctl local up --detach")
			c.provide()
		}
		for _, b := range p.blocks() {
			for _, index := range c.playBlock(p, b) {
				used[index] = true
			}
			if p.path == manual && slices.ContainsFunc(b.Commands, stopsNodes) {
				c.must("paxosctl local up --detach")
			}
		}
	}
	for i, e := range plan {
		if !used[i] {
			t.Errorf("the plan expects something of %q, which %s does not show", e.line, e.page)
		}
	}
	api := strings.Join(pages(t, apiPage)[0].lines, "\n")
	for _, path := range strings.Fields(offered) {
		path, _, _ = strings.Cut(path, "/:")
		if !strings.Contains(api, "`"+path+"`") && !strings.Contains(api, " "+path+"`") && !strings.Contains(api, path+"/") {
			t.Errorf("docs/reference/api.md does not show %s", path)
		}
	}
}

func stopsNodes(line string) bool { return stopping.MatchString(line) }
