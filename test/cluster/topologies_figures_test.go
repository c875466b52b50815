//go:build release

package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"paxos/internal/base/figures"
	"paxos/internal/sim/topology"
	"paxos/test/support/testutil"
)

// topologyResults collects the result of each topology (a pattern of broken links), and the totals. They are saved for
// the docs, in the file that PAXOS_SUMS names.
type topologyResults struct {
	begun  time.Time
	mu     sync.Mutex
	totals figures.Leg
}

func newTopologyResults() *topologyResults {
	figures.Commit() // record the commit now, before HEAD can move
	return &topologyResults{begun: time.Now(),
		totals: figures.Leg{Sums: map[string]int64{}, Notes: map[string]string{}}}
}

func (f *topologyResults) add(name string, top topology.Topology, v electionVerdict) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.totals.Sums["topologies played"]++
	f.totals.Sums["links cut"] += int64(len(top.Cut()))
	f.totals.Sums["elections"] += int64(v.elections)
	f.totals.Sums["writes afterwards"] += int64(v.written)
	leads := "the leader stays"
	if v.winner.Node != "" {
		leads = fmt.Sprintf("%s leads, elections: %d", v.winner.Node, v.elections)
	}
	f.totals.Notes[name] = fmt.Sprintf("%s; the first write %.2f election timeouts after the cut (bound %d)",
		leads, float64(v.firstWriteAfter)/float64(topologyTimeout), electedWithin)
}

// save writes this run's figures, if a file is named and nothing failed.
func (f *topologyResults) save(t *testing.T) {
	path := os.Getenv("PAXOS_SUMS")
	if path == "" || t.Failed() {
		return
	}
	if !testutil.Long() {
		t.Fatal("PAXOS_SUMS needs PAXOS_LONG=1: the short form plays only some topologies")
	}
	if !filepath.IsAbs(path) {
		path = filepath.Join("..", "..", path) // relative to the top of the repository
	}
	record := figures.NewLeg(f.begun)
	record.Command = "PAXOS_LONG=1 PAXOS_SUMS=docs/figures/partial.json " +
		"go test -tags full,release -run QuorumConnected ./test/cluster"
	record.Sums, record.Notes = f.totals.Sums, f.totals.Notes
	if _, err := figures.Replace(path, "partial", record); err != nil {
		t.Error(err)
	}
}
