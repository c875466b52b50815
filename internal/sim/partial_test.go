//go:build full

package sim

import (
	"fmt"
	"slices"
	"testing"

	"paxos/internal/sim/topology"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// This test simulates partial partitions. A topology lists the links to cut, in steps. A proposer is quorum-connected
// if it can still exchange messages with a quorum of acceptors.

// maxTimeoutsToLead is how soon after the cut a quorum-connected proposer must lead and a write must be acknowledged.
// stableTimeouts is how long the leader must then stay the same. Both are in election timeouts.
const (
	maxTimeoutsToLead = 4
	stableTimeouts    = 10
	seedsPerTopology  = 8
)

func TestAQuorumConnectedProposerLeadsWithinFourElectionTimeouts(t *testing.T) {
	for _, top := range testutil.Sample(t, 4, topology.All()) {
		t.Run(top.Name, func(t *testing.T) {
			longest := int64(0)
			for seed := uint64(1); seed <= seedsPerTopology; seed++ {
				recovery, err := runTopology(top, seed)
				if err != nil {
					t.Fatalf("seed %d: %v", seed, err)
				}
				longest = max(longest, recovery)
			}
			t.Logf("%d seeds; a write was acknowledged under the new leader after at most %.2f election timeouts",
				seedsPerTopology, float64(longest)/float64(10*tick))
		})
	}
}

// runTopology cuts the links of a topology. It returns the time from the cut until a quorum-connected proposer leads
// and a write is acknowledged.
func runTopology(top topology.Topology, seed uint64) (recovery int64, err error) {
	s := faultFreeScenario(seed)
	s.Acceptors, s.Proposers = top.Acceptors, top.Proposers
	w := newWorld(&s, nil)
	leader := func() paxos.NodeID {
		ids := w.leaders()
		if len(ids) == 0 {
			return ""
		}
		return ids[len(ids)-1]
	}
	awaitWrites := func(n int64) bool {
		want := w.counts.Writes + n
		return w.runUntil(w.now+60*second, func() bool { return w.counts.Writes >= want })
	}
	if !awaitWrites(20) {
		return 0, fmt.Errorf("the cluster acknowledged too few writes after its start; violations: %v", w.objections)
	}
	old := leader()
	top = top.LedBy(old)
	for _, step := range top.Steps {
		if !awaitWrites(20) {
			return 0, fmt.Errorf("too few writes before the next links are cut; violations: %v", w.objections)
		}
		for _, l := range step {
			w.links[w.byID[l.From][0].number][w.byID[l.To][0].number].cuts++
		}
	}
	cut, connected, writes := w.now, top.QuorumConnected(), w.counts.Writes
	timeout := s.electionTimeout()
	hasRecovered := func() bool {
		ids := w.leaders()
		return slices.ContainsFunc(ids, func(id paxos.NodeID) bool { return slices.Contains(connected, id) }) && w.counts.Writes > writes
	}
	if !top.LeaderStays() {
		// Writes that the old leader had begun may still be acknowledged.
		w.runUntil(cut+timeout/2, nil)
		writes = w.counts.Writes
	}
	if !w.runUntil(cut+maxTimeoutsToLead*timeout, hasRecovered) {
		return 0, fmt.Errorf(
			"no recovery in %d election timeouts: leaders %v, want one of %v; %d writes; violations: %v",
			maxTimeoutsToLead, w.leaders(), connected, w.counts.Writes-writes, w.objections)
	}
	recovery = w.now - cut
	leaders := w.leaders()
	elections := w.judge.Counts().Ballots
	writes = w.counts.Writes
	w.runUntil(w.now+stableTimeouts*timeout, nil)
	if ballots := w.judge.Counts().Ballots; ballots != elections || len(w.objections) > 0 ||
		w.counts.Writes < writes+stableTimeouts {
		return 0, fmt.Errorf(
			"unstable within %d election timeouts: %d new ballots, leaders %v (were %v), %d writes; violations: %v",
			stableTimeouts, ballots-elections, w.leaders(), leaders, w.counts.Writes-writes, w.objections)
	}
	return recovery, nil
}
