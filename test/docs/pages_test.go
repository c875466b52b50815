//go:build release

package docs

import (
	"slices"
	"strings"
	"testing"
)

// TestEveryCommandDoesWhatItSays runs the commands of all pages on one cluster. It also checks that every entry of
// expectations was used, and that the API reference lists every path that the nodes serve.
func TestEveryCommandDoesWhatItSays(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.start()
	used := map[int]bool{}
	var servedPaths string
	for _, p := range readPages(t, pageOrder...) {
		if slices.Contains(kubernetesPages, p.path) || p.path == testingPage || p.path == translations[coursePage] {
			continue
		}
		if p.path == cliPage {
			servedPaths = c.servedPaths()
			c.stop()
			c.mustRun("PAXOS_TRACE_DIR=$PWD/traces paxosctl local up --detach")
			c.createExampleInputs()
		}
		for _, b := range p.blocks() {
			for _, index := range c.runBlock(p, b) {
				used[index] = true
			}
			if p.path == cliPage && slices.ContainsFunc(b.Commands, stopsNodes) {
				c.mustRun("paxosctl local up --detach")
			}
		}
	}
	for i, e := range expectations {
		if !used[i] {
			t.Errorf("expectations has an entry for %q, which %s does not contain", e.line, e.page)
		}
	}
	api := strings.Join(readPages(t, apiPage)[0].lines, "\n")
	for _, path := range strings.Fields(servedPaths) {
		path, _, _ = strings.Cut(path, "/:")
		if !strings.Contains(api, "`"+path+"`") && !strings.Contains(api, " "+path+"`") && !strings.Contains(api, path+"/") {
			t.Errorf("docs/reference/api.md does not show %s", path)
		}
	}
}

func stopsNodes(line string) bool { return stopCommand.MatchString(line) }
