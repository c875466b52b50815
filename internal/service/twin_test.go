package service_test

import (
	"slices"
	"testing"

	"paxos/paxos"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// The only acceptor has a twin with an empty disk, and --peers makes all other nodes dial the twin. They
// hear the voter only over the streams that it opens itself.
func TestTheVoterIsHeardBesideABlankProcessOfItsID(t *testing.T) {
	t.Parallel()
	gossips := ports.Free(t)
	voter := runInside(t, paxos.AcceptorRole, append(dataFlags(t.TempDir()), "--gossip-listen", gossips)...)
	initialise(t, voter.address)
	join := []string{"--join", gossips}
	twin := runInside(t, paxos.AcceptorRole, slices.Concat(dataFlags(t.TempDir()), join)...)
	c := &town{learnerDir: t.TempDir(), join: append(join, "--peers", "acceptor1="+twin.address)}
	c.proposer = runInside(t, paxos.ProposerRole, c.join...)
	c.startLearner(t)
	c.client = runInside(t, paxos.ClientRole, c.join...)
	testutil.Until(t, "the configuration is in the log", func() bool {
		known := healthOf(t, voter.address).Configuration
		return known != nil && known.At > 0
	})
	c.send(t, "beside the twin")

	flags := slices.Concat(dataFlags(t.TempDir()), c.join, []string{"--id", "acceptor2"})
	newcomer := runInside(t, paxos.AcceptorRole, flags...)
	testutil.Until(t, "a newcomer finds the cluster", func() bool {
		return !healthOf(t, newcomer.address).Cluster.IsZero()
	})
}
