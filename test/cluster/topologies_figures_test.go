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

// topologySums collects each topology's verdict and the totals, for the file that PAXOS_SUMS names.
type topologySums struct {
	begun time.Time
	mu    sync.Mutex
	leg   figures.Leg
}

func newTopologySums() *topologySums {
	figures.Commit() // record the commit now, before HEAD can move
	return &topologySums{begun: time.Now(),
		leg: figures.Leg{Sums: map[string]int64{}, Notes: map[string]string{}}}
}

func (f *topologySums) add(name string, top topology.Topology, v electionVerdict) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.leg.Sums["topologies played"]++
	f.leg.Sums["links cut"] += int64(len(top.Cut()))
	f.leg.Sums["elections"] += int64(v.elections)
	f.leg.Sums["writes afterwards"] += int64(v.written)
	leads := "the leader stays"
	if v.winner.Node != "" {
		leads = fmt.Sprintf("%s leads, elections: %d", v.winner.Node, v.elections)
	}
	f.leg.Notes[name] = fmt.Sprintf("%s; the first write %.2f election timeouts after the cut (bound %d)",
		leads, float64(v.firstWriteAfter)/float64(topologyTimeout), electedWithin)
}

// save writes this run's figures, if a file is named and nothing failed.
func (f *topologySums) save(t *testing.T) {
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
	leg := figures.NewLeg(f.begun)
	leg.Command = "PAXOS_LONG=1 PAXOS_SUMS=docs/figures/partial.json " +
		"go test -tags full,release -run QuorumConnected ./test/cluster"
	leg.Sums, leg.Notes = f.leg.Sums, f.leg.Notes
	if _, err := figures.Replace(path, "partial", leg); err != nil {
		t.Error(err)
	}
}
